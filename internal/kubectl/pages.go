package kubectl

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/pager"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/providers/karpenter/poolset"
)

// pageSize is that of kubectl.
const pageSize = 500

// pagedReader lists in pages, so that the API server builds no large response. It drops the large fields that no command reads.
type pagedReader struct{ client.Reader }

// List implements client.Reader. A caller that sets a limit gets one page.
func (r pagedReader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	var options client.ListOptions
	options.ApplyOptions(opts)
	if options.Limit > 0 {
		return r.listPage(ctx, list, opts...)
	}
	pages := pager.New(func(ctx context.Context, next metav1.ListOptions) (runtime.Object, error) {
		page := list.DeepCopyObject().(client.ObjectList) // an unstructured list has its kind
		return page, r.listPage(ctx, page, append(slices.Clip(opts), client.Limit(next.Limit), client.Continue(next.Continue))...)
	})
	whole, _, err := pages.List(ctx, metav1.ListOptions{Limit: pageSize})
	if err != nil {
		return err
	}
	items, err := meta.ExtractList(whole)
	if err != nil {
		return err
	}
	return meta.SetList(list, items)
}

func (r pagedReader) listPage(ctx context.Context, page client.ObjectList, opts ...client.ListOption) error {
	if err := r.Reader.List(ctx, page, opts...); err != nil {
		return err
	}
	return meta.EachListItem(page, func(item runtime.Object) error {
		dropUnused(item.(client.Object))
		return nil
	})
}

func dropUnused(object client.Object) {
	if object.GetObjectKind().GroupVersionKind().Kind != poolset.NodePoolKind.Kind { // argoCDAdvice reads the managers of a NodePool
		object.SetManagedFields(nil)
	}
	if node, isNode := object.(*corev1.Node); isNode {
		node.Status.Images = nil
	}
}
