package objects

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

var things = schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "things"}

var ours = map[string]string{"fleet.lucy.sh/provisioned": "true"}

// thing is a Kind whose objects have their status in status.launched and status.failed.
type thing struct{ dynamic.Interface }

func (k thing) Create(ctx context.Context, _ provider.Request, meta metav1.ObjectMeta) error {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(things.GroupVersion().WithKind("Thing"))
	object.SetName(meta.Name)
	object.SetLabels(meta.Labels)
	object.SetAnnotations(meta.Annotations)
	_, err := k.Resource(things).Create(ctx, object, metav1.CreateOptions{})
	return err
}

func (thing) Status(object *unstructured.Unstructured) (out Status) {
	out.Launched, _, _ = unstructured.NestedBool(object.Object, "status", "launched")
	out.Failed, _, _ = unstructured.NestedString(object.Object, "status", "failed")
	return out
}

func (thing) Deleted(_ context.Context, _ provider.Ref, object *unstructured.Unstructured) (string, error) {
	return object.GetAnnotations()["why"], nil
}

func (thing) Offerings(context.Context) ([]provider.Offering, error) {
	return []provider.Offering{{Offering: capacity.Offering{Name: "small", Domains: []capacity.Domain{{Name: "a"}}}}}, nil
}

func (thing) Releasing(object *unstructured.Unstructured) bool {
	return object.GetAnnotations()["releasing"] != ""
}

func (thing) Repeats(_ provider.Request, failure string) bool { return failure == "not yet" }

func (thing) Run(context.Context, func()) {}

func run(t *testing.T) (dynamic.Interface, *Provider, <-chan provider.Event) {
	client := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{things: "ThingList"})
	p, err := New(Options{Kind: thing{client}, Client: client, Resource: things, Namespaces: map[string]string{"east": ""}, Clock: clock.RealClock{}, Log: logr.Discard()})
	if err != nil {
		t.Fatal(err)
	}
	events := make(chan provider.Event, 10)
	go func() { _ = p.Run(t.Context(), func(e provider.Event) { events <- e }) }()
	return client, p, events
}

func next(t *testing.T, events <-chan provider.Event) provider.Event {
	t.Helper()
	select {
	case e := <-events:
		return e
	case <-time.After(time.Minute):
		t.Fatal("no event")
	}
	return provider.Event{}
}

// The Node of a machine may get pods as soon as it registers. The autoscaler has to know the machine by then, or it would
// terminate it with its pods.
func TestLaunchedDoesNotWaitForTheGroup(t *testing.T) {
	client, p, events := run(t)
	expect := func(id string, kind provider.EventType) {
		t.Helper()
		if e := next(t, events); e.ID != id || e.Type != kind {
			t.Errorf("%s of %s, want %s of %s", e.Type, e.ID, kind, id)
		}
	}
	created, err := client.Resource(things).Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var group []provider.Request
	for _, id := range []string{"one", "two"} {
		group = append(group, provider.Request{Ref: provider.Ref{ID: id, Cluster: "east"}, Offering: "small", Domain: "a", Group: "one"})
	}
	if err := p.Launch(t.Context(), group...); err != nil {
		t.Fatal(err)
	}
	objects := map[string]*unstructured.Unstructured{}
	for len(objects) < 2 {
		object := (<-created.ResultChan()).Object.(*unstructured.Unstructured)
		objects[object.GetName()] = object.DeepCopy()
	}
	set := func(id, field string, value any) {
		t.Helper()
		if err := unstructured.SetNestedField(objects[id].Object, value, "status", field); err != nil {
			t.Fatal(err)
		}
		if _, err := client.Resource(things).Update(t.Context(), objects[id], metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	set("one", "launched", true)
	expect("one", provider.Launched)
	set("two", "failed", "no stock")
	last := map[string]provider.EventType{}
	for last["one"] != provider.Terminated || last["two"] != provider.LaunchFailed {
		e := next(t, events)
		last[e.ID] = e.Type
	}
}

// A response of the API server may be older than the informer's state.
func TestADeletedObjectIsTerminated(t *testing.T) {
	_, p, events := run(t)
	ref := provider.Ref{ID: "one", Cluster: "east"}
	object := &unstructured.Unstructured{}
	object.SetName(ref.ID)
	object.SetLabels(ours)
	object.SetAnnotations(map[string]string{AnnotationRequest: `{"ID":"one","Cluster":"east"}`})
	p.seen(object, false)
	if err := p.Terminate(t.Context(), ref); err != nil {
		t.Fatal(err)
	}
	if e := next(t, events); e.Type != provider.Terminated || e.Ref != ref {
		t.Errorf("the event is %v, want that %s is terminated", e, ref.ID)
	}
}

// Karpenter deletes the NodeClaim if there is no capacity, which takes seconds for many of them.
func TestALaunchFailsWhenItsObjectIsDeleted(t *testing.T) {
	_, p, events := run(t)
	object := &unstructured.Unstructured{}
	object.SetName("one")
	object.SetDeletionTimestamp(&metav1.Time{Time: time.Now()})
	object.SetLabels(ours)
	object.SetAnnotations(map[string]string{AnnotationRequest: `{"ID":"one","Cluster":"east"}`, "why": "no stock"})
	p.seen(object, false)
	if e := next(t, events); e.Type != provider.LaunchFailed || e.Message != "no stock" {
		t.Errorf("the event is %+v, want that the launch has failed", e)
	}
	p.seen(object, true)
	if e := next(t, events); e.Type != provider.LaunchFailed || e.Message != "no stock" {
		t.Errorf("the last event is %+v, want that the launch has failed", e)
	}
}

// The API server checks finalizers first and deletes later. If Karpenter adds its finalizer in between, it launches an instance
// whose NodeClaim is gone. Only a precondition on the resource version prevents that.
func TestADeletionConflictsWithANewFinalizer(t *testing.T) {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(things.GroupVersion().WithKind("Thing"))
	object.SetName("one")
	object.SetResourceVersion("1")
	object.SetLabels(ours)
	object.SetAnnotations(map[string]string{AnnotationRequest: `{"ID":"one","Cluster":"east"}`})
	client := fake.NewSimpleDynamicClient(runtime.NewScheme(), object)
	deletions := 0
	client.PrependReactor("delete", things.Resource, func(action clienttesting.Action) (bool, runtime.Object, error) {
		deletions++
		if deletions > 1 {
			return false, nil, nil
		}
		if p := action.(clienttesting.DeleteAction).GetDeleteOptions().Preconditions; p == nil || p.ResourceVersion == nil {
			t.Error("the deletion ignores a finalizer that is added at the same time")
		}
		return true, nil, apierrors.NewConflict(things.GroupResource(), "one", errors.New("it has a finalizer now"))
	})
	p, err := New(Options{Kind: thing{client}, Client: client, Resource: things, Namespaces: map[string]string{"east": ""}, Clock: clock.RealClock{}})
	if err != nil {
		t.Fatal(err)
	}
	defer p.queue.ShutDown()
	p.seen(object, false)
	ref := provider.Ref{ID: "one", Cluster: "east"}
	if err := errors.Join(p.Terminate(t.Context(), ref), p.reconcile(t.Context(), ref)); err != nil || deletions != 2 {
		t.Errorf("%d deletions, error %v; want a second one after the conflict", deletions, err)
	}
}

// The pods of a machine that another controller has got back still run. So a late Terminate must not delete it, now or after the next takeover.
func TestAMachineThatIsGivenBackIsNotTerminated(t *testing.T) {
	for _, complete := range []bool{false, true} {
		object := &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"launched": true}}}
		object.SetGroupVersionKind(things.GroupVersion().WithKind("Thing"))
		object.SetName("one")
		client := fake.NewSimpleDynamicClient(runtime.NewScheme(), object.DeepCopy())
		p, err := New(Options{Kind: thing{client}, Client: client, Resource: things, Namespaces: map[string]string{"east": ""}, Clock: clock.RealClock{}})
		if err != nil {
			t.Fatal(err)
		}
		defer p.queue.ShutDown()
		var got []provider.EventType
		p.sink = func(e provider.Event) { got = append(got, e.Type) }
		object.SetLabels(ours)
		object.SetAnnotations(map[string]string{AnnotationRequest: `{"ID":"one","Cluster":"east"}`, "releasing": "true"})
		p.seen(object, false)
		p.seen(object, complete) // for the informer, an object that loses the label is deleted
		ref := provider.Ref{ID: "one", Cluster: "east"}
		err = errors.Join(p.Terminate(t.Context(), ref), p.reconcile(t.Context(), ref))
		p.seen(object, false)
		if err := errors.Join(err, p.reconcile(t.Context(), ref)); err != nil {
			t.Fatal(err)
		}
		_, err = client.Resource(things).Get(t.Context(), "one", metav1.GetOptions{})
		if want := []provider.EventType{provider.Released, provider.Launched, provider.InventoryChanged}; err != nil || !slices.Equal(got, want) {
			t.Errorf("complete %v: the events are %v, want %v; reading the object: %v", complete, got, want, err)
		}
	}
}

func TestALaunchIsRepeatedIfTheKindSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, p, events := run(t)
		changes, err := client.Resource(things).Watch(t.Context(), metav1.ListOptions{})
		err = errors.Join(err, p.Launch(t.Context(), provider.Request{Ref: provider.Ref{ID: "one", Cluster: "east"}, Offering: "small", Domain: "a"}))
		for _, why := range []string{"not yet", "not yet", "never"} {
			change := <-changes.ResultChan()
			for change.Type != watch.Added {
				change = <-changes.ResultChan()
			}
			object := change.Object.(*unstructured.Unstructured).DeepCopy()
			err = errors.Join(err, unstructured.SetNestedField(object.Object, why, "metadata", "annotations", "why"))
			object.SetDeletionTimestamp(new(metav1.Now()))
			_, updateErr := client.Resource(things).Update(t.Context(), object, metav1.UpdateOptions{})
			synctest.Wait()
			err = errors.Join(err, updateErr, client.Resource(things).Delete(t.Context(), "one", metav1.DeleteOptions{}))
		}
		if e := next(t, events); err != nil || e.Type != provider.LaunchFailed || e.Message != "never" {
			t.Errorf("the first event is %+v, %v", e, err)
		}
	})
}
