package introspect

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
)

var parentKind = corev1.SchemeGroupVersion.WithKind("ConfigMap")

// Check returns an error unless this package understands the version of controller-runtime that the program is built with.
func Check() error {
	if err := check(); err != nil {
		return fmt.Errorf("this version of controller-runtime is not supported, use 0.24 or 0.25: %w", err)
	}
	return nil
}

func check() error {
	mapWasCalled := false
	mapping := handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request {
		mapWasCalled = true
		return nil
	})
	built, err := builder.ControllerManagedBy(idleManager{}).
		For(&corev1.ConfigMap{}).
		Owns(&corev1.Secret{}).
		Owns(&corev1.Secret{}, builder.MatchEveryOwner).
		Watches(&corev1.Secret{}, mapping).
		WatchesRawSource(source.Func(nil)).
		Build(reconcile.Func(nil))
	if err != nil {
		return err
	}
	if _, isKnown := NameOf(built); !isKnown {
		return fmt.Errorf("the builder returns a %T", built)
	}
	opened, err := Open(built)
	if err != nil {
		return err
	}
	var got []string
	for _, s := range opened.Sources() {
		got = append(got, s.builderMethod())
	}
	want := []string{"For", "Owns", "Watches", "Watches", "WatchesRawSource"}
	if !slices.Equal(got, want) {
		return fmt.Errorf("the sources of %q look like those of %q", want, got)
	}
	if mapWasCalled {
		return errors.New("the handler of a map function looks like the handler of Owns")
	}
	return nil
}

func (s Source) builderMethod() string {
	switch {
	case s.Object == nil:
		return "WatchesRawSource"
	case s.EnqueuesObject():
		return "For"
	case s.EnqueuesControllerOwner(parentKind):
		return "Owns"
	default:
		return "Watches"
	}
}

// An idleManager has what the builder needs, and starts nothing.
type idleManager struct {
	manager.Manager
}

func (idleManager) Add(manager.Runnable) error { return nil }

func (idleManager) GetCache() cache.Cache { return nil }

func (idleManager) GetLogger() logr.Logger { return logr.Discard() }

func (idleManager) GetControllerOptions() config.Controller {
	return config.Controller{SkipNameValidation: ptr.To(true)}
}

func (idleManager) GetScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(corev1.SchemeGroupVersion, &corev1.ConfigMap{}, &corev1.Secret{})
	return scheme
}

func (idleManager) GetRESTMapper() meta.RESTMapper {
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(parentKind, meta.RESTScopeNamespace)
	return mapper
}
