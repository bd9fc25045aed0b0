package kubectl

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// pagingServer cuts the lists of a reader into pages, adds managed fields, and records the size of each response.
type pagingServer struct {
	client.Reader
	sizes []int
}

func (s *pagingServer) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if err := s.Reader.List(ctx, list, opts...); err != nil {
		return err
	}
	var options client.ListOptions
	options.ApplyOptions(opts)
	items, err := meta.ExtractList(list)
	if err != nil {
		return err
	}
	first, _ := strconv.Atoi(options.Continue)
	items = items[first:]
	if limit := int(options.Limit); limit > 0 && limit < len(items) {
		items = items[:limit]
		list.SetContinue(strconv.Itoa(first + limit))
	}
	for _, item := range items {
		item.(client.Object).SetManagedFields([]metav1.ManagedFieldsEntry{{Manager: "kubelet"}})
	}
	s.sizes = append(s.sizes, len(items))
	return meta.SetList(list, items)
}

func TestListsComeInPagesWithoutManagedFields(t *testing.T) {
	objects := []client.Object{&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "other", Name: "web"}}}
	for i := range pageSize + 1 {
		objects = append(objects, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("web-", i)}})
	}
	untyped := &unstructured.UnstructuredList{}
	untyped.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PodList"))
	for _, list := range []client.ObjectList{&corev1.PodList{}, untyped} {
		server := &pagingServer{Reader: readerOf(t, objects)}
		if err := (pagedReader{Reader: server}).List(t.Context(), list, client.InNamespace("shop")); err != nil {
			t.Fatal(err)
		}
		items, err := meta.ExtractList(list)
		if err != nil || len(items) != pageSize+1 || !slices.Equal(server.sizes, []int{pageSize, 1}) {
			t.Fatalf("%T: got %d pods in pages of %v, and the error %v", list, len(items), server.sizes, err)
		}
		for _, item := range items {
			if pod := item.(client.Object); len(pod.GetManagedFields()) > 0 {
				t.Fatalf("%T: %s has managed fields", list, pod.GetName())
			}
		}
	}
}
