package simulate

import (
	"fmt"
	"testing"
)

func TestNoNodeOutlastsItsOffering(t *testing.T) {
	for _, test := range []struct {
		until          string
		maxUnavailable int
	}{{"48m", 1}, {"80m", 0}} {
		scenario, err := Parse(fmt.Appendf(nil, `
until: %s
offerings:
- {name: block, cost: 5, prepaid: true, endsAt: "2026-01-01T01:00:00Z", allocatable: {cpu: "4"}, domains: [{name: z, stock: 9}]}
- {name: plain, cost: 1, allocatable: {cpu: "4"}, domains: [{name: z, stock: 9}]}
clusters:
- id: a
  objects: [{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {maxUnavailable: %d, selector: {}}}]
events:
- {cluster: a, create: {name: web, kind: Deployment, replicas: 2, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}}
`, test.until, test.maxUnavailable))
		if err != nil {
			t.Fatal(err)
		}
		result, err := Run(t.Context(), scenario)
		if err != nil {
			t.Fatal(err)
		}
		if result.Nodes != 2 || result.Launches != 4 || result.Pending != 0 {
			t.Errorf("%+v: %d nodes after %d launches, and %d pending pods, want 2, 4 and 0", test, result.Nodes, result.Launches, result.Pending)
		}
	}
}
