package simulate

import "testing"

// kube-scheduler tries the small pods first, and spreads them over both new nodes.
func TestNominationsKeepTheRoomOfALargePod(t *testing.T) {
	for fields, want := range map[string]int{"": 2, "nominations: false": 3} {
		result, err := Run(t.Context(), parse(t, `
until: 5m
offerings: [{name: cpu, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a, stock: 9}]}]
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, `+fields+`}]
events:
- {cluster: c, create: {name: a-small, replicas: 4, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {cluster: c, create: {name: b-large, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "8"}}}]}}}}
`))
		if err != nil {
			t.Fatal(err)
		}
		if result.Launches != want || result.Pending > 0 {
			t.Errorf("with %q: %d launches and %d pending pods, want %d and none", fields, result.Launches, result.Pending, want)
		}
	}
}
