package simulate

import "testing"

// The other pod has the same requests. If the held pod were unschedulable, it would count as demand with that pod, and get node after node.
func TestAPodWithoutItsResourceClaimGetsNoNodes(t *testing.T) {
	const containers = `containers: [{name: c, resources: {requests: {cpu: "1"}}}]`
	for _, tc := range []struct{ ref, reason string }{
		{ref: "resourceClaimTemplateName: nope", reason: `the ResourceClaimTemplate "nope" does not exist`},
		{ref: "resourceClaimName: nope", reason: "the pod needs devices from ResourceClaim nope, which does not exist"},
	} {
		for _, scheduler := range []string{"stock", schedulerDrover} {
			t.Run(tc.ref+" "+scheduler, func(t *testing.T) {
				r := runGPUFile(t, `until: 2h
offerings: [{name: small, allocatable: {cpu: 1900m, memory: 8Gi}, cost: 0.1, domains: [{name: a, stock: 99}]}]
clusters: [{id: c, scheduler: `+scheduler+`}]
events:
- {cluster: c, create: {name: plain, replicas: 1, template: {spec: {`+containers+`}}}}
- {cluster: c, create: {name: claim, replicas: 1, template: {spec: {`+containers+`, resourceClaims: [{name: g, `+tc.ref+`}]}}}}
`)
				// While the other pod is pending, the roll-up expects that the scheduler will try the held pod, too.
				if r.Launches > 2 || r.Nodes != 1 {
					t.Errorf("%d nodes are left of %d launches, want 1 of at most 2", r.Nodes, r.Launches)
				}
				if r.Pending != 1 || r.PendingReasons[tc.reason] != 1 {
					t.Errorf("pods are pending for %v, want one for %q", r.PendingReasons, tc.reason)
				}
			})
		}
	}
}
