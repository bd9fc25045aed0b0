package clusterstate

import (
	"context"
	"errors"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// failingReader returns the same error for each read.
type failingReader struct{ err error }

func (r failingReader) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	return r.err
}

func (r failingReader) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return r.err
}

func TestForEvictionsSetsAllFields(t *testing.T) {
	cluster := ForEvictions(t.Context(), failingReader{}, func(*corev1.Pod) bool { return false }, nil)
	for field, value := range reflect.ValueOf(cluster).Fields() {
		if value.IsNil() {
			t.Errorf("%s is nil", field.Name)
		}
	}
}

func TestAFailedReadIsReportedButAMissingObjectIsNot(t *testing.T) {
	var reported []error
	report := func(err error) { reported = append(reported, err) }
	missing := ForEvictions(t.Context(), failingReader{apierrors.NewNotFound(corev1.Resource("namespaces"), "a")}, nil, report)
	if missing.Namespace("a") != nil || len(reported) > 0 {
		t.Fatalf("a missing namespace was found, or reported: %v", reported)
	}
	down := errors.New("the cache is stopped")
	broken := ForEvictions(t.Context(), failingReader{down}, nil, report)
	if broken.Claim("a", "b") != nil || len(broken.Budgets("a")) > 0 {
		t.Error("a failed read has returned an object")
	}
	if len(reported) != 2 || !errors.Is(reported[0], down) || !errors.Is(reported[1], down) {
		t.Errorf("got the errors %v, want %q twice", reported, down)
	}
}
