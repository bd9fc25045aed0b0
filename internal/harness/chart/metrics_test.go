package chart

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestEachServiceMonitorUsesHTTPSAndAToken(t *testing.T) {
	objects, err := Render(t.Context(), "serviceMonitor.enabled=true")
	if err != nil {
		t.Fatal(err)
	}
	var monitors []string
	for _, u := range objects {
		if u.GetKind() != "ServiceMonitor" {
			continue
		}
		monitors = append(monitors, u.GetName())
		endpoints, _, _ := unstructured.NestedSlice(u.Object, "spec", "endpoints")
		if endpoint := endpoints[0].(map[string]any); endpoint["scheme"] != "https" || endpoint["bearerTokenFile"] == nil {
			t.Errorf("%s has the endpoint %v", u.GetName(), endpoint)
		}
	}
	if !slices.Contains(monitors, "drover-autoscaler") {
		t.Errorf("the ServiceMonitors %v lack the autoscaler's", monitors)
	}
}
