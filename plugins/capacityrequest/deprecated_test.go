package capacityrequest

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/client-go/informers"
	clientsetfake "k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/rest"
	"k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/defaultbinder"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/queuesort"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
	tf "k8s.io/kubernetes/pkg/scheduler/testing/framework"
)

func TestDeprecatedNewIsAPluginThatWritesRequests(t *testing.T) {
	created := make(chan string, 1)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			select {
			case created <- r.URL.Path:
			default:
			}
		}
		http.NotFound(w, r)
	}))
	defer api.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	pod := pendingPod("web").Obj()
	client := clientsetfake.NewClientset(pod)
	factory := informers.NewSharedInformerFactory(client, 0)
	scheduler, err := tf.NewFramework(ctx, []tf.RegisterPluginFunc{
		tf.RegisterQueueSortPlugin(queuesort.Name, queuesort.New),
		tf.RegisterBindPlugin(defaultbinder.Name, defaultbinder.New),
		tf.RegisterPostFilterPlugin(Name, New),
	}, "", frameworkruntime.WithKubeConfig(&rest.Config{Host: api.URL}), frameworkruntime.WithClientSet(client),
		frameworkruntime.WithInformerFactory(factory), frameworkruntime.WithSnapshotSharedLister(cache.NewEmptySnapshot()))
	if err != nil {
		t.Fatal(err)
	}
	factory.Start(ctx.Done())
	factory.WaitForCacheSync(ctx.Done())

	scheduler.RunPostFilterPlugins(ctx, framework.NewCycleState(), pod, everywhere(noCPU()))
	if path := <-created; !strings.HasSuffix(path, "/capacityrequests") {
		t.Errorf("the plugin created %s, want a CapacityRequest", path)
	}
}

func TestDeprecatedNewNamesInvalidArgs(t *testing.T) {
	_, err := New(t.Context(), raw(`{"apiVersion":"config.drover.sh/v1alpha1","kind":"CapacityRequestArgs","qps":-1}`), nil)
	if err == nil || !strings.Contains(err.Error(), "qps") || !strings.Contains(err.Error(), "-1") {
		t.Errorf("error %v, want one with the field and the value", err)
	}
}
