// Package introspect has all that Drover knows about the internals of controller-runtime: where a controller keeps its reconciler and its
// sources, and what the handlers of For and Owns look like. controller-runtime has no hook for these, so the package uses reflection.
//
// Check tries all of it on a controller of its own. A program calls Check at its start, so that it never runs on a wrong guess.
package introspect

import (
	"context"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
)

const packages = "sigs.k8s.io/controller-runtime/pkg/"

// structOf returns the struct to which value points, if that is an instance of the named generic type of controller-runtime.
func structOf(value any, pkg, name string) (reflect.Value, bool) {
	pointer := reflect.ValueOf(value)
	if pointer.Kind() != reflect.Pointer || pointer.IsNil() {
		return reflect.Value{}, false
	}
	t := pointer.Type().Elem()
	return pointer.Elem(), t.PkgPath() == packages+pkg && strings.HasPrefix(t.Name(), name+"[")
}

// field returns a pointer to a field of a struct, also if the field is not exported. It checks the field's type.
func field[T any](of reflect.Value, name string) (*T, error) {
	value := of.FieldByName(name)
	if !value.IsValid() || value.Type() != reflect.TypeFor[T]() {
		return nil, fmt.Errorf("%s has no field %s of type %s", of.Type(), name, reflect.TypeFor[T]())
	}
	return reflect.NewAt(value.Type(), value.Addr().UnsafePointer()).Interface().(*T), nil
}

// NameOf returns the name of a controller of controller-runtime, with any type of request. It returns false for other runnables.
func NameOf(r manager.Runnable) (string, bool) {
	value, isController := structOf(r, "internal/controller", "Controller")
	if !isController {
		return "", false
	}
	return value.FieldByName("Name").String(), true
}

// HasLeaderElection reports whether a manager is one of controller-runtime, with leader election.
func HasLeaderElection(m manager.Manager) bool {
	value := reflect.Indirect(reflect.ValueOf(m))
	if value.Type().PkgPath() != packages+"manager" {
		return false
	}
	lock := value.FieldByName("resourceLock")
	return lock.Kind() == reflect.Interface && !lock.IsNil()
}

// A Controller is a controller of controller-runtime that has not started.
type Controller struct {
	controller.Controller
	// Reconciler points to the reconciler that the controller calls.
	Reconciler *reconcile.Reconciler

	mu      *sync.Mutex
	sources *[]source.Source
}

// Open gives access to a controller for which NameOf has returned true.
func Open(c controller.Controller) (*Controller, error) {
	value := reflect.ValueOf(c).Elem()
	opened := &Controller{Controller: c}
	var err error
	if opened.Reconciler, err = field[reconcile.Reconciler](value, "Do"); err != nil {
		return nil, err
	}
	if opened.mu, err = field[sync.Mutex](value, "mu"); err != nil {
		return nil, err
	}
	if opened.sources, err = field[[]source.Source](value, "startWatches"); err != nil {
		return nil, err
	}
	return opened, nil
}

// NeedLeaderElection reports what the controller's options ask for.
func (c *Controller) NeedLeaderElection() bool {
	return c.Controller.(manager.LeaderElectionRunnable).NeedLeaderElection()
}

// Sources returns the sources that the controller has so far, in their order. The builder adds the source of For first.
func (c *Controller) Sources() []Source {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]Source, 0, len(*c.sources))
	for _, s := range *c.sources {
		all = append(all, describe(s))
	}
	return all
}

// A Source is a source of events. All fields but Source are nil unless source.Kind has made it, as it does for For, Owns and Watches.
type Source struct {
	Source source.Source
	// Object has the watched kind.
	Object client.Object
	// Cache points to the cache that the source asks for its informer.
	Cache   *cache.Cache
	Handler any
}

func describe(s source.Source) Source {
	value, isKind := structOf(s, "internal/source", "Kind")
	if !isKind {
		return Source{Source: s}
	}
	object := value.FieldByName("Type")
	eventHandler := value.FieldByName("Handler")
	from, err := field[cache.Cache](value, "Cache")
	if err != nil || !object.IsValid() || !eventHandler.IsValid() {
		return Source{Source: s}
	}
	watched, _ := object.Interface().(client.Object)
	return Source{Source: s, Object: watched, Cache: from, Handler: eventHandler.Interface()}
}

// EnqueuesObject reports whether the handler enqueues only the object of each event, as for For.
func (s Source) EnqueuesObject() bool {
	_, is := structOf(s.Handler, "handler", "TypedEnqueueRequestForObject")
	return is
}

// EnqueuesControllerOwner reports whether the handler enqueues only the controller owner of an object, as for Owns. That handler is hidden
// in a closure, so it is recognized by what it does with two made-up events. Handlers of the program get no such events.
func (s Source) EnqueuesControllerOwner(owner schema.GroupVersionKind) bool {
	funcs, isFuncs := s.Handler.(handler.Funcs)
	if !isFuncs || funcs.CreateFunc == nil {
		return false
	}
	function := runtime.FuncForPC(reflect.ValueOf(funcs.CreateFunc).Pointer())
	if !strings.HasPrefix(function.Name(), packages) {
		return false
	}
	requestsFor := func(isController bool) int {
		reference := metav1.OwnerReference{APIVersion: owner.GroupVersion().String(), Kind: owner.Kind, Name: "owner", Controller: &isController}
		child := s.Object.DeepCopyObject().(client.Object)
		child.SetOwnerReferences([]metav1.OwnerReference{reference})
		queue := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
		defer queue.ShutDown()
		funcs.Create(context.Background(), event.CreateEvent{Object: child}, queue)
		return queue.Len()
	}
	return requestsFor(true) == 1 && requestsFor(false) == 0
}
