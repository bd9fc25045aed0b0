package simulate

import "testing"

// The demand of cluster a collapses while one of its nodes is preempted, so the termination waits for the end of the hold.
func TestATerminationThatWasHeldBackIsRepeated(t *testing.T) {
	scenario, err := Parse([]byte(`
until: 3h
policy: {preemption: true}
offerings: [{name: m, cost: 1, allocatable: {cpu: "4", memory: 8Gi}, domains: [{name: z, stock: 32}]}]
nodes: [{offering: m, launch: 90s, register: 30s}]
clusters: [{id: a}, {id: b}]
events:
- cluster: a
  create: {name: low, kind: Job, replicas: 32, duration: 3630s, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}
- cluster: b
  at: 3749s
  create: {name: urgent, kind: Job, duration: 1h, template: {spec: {priority: 9, containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}
`))
	if err != nil {
		t.Fatal(err)
	}
	result, err := Run(t.Context(), scenario)
	if err != nil {
		t.Fatal(err)
	}
	if result.Nodes != 0 {
		t.Errorf("%d nodes are left after all Jobs have ended", result.Nodes)
	}
}
