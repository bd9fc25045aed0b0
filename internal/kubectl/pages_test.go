package kubectl

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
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

func TestAListedNodePoolStillShowsThatArgoCDWritesIt(t *testing.T) {
	pool := &unstructured.Unstructured{}
	pool.SetKind("NodePool")
	pool.SetManagedFields([]metav1.ManagedFieldsEntry{{Manager: "argocd-controller"}})
	dropUnused(pool)
	if argoCDAdvice(pool) == "" {
		t.Error("there is no advice on Argo CD")
	}
}

func TestAListIsRepeatedIfItsConnectionBreaks(t *testing.T) {
	const page = `{"items": []}`
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		switch requests.Add(1) {
		case 1:
			panic(http.ErrAbortHandler)
		case 2:
			w.Header().Set("Content-Length", "100") // the response ends too early
		}
		fmt.Fprint(w, page)
	}))
	defer server.Close()
	pods, err := corev1client.NewForConfig(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	var response bytes.Buffer
	if err := readResponse(t.Context(), pods.RESTClient().Get().Resource("pods"), &response); err != nil || response.String() != page {
		t.Errorf("got %q and the error %v after %d requests", response.String(), err, requests.Load())
	}
}
