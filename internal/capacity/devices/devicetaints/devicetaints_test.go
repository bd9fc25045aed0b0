package devicetaints

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/go-logr/logr/funcr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"
)

// serverWithRule has one rule in a version. It answers with the refusal until served is set, and for the other version.
func serverWithRule(t *testing.T, version string, refusal error, served *atomic.Bool) *fake.FakeDynamicClient {
	at := func(version string) schema.GroupVersionResource {
		return schema.GroupVersionResource{Group: "resource.k8s.io", Version: version, Resource: resource}
	}
	server := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(),
		map[schema.GroupVersionResource]string{at("v1"): "DeviceTaintRuleList", at("v1beta2"): "DeviceTaintRuleList"})
	// The field all is from Kubernetes 1.38.
	rule := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"deviceSelector": map[string]any{"all": true}}}}
	rule.SetGroupVersionKind(at(version).GroupVersion().WithKind("DeviceTaintRule"))
	rule.SetName("rule")
	if _, err := server.Resource(at(version)).Create(t.Context(), rule, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	var listed atomic.Bool // a fake watch lacks the objects that exist, so it may only follow a list
	server.PrependReactor("list", resource, func(a clienttesting.Action) (bool, runtime.Object, error) {
		listed.Store(served.Load() && a.GetResource().Version == version)
		return !listed.Load(), nil, refusal
	})
	server.PrependWatchReactor(resource, func(a clienttesting.Action) (bool, watch.Interface, error) {
		return !listed.Load() || a.GetResource().Version != version, nil, refusal
	})
	return server
}

func TestRulesAreReadOnceTheyAreAvailable(t *testing.T) {
	missing := apierrors.NewNotFound(schema.GroupResource{}, "")
	for name, c := range map[string]struct {
		version  string
		refusal  error
		warnings int32
	}{
		"an upgrade to 1.37":        {"v1", missing, 0},
		"the beta API is turned on": {"v1beta2", missing, 0},
		"the role is updated":       {"v1", apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role")), 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var served atomic.Bool
			var warnings atomic.Int32
			log := funcr.New(func(_, _ string) { warnings.Add(1) }, funcr.Options{})
			rules, err := newForClient(serverWithRule(t, c.version, c.refusal, &served), log)
			if err != nil {
				t.Fatal(err)
			}
			go rules.Start(t.Context())
			changed := make(chan struct{}, 1)
			if err := errors.Join(rules.Await(t.Context()), rules.OnChange(func() { changed <- struct{}{} })); err != nil || len(rules.Rules()) > 0 {
				t.Fatalf("got %v and the error %v, want neither", rules.Rules(), err)
			}
			served.Store(true)
			<-changed
			if got := rules.Rules(); len(got) != 1 || got[0].Spec.DeviceSelector == nil || warnings.Load() != c.warnings {
				t.Errorf("got %v after %d warnings, want a rule with a selector after %d", got, warnings.Load(), c.warnings)
			}
		})
	}
}

func TestOnlyTheBetaRuleWithoutASelectorSelectsAllDevices(t *testing.T) {
	for version, all := range map[string]bool{"v1beta2": true, "v1": false} {
		rule, err := decode(&unstructured.Unstructured{Object: map[string]any{"apiVersion": "resource.k8s.io/" + version}})
		if err != nil || (rule.Spec.DeviceSelector != nil) != all {
			t.Errorf("%s: got %v, %v; want a selector: %t", version, rule, err, all)
		}
	}
}
