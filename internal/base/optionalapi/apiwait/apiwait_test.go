package apiwait

import (
	"context"
	"errors"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

var (
	widget       = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Widget"}
	errNotServed = &meta.NoKindMatchError{GroupKind: widget.GroupKind()}
	errWebhook   = errors.New("the conversion webhook is down")
)

// fakeManager records its runnables. Its lists return listErrors in order, and then succeed.
type fakeManager struct {
	manager.Manager
	client.Reader
	listErrors []error
	added      []manager.Runnable
}

func (m *fakeManager) GetAPIReader() client.Reader { return m }

func (m *fakeManager) Add(runnable manager.Runnable) error {
	m.added = append(m.added, runnable)
	return nil
}

func (m *fakeManager) List(context.Context, client.ObjectList, ...client.ListOption) error {
	if len(m.listErrors) == 0 {
		return nil
	}
	err := m.listErrors[0]
	m.listErrors = m.listErrors[1:]
	return err
}

func TestOnlyAnOptionalKindMayBeMissing(t *testing.T) {
	kinds := []schema.GroupVersionKind{widget}
	for name, test := range map[string]struct {
		waiter        Waiter
		listErr, want error
	}{
		"a required kind is missing":        {Waiter{Kinds: kinds}, errNotServed, errNotServed},
		"an optional kind is missing":       {Waiter{OptionalKinds: kinds}, errNotServed, nil},
		"an optional kind cannot be listed": {Waiter{OptionalKinds: kinds}, errWebhook, errWebhook},
	} {
		if err := test.waiter.Check(t.Context(), &fakeManager{listErrors: []error{test.listErr}}); !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", name, err, test.want)
		}
	}
}

func TestControllersStartOnlyAfterAllAreSetUp(t *testing.T) {
	mgr := &fakeManager{listErrors: []error{errNotServed, errWebhook}}
	waiter := Waiter{Kinds: []schema.GroupVersionKind{widget}, OnFailure: func(error) time.Duration { return 0 }}
	controller := manager.RunnableFunc(func(context.Context) error { return nil })
	var received manager.Manager
	err := waiter.SetUpWhenListable(mgr, func(m manager.Manager) error {
		received = m
		err := errors.Join(m.Add(controller), m.Add(controller))
		if len(mgr.listErrors) > 0 || len(mgr.added) > 0 {
			t.Errorf("during the setup, %d checks would still fail and %d controllers have started", len(mgr.listErrors), len(mgr.added))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	waiting := mgr.added[0]
	mgr.added = nil
	if err := waiting.Start(t.Context()); err != nil || len(mgr.added) != 2 {
		t.Fatalf("%d controllers have started, with the error %v; want 2", len(mgr.added), err)
	}
	// A controller that waits for a further kind keeps the manager that it has received.
	if err := received.Add(controller); err != nil || len(mgr.added) != 3 {
		t.Errorf("a controller that is added later does not start: %v", err)
	}
}
