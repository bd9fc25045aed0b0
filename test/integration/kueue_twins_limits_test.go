package integration

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
)

// This file has the twins whose nodes are bounded by limits: one of the policy for an offering, and a CapacityQuota that both offerings share.

// quotaScope says which nodes the CapacityQuota counts.
type quotaScope string

const (
	allZones quotaScope = "limits"
	oneZone  quotaScope = "zone-limits"
)

// limitedPlan depends only on the seed and the scope.
type limitedPlan struct {
	twinPlan
	name  string
	scope quotaScope
	// ofSpot is the limit of the policy, and shared the CapacityQuota. Both are in nodes.
	ofSpot, shared int32
	// inOtherZone is the stock in demandZone, and nodes is how many a side can have in all.
	inOtherZone, nodes int32
	// weight is that of the queue with the name "queue".
	weight int64
	burst  []twinJob
}

func newLimitedPlan(seed uint64, scope quotaScope) limitedPlan {
	r := rand.New(rand.NewPCG(seed, uint64(len(scope))))
	p := limitedPlan{
		name: fmt.Sprint(scope, "-", seed), scope: scope,
		ofSpot: 1 + r.Int32N(2), shared: 3 + r.Int32N(2), inOtherZone: 1 + r.Int32N(2), weight: 1 + r.Int64N(3),
		twinPlan: twinPlan{
			quota: ampleNodes, preempts: true, collects: oneOf(r, false, true), cohort: true, lends: true, startsAdmitted: true,
			// In each seed, the quota follows the stock for one scope.
			follows: (seed&1 == 0) == (scope == allZones),
		},
	}
	p.nodes = p.shared
	if scope == oneZone {
		p.shared--
		p.nodes = p.shared + p.inOtherZone
	}
	p.burst = newJobsOfAllKinds(r, p.nodes)
	return p
}

func (p limitedPlan) policyLimits() []configv1alpha1.Limit {
	return []configv1alpha1.Limit{{Offering: p.name + "-plain-spot", Machines: p.ofSpot}, {Offering: p.name + "-checked-spot", Machines: p.ofSpot}}
}

func playLimitedTwins(t *testing.T, cluster *sharedCluster, p limitedPlan) {
	t.Logf("%d nodes: %d of spot, a CapacityQuota of %d, a stock of %d in zone %s", p.nodes, p.ofSpot, p.shared, p.inOtherZone, demandZone)
	w := newTwins(t, cluster, p.name, p.twinPlan, noQueueOptions)
	for _, side := range w.sides() {
		side.addCapacityQuota(p.scope, p.shared)
		side.offer(gpuOffering("spot", 10, stocks{spotZone: 6}), gpuOffering("demand", 30, stocks{spotZone: 6, demandZone: p.inOtherZone}))
		side.changeQueue("queue", func(cq *kueue.ClusterQueueSpec) {
			cq.FairSharing = &kueue.FairSharing{Weight: resource.NewQuantity(p.weight, resource.DecimalSI)}
		})
	}
	w.awaitLimits(p)
	if p.follows {
		w.plain.changeQueue("lender", func(cq *kueue.ClusterQueueSpec) { quotaOfNodes(p.nodes)(cq, nil) })
		w.checked.awaitLowered("lender", int64(p.nodes))
		w.playFairSharing(p)
	} else {
		w.playTooLarge(p)
	}
	w.playAllKinds(p.burst)
}

// addCapacityQuota limits the tenant's GPUs to those of so many nodes.
func (n *tenant) addCapacityQuota(scope quotaScope, nodes int32) {
	selector := map[string]string{tenantLabel: n.ns}
	if scope == oneZone {
		selector[corev1.LabelTopologyZone] = spotZone
	}
	quota := &autoscalingv1beta1.CapacityQuota{ObjectMeta: metav1.ObjectMeta{Name: n.ns}, Spec: autoscalingv1beta1.CapacityQuotaSpec{
		Selector: &metav1.LabelSelector{MatchLabels: selector},
		Limits: autoscalingv1beta1.CapacityQuotaAmounts{
			Resources: corev1.ResourceList{"nvidia.com/gpu": *resource.NewQuantity(int64(nodes)*gpusPerNode, resource.DecimalSI)},
		},
	}}
	if err := env.client.Create(n.t.Context(), quota); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := env.client.Delete(ctx, quota); err != nil {
			n.t.Error(err)
		}
	})
}

// awaitLimits waits until the autoscaler knows both limits of each side.
func (w *twins) awaitLimits(p limitedPlan) {
	for _, side := range w.sides() {
		eventually(w.t, "the offering spot has two limits", func(context.Context) (bool, string) {
			var hints fleetv1alpha1.AvailableCapacityList
			side.read(&hints)
			return slices.ContainsFunc(hints.Items, func(h fleetv1alpha1.AvailableCapacity) bool {
				return h.Name == side.ns+"-spot" && len(h.Spec.Limits) == 2 && h.Spec.AvailableCount == p.ofSpot
			}), ""
		})
	}
}

// playTooLarge shows that the limits decide. Without the check, a job with one pod too many starts in part. With it, the job waits.
func (w *twins) playTooLarge(p limitedPlan) {
	j := twinJob{name: "beyond-the-limits", pods: p.nodes + 1, gpus: gpusPerNode}
	w.submit(j)
	w.plain.await("all but one pod run", func(s tenantState) bool { return len(s.running(j.name)) == int(p.nodes) })
	says := fmt.Sprintf("for only %d pods (limit: ", p.nodes)
	s := w.checked.await("the job's message has: "+says, func(s tenantState) bool {
		return len(s.admissions) > 0 || strings.Contains(summary(s.workloads), says)
	})
	if len(s.admissions)+len(s.nodes) > 0 {
		w.t.Fatalf("%s should wait without nodes:%s", j.name, s)
	}
	w.endJobs(j.name)
}

// playFairSharing lets one queue borrow all machines. On both sides, a job of the other one then costs it exactly one job.
func (w *twins) playFairSharing(p limitedPlan) {
	jobs := []string{"fair"}
	for i := range p.nodes {
		jobs = append(jobs, fmt.Sprint("low-", i))
		w.submit(twinJob{name: jobs[i+1], pods: 1, gpus: gpusPerNode, inOtherQueue: true})
	}
	for _, side := range w.sides() {
		for _, job := range jobs[1:] {
			side.awaitRunning(job)
		}
		side.addJob("fair", 1, urgentWorkload)
	}
	for _, side := range w.sides() {
		s := side.awaitRunning("fair")
		side.expectPreemptions(s, "low-", 1)
		if !slices.ContainsFunc(jobs, func(job string) bool { return preemptedForFairness(s.workloads[job]) }) {
			w.t.Fatalf("no job was preempted by Fair Sharing:%s", s)
		}
	}
	w.endJobs(jobs...)
}

func preemptedForFairness(wl *kueue.Workload) bool {
	preempted := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadPreempted)
	return preempted != nil && preempted.Reason == kueue.InCohortFairSharingReason
}
