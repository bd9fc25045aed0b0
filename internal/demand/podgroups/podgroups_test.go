package podgroups

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	fakedynamic "k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/polling"
)

func coscheduling(name string, minMember any, annotations map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "scheduling.x-k8s.io/v1alpha1", "kind": "PodGroup",
		"metadata": map[string]any{"namespace": "ns", "name": name, "annotations": annotations},
		"spec":     map[string]any{"minMember": minMember},
	}}
}

func inTree(version, name string, spec map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "scheduling.k8s.io/" + version, "kind": "PodGroup",
		"metadata": map[string]any{"namespace": "ns", "name": name},
		"spec":     spec,
	}}
}

func labelled(name string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: "ns", Labels: map[string]string{eviction.LabelPodGroup: name},
	}}
}

func referring(name string) *corev1.Pod {
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns"}}
	p.Spec.SchedulingGroup = &corev1.PodSchedulingGroup{PodGroupName: &name}
	return p
}

func TestFactsOf(t *testing.T) {
	gang := map[string]any{"schedulingPolicy": map[string]any{"gang": map[string]any{"minCount": int64(3)}}}
	constrained := map[string]any{"schedulingConstraints": map[string]any{
		"topology": []any{map[string]any{"key": "rack"}, map[string]any{"key": "zone"}},
	}}
	for _, c := range []struct {
		name string
		in   *unstructured.Unstructured
		want demand.GroupFacts
	}{
		{"minMember", coscheduling("g", int64(8), nil), demand.GroupFacts{MinCount: 8}},
		{"minMember of the wrong type is ignored", coscheduling("g", "many", nil), demand.GroupFacts{}},
		{"a negative minMember is ignored", coscheduling("g", int64(-1), nil), demand.GroupFacts{}},
		{"minMember above the limit is ignored", coscheduling("g", int64(1)<<40, nil), demand.GroupFacts{}},
		{
			"our annotation", coscheduling("g", int64(8), map[string]any{demand.AnnotationSameTopology: "rack"}),
			demand.GroupFacts{MinCount: 8, TopologyKey: "rack"},
		},
		{
			"Drover's annotation has precedence over Kueue's", coscheduling("g", int64(1), map[string]any{
				eviction.AnnotationRequiredTopology: "zone", demand.AnnotationSameTopology: "rack",
			}),
			demand.GroupFacts{MinCount: 1, TopologyKey: "rack"},
		},
		{"an in-tree gang of Kubernetes 1.37", inTree("v1beta1", "g", gang), demand.GroupFacts{MinCount: 3}},
		{"one of 1.36", inTree("v1alpha2", "g", gang), demand.GroupFacts{MinCount: 3}},
		{"an in-tree group without a gang policy", inTree("v1beta1", "g", map[string]any{}), demand.GroupFacts{}},
		{"an in-tree topology constraint, the first one", inTree("v1beta1", "g", constrained), demand.GroupFacts{TopologyKey: "rack"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if diff := cmp.Diff(c.want, FactsOf(c.in)); diff != "" {
				t.Errorf("facts (-want +got):\n%s", diff)
			}
		})
	}
}

func TestKeyOfIsUniquePerGang(t *testing.T) {
	other := labelled("g")
	other.Namespace = "other"
	keys := map[string]bool{}
	for _, p := range []*corev1.Pod{labelled("g"), labelled("h"), other, referring("g"), {}} {
		keys[KeyOf(p)] = true
	}
	if len(keys) != 5 || !keys[""] {
		t.Errorf("got keys %v, want five different ones, the empty one for the pod without a group", keys)
	}
}

// fakeClient is a client of an API server that has only the versions for which serves returns true.
func fakeClient(serves func(schema.GroupVersionResource) bool, groups ...runtime.Object) *fakedynamic.FakeDynamicClient {
	kinds := map[schema.GroupVersionResource]string{Coscheduling: "PodGroupList"}
	for _, version := range InTree {
		kinds[version] = "PodGroupList"
	}
	client := fakedynamic.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), kinds, groups...)
	missing := func(action clienttesting.Action) (bool, error) {
		return !serves(action.GetResource()), apierrors.NewNotFound(action.GetResource().GroupResource(), "")
	}
	client.PrependReactor("list", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		handled, err := missing(action)
		return handled, nil, err
	})
	client.PrependWatchReactor("*", func(action clienttesting.Action) (bool, watch.Interface, error) {
		handled, err := missing(action)
		return handled, nil, err
	})
	return client
}

func newCache(t *testing.T, client *fakedynamic.FakeDynamicClient) *Cache {
	t.Helper()
	c, err := NewForClient(client)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestCacheReadsTheAPIsThatExist(t *testing.T) {
	c := newCache(t, fakeClient(func(v schema.GroupVersionResource) bool { return v == Coscheduling }, coscheduling("g", int64(8), nil)))
	if facts := c.GroupOf(labelled("g")); facts != (demand.GroupFacts{}) {
		t.Error("a group is known before anything was read")
	}
	run(t, c)
	until(t, c, labelled("g"), demand.GroupFacts{MinCount: 8})
	for name, pod := range map[string]*corev1.Pod{
		"a group that does not exist":             labelled("absent"),
		"a group of an API that is not installed": referring("g"),
		"no group": {},
	} {
		if facts := c.GroupOf(pod); facts != (demand.GroupFacts{}) {
			t.Errorf("%s is known: %+v", name, facts)
		}
	}
}

func TestCacheReadsTheVersionThatIsServed(t *testing.T) {
	gang := func(minCount int64) map[string]any {
		return map[string]any{"schedulingPolicy": map[string]any{"gang": map[string]any{"minCount": minCount}}}
	}
	for _, version := range InTree {
		t.Run(version.Version, func(t *testing.T) {
			client := fakeClient(func(v schema.GroupVersionResource) bool { return v == version }, inTree(version.Version, "g", gang(3)))
			c := newCache(t, client)
			run(t, c)
			until(t, c, referring("g"), demand.GroupFacts{MinCount: 3})
			err := wait.PollUntilContextTimeout(t.Context(), time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
				// Repeated, as the fake client sends no events from before the watch.
				_, err := client.Resource(version).Namespace("ns").Update(ctx, inTree(version.Version, "g", gang(4)), metav1.UpdateOptions{})
				return c.GroupOf(referring("g")).MinCount == 4, err
			})
			if err != nil {
				t.Errorf("a change of the group never became known: %v", err)
			}
		})
	}
}

func TestCacheReadsAnAPIThatAppearsLater(t *testing.T) {
	var asked atomic.Bool
	c := newCache(t, fakeClient(func(v schema.GroupVersionResource) bool { return v == Coscheduling && asked.Swap(true) }, coscheduling("g", int64(3), nil)))
	run(t, c)
	until(t, c, labelled("g"), demand.GroupFacts{MinCount: 3})
}

// run runs the Cache until the test ends.
func run(t *testing.T, c *Cache) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { c.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})
}

// until waits until GroupOf returns want.
func until(t *testing.T, c *Cache, pod *corev1.Pod, want demand.GroupFacts) {
	t.Helper()
	poller := polling.Poller{Interval: time.Millisecond, Timeout: time.Minute}
	poller.Until(t, fmt.Sprintf("the pod's group is %+v", want), func(context.Context) error {
		got := c.GroupOf(pod)
		return polling.Expect(got == want, fmt.Sprintf("%+v", got))
	})
}

func TestOnChange(t *testing.T) {
	var told []string
	c := newCache(t, fakeClient(nil))
	c.OnChange(func(key string) { told = append(told, key) })
	h := c.handler()

	status := coscheduling("g", int64(8), nil)
	status.SetResourceVersion("2")
	for _, step := range []struct {
		name string
		do   func()
		want []string
	}{
		{"a new group", func() { h.OnAdd(coscheduling("g", int64(8), nil), false) }, []string{KeyOf(labelled("g"))}},
		{"no change", func() { h.OnUpdate(coscheduling("g", int64(8), nil), status) }, nil},
		{"another minimum", func() { h.OnUpdate(status, coscheduling("g", int64(4), nil)) }, []string{KeyOf(labelled("g"))}},
		{"the group is deleted", func() { h.OnDelete(status) }, nil},
	} {
		told = nil
		step.do()
		if diff := cmp.Diff(step.want, told); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.name, diff)
		}
	}
}
