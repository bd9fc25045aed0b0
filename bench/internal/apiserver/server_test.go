package apiserver_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/drover-sh/drover/bench/internal/apiserver"
	"github.com/drover-sh/drover/internal/harness/builders"
)

var widgetKind = schema.GroupVersionKind{Group: "example.com", Version: "v1alpha1", Kind: "Widget"}

// start returns a server with the pods a and b in the namespace shop, and the configuration of a client.
func start(t *testing.T, mediaType string) (*apiserver.Server, *rest.Config) {
	t.Helper()
	server := apiserver.Start(widgetKind)
	t.Cleanup(server.Stop)
	must(t, server.Put(pod("b"), pod("a"), builders.Pod("other", "a").Obj()))
	config, err := clientcmd.NewDefaultClientConfig(server.Kubeconfig(), nil).ClientConfig()
	must(t, err)
	config.ContentType = mediaType
	config.QPS = -1
	return server, config
}

func pod(name string) *corev1.Pod { return builders.Pod("shop", name).Obj() }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectEvents reads events such as "ADDED a" from a watch.
func expectEvents(t *testing.T, w watch.Interface, want ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var got []string
	for range want {
		select {
		case event := <-w.ResultChan():
			object, ok := event.Object.(metav1.Object)
			if !ok {
				t.Fatalf("after %q, got %v", got, event)
			}
			got = append(got, fmt.Sprint(event.Type, " ", object.GetName()))
		case <-ctx.Done():
			t.Fatalf("got only %q, want %q", got, want)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAWatchHasEachChangeAfterItsList(t *testing.T) {
	for _, mediaType := range []string{runtime.ContentTypeProtobuf, runtime.ContentTypeJSON} {
		t.Run(mediaType, func(t *testing.T) {
			server, config := start(t, mediaType)
			pods := kubernetes.NewForConfigOrDie(config).CoreV1().Pods("shop")
			list, err := pods.List(t.Context(), metav1.ListOptions{})
			must(t, err)
			if len(list.Items) != 2 || list.Items[0].Name != "a" || list.Items[1].Name != "b" {
				t.Fatalf("got %v, want the pods a and b", list.Items)
			}
			must(t, server.Put(pod("c"), builders.Pod("other", "b").Obj()))
			w, err := pods.Watch(t.Context(), metav1.ListOptions{ResourceVersion: list.ResourceVersion})
			must(t, err)
			must(t, server.Put(pod("a")))
			must(t, server.Delete(pod("b")))
			expectEvents(t, w, "ADDED c", "MODIFIED a", "DELETED b")
		})
	}
}

func TestAListHasPagesAndSelectors(t *testing.T) {
	server, config := start(t, runtime.ContentTypeProtobuf)
	bound := builders.Pod("shop", "c").Node("first").Obj()
	bound.Labels = map[string]string{"app": "web"}
	must(t, server.Put(bound))
	pods := kubernetes.NewForConfigOrDie(config).CoreV1().Pods("")
	for want, options := range map[string]metav1.ListOptions{
		"other/a shop/a | shop/b shop/c |": {Limit: 2},
		"other/a shop/a shop/b shop/c |":   {Limit: 2, ResourceVersion: "0"},
		"other/a shop/a | shop/b |":        {Limit: 2, FieldSelector: "spec.nodeName="},
		"shop/c |":                         {LabelSelector: "app=web"},
	} {
		var got []string
		for more := true; more; more = options.Continue != "" {
			page, err := pods.List(t.Context(), options)
			must(t, err)
			for _, pod := range page.Items {
				got = append(got, pod.Namespace+"/"+pod.Name)
			}
			got = append(got, "|")
			options.Continue = page.Continue
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if _, err := pods.List(t.Context(), metav1.ListOptions{FieldSelector: "spec.priority=1"}); !apierrors.IsBadRequest(err) {
		t.Errorf("a field that the real server cannot select: got %v, want BadRequest", err)
	}
}

func TestAListCanHaveOnlyMetadata(t *testing.T) {
	_, config := start(t, runtime.ContentTypeProtobuf)
	list, err := metadata.NewForConfigOrDie(config).Resource(corev1.SchemeGroupVersion.WithResource("pods")).List(t.Context(), metav1.ListOptions{Limit: 1})
	must(t, err)
	if len(list.Items) != 1 || list.Items[0].Namespace != "other" || list.Continue == "" {
		t.Errorf("got %v, want the first pod and a further page", list)
	}
}

func TestAWatchCanReplaceTheList(t *testing.T) {
	server, config := start(t, runtime.ContentTypeProtobuf)
	w, err := kubernetes.NewForConfigOrDie(config).CoreV1().Pods("shop").Watch(t.Context(), metav1.ListOptions{SendInitialEvents: new(true)})
	must(t, err)
	must(t, server.Put(pod("c")))
	expectEvents(t, w, "ADDED a", "ADDED b", "BOOKMARK ", "ADDED c")
}

// JSON would cost a scheduler several times the CPU time.
func TestBuiltInKindsAreSentAsProtobufOverHTTP2(t *testing.T) {
	_, config := start(t, runtime.ContentTypeProtobuf)
	client, err := rest.HTTPClientFor(config)
	must(t, err)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, config.Host+"/api/v1/pods", nil)
	must(t, err)
	request.Header.Set("Accept", runtime.ContentTypeProtobuf+", */*")
	response, err := client.Do(request)
	must(t, err)
	defer response.Body.Close()
	if got := response.Header.Get("Content-Type"); got != runtime.ContentTypeProtobuf || response.ProtoMajor != 2 {
		t.Errorf("got %s over %s", got, response.Proto)
	}
}

func TestAPodIsBoundOnlyOnce(t *testing.T) {
	_, config := start(t, runtime.ContentTypeProtobuf)
	pods := kubernetes.NewForConfigOrDie(config).CoreV1().Pods("shop")
	bind := func(name, node string) error {
		binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: name}, Target: corev1.ObjectReference{Name: node}}
		return pods.Bind(t.Context(), binding, metav1.CreateOptions{})
	}
	must(t, bind("a", "first"))
	if err := bind("a", "second"); !apierrors.IsConflict(err) {
		t.Errorf("the second binding: got %v, want a conflict", err)
	}
	if err := bind("missing", "first"); !apierrors.IsNotFound(err) {
		t.Errorf("the binding of a missing pod: got %v, want NotFound", err)
	}
	bound, err := pods.Get(t.Context(), "a", metav1.GetOptions{})
	must(t, err)
	if bound.Spec.NodeName != "first" {
		t.Errorf("the pod is on %q", bound.Spec.NodeName)
	}
}

func TestAVictimKeepsItsConditionsAndStaysForItsGracePeriod(t *testing.T) {
	server, config := start(t, runtime.ContentTypeProtobuf)
	shared := builders.Pod("shop", "a").Node("first").Condition(corev1.PodCondition{Type: corev1.PodReady}).Obj()
	must(t, server.Put(shared))
	pods := kubernetes.NewForConfigOrDie(config).CoreV1().Pods("shop")
	patch := []byte(`{"status":{"conditions":[{"type":"DisruptionTarget"}]}}`)
	_, err := pods.Patch(t.Context(), "a", types.StrategicMergePatchType, patch, metav1.PatchOptions{}, "status")
	must(t, err)
	must(t, pods.Delete(t.Context(), "a", metav1.DeleteOptions{}))
	victim, err := pods.Get(t.Context(), "a", metav1.GetOptions{})
	must(t, err)
	if len(victim.Status.Conditions) != 2 || victim.DeletionTimestamp == nil || victim.Spec.NodeName != "first" {
		t.Errorf("got %v", victim)
	}
	if len(shared.Status.Conditions) != 1 || shared.DeletionTimestamp != nil || shared.ResourceVersion != "" {
		t.Errorf("the server has changed an object that other servers may share: %v", shared)
	}
}

func TestCustomResourcesAreFoundByDiscovery(t *testing.T) {
	_, config := start(t, runtime.ContentTypeJSON)
	discovery := kubernetes.NewForConfigOrDie(config).Discovery()
	if _, err := discovery.ServerResourcesForGroupVersion("resource.k8s.io/v1beta2"); !apierrors.IsNotFound(err) {
		t.Errorf("a beta API: got %v, want NotFound", err)
	}
	groups, err := restmapper.GetAPIGroupResources(discovery)
	must(t, err)
	mapping, err := restmapper.NewDiscoveryRESTMapper(groups).RESTMapping(widgetKind.GroupKind())
	must(t, err)
	widgets := dynamic.NewForConfigOrDie(config).Resource(mapping.Resource).Namespace("shop")

	widget := &unstructured.Unstructured{}
	widget.SetGroupVersionKind(widgetKind)
	widget.SetNamespace("shop")
	widget.SetName("w")
	_, err = widgets.Create(t.Context(), widget, metav1.CreateOptions{})
	must(t, err)
	if _, err := widgets.Create(t.Context(), widget, metav1.CreateOptions{}); !apierrors.IsAlreadyExists(err) {
		t.Errorf("the second creation: got %v, want AlreadyExists", err)
	}
	widget.SetLabels(map[string]string{"color": "red"})
	_, err = widgets.Update(t.Context(), widget, metav1.UpdateOptions{})
	must(t, err)
	list, err := widgets.List(t.Context(), metav1.ListOptions{})
	must(t, err)
	if len(list.Items) != 1 || list.Items[0].GetLabels()["color"] != "red" {
		t.Errorf("got %v, want a red widget", list.Items)
	}
}

func TestRestoreUndoesAllLaterChanges(t *testing.T) {
	server, config := start(t, runtime.ContentTypeProtobuf)
	before := server.Version()
	must(t, server.Put(pod("c"), builders.Pod("shop", "a").Node("first").Obj()))
	must(t, server.Delete(pod("a")))
	pods := kubernetes.NewForConfigOrDie(config).CoreV1().Pods("shop")
	w, err := pods.Watch(t.Context(), metav1.ListOptions{ResourceVersion: server.Version().String()})
	must(t, err)
	server.Restore(before)
	expectEvents(t, w, "DELETED c", "ADDED a")
	restored, err := pods.Get(t.Context(), "a", metav1.GetOptions{})
	must(t, err)
	if restored.Spec.NodeName != "" {
		t.Errorf("the pod is on %q, want the state before its binding", restored.Spec.NodeName)
	}
}
