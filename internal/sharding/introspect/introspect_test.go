package introspect

import (
	"context"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// `make test-next` runs this with the next version of controller-runtime, too.
func TestThisVersionOfControllerRuntimeIsUnderstood(t *testing.T) {
	if err := Check(); err != nil {
		t.Error(err)
	}
}

func TestAControllerCallsTheReconcilerThatIsSet(t *testing.T) {
	built, err := builder.ControllerManagedBy(idleManager{}).For(&corev1.ConfigMap{}).Build(reconcile.Func(nil))
	if err != nil {
		t.Fatal(err)
	}
	opened, err := Open(built)
	if err != nil {
		t.Fatal(err)
	}
	called := false
	*opened.Reconciler = reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
		called = true
		return reconcile.Result{}, nil
	})
	if _, err := built.Reconcile(t.Context(), reconcile.Request{}); err != nil || !called {
		t.Errorf("called: %t, %v", called, err)
	}
	if name, _ := NameOf(built); name != "configmap" {
		t.Errorf("the name is %q", name)
	}
	if _, isController := NameOf(manager.RunnableFunc(nil)); isController {
		t.Error("a function is a controller")
	}
}

func TestAHandlerOfTheProgramGetsNoMadeUpEvent(t *testing.T) {
	own := handler.Funcs{CreateFunc: func(context.Context, event.CreateEvent, workqueue.TypedRateLimitingInterface[reconcile.Request]) {
		t.Error("the handler was called")
	}}
	if (Source{Object: &corev1.Secret{}, Handler: own}).EnqueuesControllerOwner(parentKind) {
		t.Error("the handler looks like that of Owns")
	}
}

func TestLeaderElectionIsRecognized(t *testing.T) {
	for _, want := range []bool{false, true} {
		options := manager.Options{LeaderElection: want, LeaderElectionID: "operator", LeaderElectionNamespace: "shop"}
		options.Metrics.BindAddress = "0"
		mgr, err := manager.New(&rest.Config{Host: "unused.invalid"}, options) // it sends no request before its start
		if err != nil {
			t.Fatal(err)
		}
		if got := HasLeaderElection(mgr); got != want {
			t.Errorf("got %t, want %t", got, want)
		}
	}
}

func TestAFieldThatHasChangedIsAnError(t *testing.T) {
	later := reflect.ValueOf(&struct{ Do string }{}).Elem()
	for _, name := range []string{"Do", "startWatches"} {
		if _, err := field[reconcile.Reconciler](later, name); err == nil || !strings.Contains(err.Error(), "has no field "+name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
