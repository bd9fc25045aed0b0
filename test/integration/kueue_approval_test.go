package integration

import (
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

func TestKueueWithASecondCheck(t *testing.T) {
	startSharedCluster(t).runTenants(map[string]func(*tenant){
		"approval-known":  func(n *tenant) { approvedJobGetsTheMachines(n, knownStock, n.newDefaultCheck()) },
		"approval-cloud":  func(n *tenant) { approvedJobGetsTheMachines(n, soldOutCloud, n.newDefaultCheck()) },
		"approval-class":  func(n *tenant) { approvedJobGetsTheMachines(n, knownStock, n.newClass()) },
		"approval-last":   approvalMayWaitForTheCheck,
		"check-and-class": jobWithTheCheckAndTheClassNeedsItsMachinesOnce,
	})
}

// unapprovedJob is the name of the only job that gets no approval.
const unapprovedJob = "unapproved"

// newApproval creates a check that approves workloads as soon as they have quota.
func (n *tenant) newApproval() queueOption {
	return n.newApprovalIf(func(*kueue.Workload) bool { return true })
}

func (n *tenant) newApprovalIf(due func(*kueue.Workload) bool) queueOption {
	n.t.Helper()
	name := n.ns + "-approval"
	option := n.newAdmissionCheck(name, kueue.AdmissionCheckSpec{ControllerName: "example.com/approval"})
	n.kubectl("patch", "admissioncheck", name, "--subresource=status", "--type=merge", "-p",
		`{"status":{"conditions":[{"type":"Active","status":"True","reason":"Active","message":"","lastTransitionTime":"2026-01-01T00:00:00Z"}]}}`)
	approve := func(_, object any) {
		wl := object.(*kueue.Workload).DeepCopy()
		i := slices.IndexFunc(wl.Status.AdmissionChecks, func(s kueue.AdmissionCheckState) bool {
			return string(s.Name) == name && s.State == kueue.CheckStatePending
		})
		if i < 0 || !is(wl, kueue.WorkloadQuotaReserved) || is(wl, kueue.WorkloadEvicted) || wl.OwnerReferences[0].Name == unapprovedJob || !due(wl) {
			return
		}
		wl.Status.AdmissionChecks[i].State = kueue.CheckStateReady
		err := n.client.Status().Update(n.t.Context(), wl)
		if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) && n.t.Context().Err() == nil { // a conflict causes another call
			n.t.Errorf("approving %s: %v", wl.Name, err)
		}
	}
	options := cache.Options{Scheme: n.client.Scheme(), DefaultNamespaces: map[string]cache.Config{n.ns: {}}}
	follow(n.t, options, toolscache.ResourceEventHandlerFuncs{UpdateFunc: approve}, &kueue.Workload{})
	return option
}

func approvedJobGetsTheMachines(n *tenant, kind stockKind, check queueOption) {
	n.offerNodes(kind, 2)
	n.addQueue("queue", check, n.newApproval())
	n.addJob(unapprovedJob, 2)
	n.awaitWaiting(unapprovedJob)
	n.addJob("approved", 2)
	n.awaitAdmissions("approved")
}

func approvalMayWaitForTheCheck(n *tenant) {
	n.offerNodes(knownStock, 2)
	n.addQueue("queue", n.newDefaultCheck(), n.newApprovalIf(func(wl *kueue.Workload) bool { return is(wl, fleetv1alpha1.ConditionCapacityChosen) }))
	n.addJob("train", 2)
	n.awaitRunning("train")
}

func jobWithTheCheckAndTheClassNeedsItsMachinesOnce(n *tenant) {
	n.offerNodes(knownStock, 2)
	n.addQueue("queue", n.newDefaultCheck(), n.newClass())
	n.addJob("first", 2)
	n.awaitRunning("first")
	n.addJob("second", 2)
	n.awaitWaiting("second")
	n.endJob("first")
	n.awaitAdmissions("first", "second")
}
