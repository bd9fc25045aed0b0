package integration

import (
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// This file has cases of TestKueueIsNeverWorseOff in which Kueue's preemption frees quota, and not the nodes that a workload needs.

// Kueue evicts the two newest jobs of the borrower, one in each rack. Drover reads them from the text of Kueue's message.
func gangReclaimsOneRack(n *tenant) {
	n.offerRacks(stocks{"a/r1": 2, "a/r2": 2})
	shared := []queueOption{n.inCohort, quotaOfNodes(2), reclaiming(kueue.PreemptionPolicyAny)}
	var checks *kueue.AdmissionChecksStrategy
	n.changeQueue("queue", func(cq *kueue.ClusterQueueSpec) {
		checks = cq.AdmissionChecksStrategy
		for _, option := range shared {
			option(cq, nil)
		}
	})
	n.addQueue("other", append(shared, func(cq *kueue.ClusterQueueSpec, _ *kueue.ResourceFlavorSpec) { cq.AdmissionChecksStrategy = checks })...)
	for i := range 4 {
		name := fmt.Sprint("borrower-", i)
		n.addJob(name, 1, inQueue("other"), func(j *batchv1.Job) {
			j.Spec.Template.Spec.NodeSelector = map[string]string{fleetv1alpha1.LabelRack: fmt.Sprint("r", 1+i%2)}
		})
		n.awaitRunning(name)
	}
	n.addJob("gang", 2, requiresRack)
	s := n.awaitRunning("gang")
	var evictions int32
	for i := range 4 {
		evictions += evictionsOf(s.workloads[fmt.Sprint("borrower-", i)])
	}
	if evictions > 3 {
		n.t.Errorf("%d evictions, want Kueue's two and at most one more:%s", evictions, s)
	}
}

// The quota has room for the urgent job, so Kueue preempts nothing.
func urgentJobGetsOneOfTwoHalfEmptyNodes(n *tenant) {
	n.offer(gpuOffering("gpu", 30, stocks{"a": 2}))
	n.addQueue("queue", n.newDefaultCheck(), preempting, quotaOfNodes(3))
	for _, name := range []string{"first", "second"} {
		n.addJob(name, 1, podsNeed(5, "nvidia.com/gpu"))
		n.awaitRunning(name)
	}
	n.addJob("urgent", 1, urgentWorkload)
	s := n.awaitRunning("urgent")
	if evictions := evictionsOf(s.workloads["first"]) + evictionsOf(s.workloads["second"]); evictions != 1 {
		n.t.Errorf("%d evictions, want 1:%s", evictions, s)
	}
	n.endJob("urgent")
	n.awaitRunning("first")
	n.awaitRunning("second")
}
