package read

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/base/optionalapi"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/podgroups"
)

// groups is a snapshot of PodGroups that implements demand.Groups. It maps the key of each PodGroup (see podgroups.KeyOf) to its constraints.
type groups map[string]demand.GroupFacts

func (g groups) GroupOf(pod *corev1.Pod) demand.GroupFacts { return g[podgroups.KeyOf(pod)] }

// Groups lists the PodGroups once, and returns a snapshot of them. It skips the PodGroup APIs that the cluster does not serve.
func Groups(ctx context.Context, reader client.Reader) (demand.Groups, error) {
	found := groups{}
	for _, resource := range slices.Concat(podgroups.InTree, []schema.GroupVersionResource{podgroups.Coscheduling}) {
		var podGroups unstructured.UnstructuredList
		podGroups.SetGroupVersionKind(resource.GroupVersion().WithKind("PodGroupList"))
		err := reader.List(ctx, &podGroups)
		if optionalapi.IsMissing(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("listing PodGroups of %s: %w", resource.GroupVersion(), err)
		}
		for i := range podGroups.Items {
			group := &podGroups.Items[i]
			found[podgroups.KeyOfGroup(group)] = podgroups.FactsOf(group)
		}
	}
	return found, nil
}
