package simulate

import (
	"strings"
	"testing"
)

func TestTheReasonOfADaemonSetThatFitsNoOfferingPromisesNoReplacement(t *testing.T) {
	scenario, err := Parse([]byte(`
until: 10m
offerings: [{name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 10}]}]
clusters: [{id: east, scheduler: stock}]
events:
- {at: 0s, cluster: east, create: {name: web, replicas: 1, template: {spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 5m, cluster: east, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}},
    template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: "20"}}}]}}}}}
`))
	if err != nil {
		t.Fatal(err)
	}
	result, err := Run(t.Context(), scenario)
	if err != nil {
		t.Fatal(err)
	}
	if len(result.PendingReasons) != 1 {
		t.Fatalf("reasons are %v, want one", result.PendingReasons)
	}
	for reason := range result.PendingReasons {
		if !strings.Contains(reason, "it is not replaced") || !strings.Contains(reason, "offering") {
			t.Errorf("the reason is %q", reason)
		}
	}
}
