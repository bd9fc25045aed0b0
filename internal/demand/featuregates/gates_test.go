package featuregates

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/component-base/version"
	"k8s.io/kubernetes/pkg/features"
)

func TestGatesFollowTheAPIsAndTheFlag(t *testing.T) {
	const dependent = features.DRAWorkloadResourceClaims
	all := PodGroups{Together: true, MinCount: true, Topology: true}
	both := []string{"podgroups", "compositepodgroups"}
	for name, c := range map[string]struct {
		flag      string
		served    []string
		want      PodGroups
		dependent bool
	}{
		"no API":                       {},
		"the API":                      {served: []string{"podgroups"}, want: all},
		"gates without their API":      {flag: "GenericWorkload=true,TopologyAwareWorkloadScheduling=true"},
		"a dependent gate without API": {flag: string(dependent) + "=true"},
		"a dependent gate":             {flag: string(dependent) + "=true", served: both, want: all, dependent: true},
		"all turned off":               {flag: "GenericWorkload=false", served: both},
		"topology turned off":          {flag: "TopologyAwareWorkloadScheduling=false", served: both, want: PodGroups{Together: true, MinCount: true}},
	} {
		t.Run(name, func(t *testing.T) {
			gate := utilfeature.DefaultMutableFeatureGate.DeepCopy()
			if err := Prepare(gate); err != nil {
				t.Fatal(err)
			}
			if err := gate.Set(c.flag); err != nil {
				t.Fatal(err)
			}
			if err := Follow(t.Context(), gate, func(_ context.Context, api schema.GroupVersionResource) (bool, error) {
				return slices.Contains(c.served, api.Resource), nil
			}); err != nil {
				t.Fatal(err)
			}
			if spins := c.want.Together && version.DefaultKubeBinaryVersion == "1.36"; spins && gate.Enabled(skipBackoff) {
				t.Errorf("%s is on", skipBackoff)
			}
			if got := PodGroupsOf(gate); got != c.want || gate.Enabled(dependent) != c.dependent {
				t.Errorf("got %+v and %s=%t, want %+v and %t", got, dependent, gate.Enabled(dependent), c.want, c.dependent)
			}
		})
	}
}

func TestOnlyADefiniteAnswerTurnsAGateOff(t *testing.T) {
	const (
		nodes   = "/api/v1/nodes"
		version = "/apis/g/v1"
		list    = "/apis/g/v1/things"
	)
	for name, c := range map[string]struct {
		resource     string
		status       map[string]int
		found, retry bool
	}{
		"served":                   {resource: "things", found: true},
		"not in the version":       {resource: "others"},
		"no such version":          {resource: "things", status: map[string]int{version: http.StatusNotFound}},
		"forbidden":                {resource: "things", status: map[string]int{list: http.StatusForbidden}},
		"roles are not in force":   {resource: "things", status: map[string]int{nodes: http.StatusForbidden, list: http.StatusForbidden}, retry: true},
		"the server is overloaded": {resource: "things", status: map[string]int{version: http.StatusServiceUnavailable}, retry: true},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if status, fails := c.status[r.URL.Path]; fails {
					w.WriteHeader(status)
					return
				}
				w.Header().Set("Content-Type", "application/json")
				_, _ = w.Write([]byte(`{"kind": "APIResourceList", "apiVersion": "v1", "resources": [{"name": "things"}]}`))
			}))
			defer server.Close()
			client := kubernetes.NewForConfigOrDie(&rest.Config{Host: server.URL})
			found, err := tryList(t.Context(), client, schema.GroupVersionResource{Group: "g", Version: "v1", Resource: c.resource})
			if found != c.found || (err != nil) != c.retry {
				t.Errorf("got %t, %v; want %t, and an error: %t", found, err, c.found, c.retry)
			}
		})
	}
}
