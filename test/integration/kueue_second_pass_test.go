package integration

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// Kueue 0.19.2 has a fault. If a Workload changes while the second pass admits it, Kueue queues that copy, which is not admitted yet, and
// retries it for as long as it does not fit. The queue has one entry for each Workload, so Kueue then replaces none of its lost nodes.
// A second pass can also write its old copy over an eviction. The Job then loses all pods without a new admission.

// retriesOldCopy reports whether an event shows that fault: after the admission, a second pass has failed for a copy from before it.
// admitted is the first version of the Workload that was admitted. Events are in the same etcd, so their versions are in one order with its.
func retriesOldCopy(event corev1.Event, admitted *kueue.Workload) bool {
	if !isFailedPass(event, admitted) {
		return false
	}
	return isOlder(event.InvolvedObject.ResourceVersion, admitted.ResourceVersion) && isOlder(admitted.ResourceVersion, event.ResourceVersion)
}

func isFailedPass(event corev1.Event, wl *kueue.Workload) bool {
	return event.Reason == "SecondPassFailed" && event.InvolvedObject.UID == wl.UID
}

func isOlder(version, than string) bool {
	order, err := resourceversion.CompareResourceVersion(version, than)
	return err == nil && order < 0
}

// despiteOldCopies repeats a case as a new tenant if that fault has ended it. One attempt has to pass, and any other failure fails the test.
func despiteOldCopies(play func(*tenant)) func(*tenant) {
	const attempts = 8
	return func(n *tenant) {
		for i := range attempts {
			var blocked bool
			n.t.Run(fmt.Sprint("attempt-", i), func(t *testing.T) {
				defer func() { blocked = t.Skipped() }()
				play(n.cluster.newTenant(t, fmt.Sprint(n.ns, "-", i)))
			})
			if !blocked {
				return
			}
		}
		n.t.Errorf("Kueue has retried an old copy in all %d attempts: find out what changes the Workload during its admission", attempts)
	}
}

// awaitReplacement is await for a job that has lost a node, within despiteOldCopies.
func (n *tenant) awaitReplacement(job string, wanted func(tenantState) bool) {
	n.t.Helper()
	s := n.await("all pods of "+job+" run again", func(s tenantState) bool {
		return wanted(s) || n.blockedByOldCopy(s.workloads[job]) || n.hasLostItsEviction(s.workloads[job])
	})
	if !wanted(s) {
		n.t.Skipf("the case is repeated, as Kueue has used an old copy of the workload of %s:%s", job, s)
	}
}

func (n *tenant) blockedByOldCopy(wl *kueue.Workload) bool {
	n.t.Helper()
	if !is(wl, kueue.WorkloadAdmitted) || len(wl.Status.UnhealthyNodes) == 0 {
		return false
	}
	events := n.listEvents()
	admitted := n.cluster.lastAdmissionOf(wl)
	old := func(e corev1.Event) bool { return retriesOldCopy(e, admitted) }
	newer := func(e corev1.Event) bool {
		return isFailedPass(e, admitted) && isOlder(admitted.ResourceVersion, e.InvolvedObject.ResourceVersion)
	}
	return slices.ContainsFunc(events, old) && !slices.ContainsFunc(events, newer)
}

// hasLostItsEviction reports whether Kueue has evicted a Workload for a lost node, and its status does not count that any more.
func (n *tenant) hasLostItsEviction(wl *kueue.Workload) bool {
	n.t.Helper()
	isEviction := func(e corev1.Event) bool {
		return e.Reason == "EvictedDueToNodeFailures" && e.InvolvedObject.UID == wl.UID
	}
	if !is(wl, kueue.WorkloadAdmitted) || evictionsOf(wl) > 0 || !slices.ContainsFunc(n.listEvents(), isEviction) {
		return false
	}
	var afterEvent kueue.Workload
	if err := n.client.Get(n.t.Context(), client.ObjectKeyFromObject(wl), &afterEvent); err != nil {
		n.t.Fatal(err)
	}
	return evictionsOf(&afterEvent) == 0
}

func (n *tenant) listEvents() []corev1.Event {
	n.t.Helper()
	var events corev1.EventList
	if err := n.client.List(n.t.Context(), &events, client.InNamespace(n.ns)); err != nil {
		n.t.Fatal(err)
	}
	return events.Items
}

func TestOnlyTheRetryOfAnOldCopyIsTheKnownFaultOfKueue(t *testing.T) {
	admitted := &kueue.Workload{ObjectMeta: metav1.ObjectMeta{UID: "gang", ResourceVersion: "100"}}
	fault := corev1.Event{
		ObjectMeta: metav1.ObjectMeta{ResourceVersion: "120"}, Reason: "SecondPassFailed",
		InvolvedObject: corev1.ObjectReference{UID: "gang", ResourceVersion: "95"},
	}
	if !retriesOldCopy(fault, admitted) {
		t.Error("the fault is not recognised")
	}
	for name, change := range map[string]func(*corev1.Event){
		"a pass that failed before the admission": func(e *corev1.Event) { e.ResourceVersion = "98" },
		"a pass that finds no replacement":        func(e *corev1.Event) { e.InvolvedObject.ResourceVersion = "110" },
		"a copy of unknown age":                   func(e *corev1.Event) { e.InvolvedObject.ResourceVersion = "" },
		"another workload":                        func(e *corev1.Event) { e.InvolvedObject.UID = "later" },
		"another reason":                          func(e *corev1.Event) { e.Reason = "Pending" },
	} {
		event := fault
		change(&event)
		if retriesOldCopy(event, admitted) {
			t.Errorf("%s counts as the fault", name)
		}
	}
}
