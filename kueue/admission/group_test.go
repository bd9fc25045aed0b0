package admission

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// groupOfPods returns a workload of three plain pods, which it creates.
func (l *fleetOverTime) groupOfPods(name string) (*kueue.Workload, []*corev1.Pod) {
	wl := reservedFor(name, 3, 0)
	var pods []*corev1.Pod
	for i := range 3 {
		pod := builders.Pod(name, fmt.Sprint("p", i)).Requests("nvidia.com/gpu", "8").Label("app", name).Obj()
		pod.UID = types.UID(pod.Name)
		l.create(pod)
		pods = append(pods, pod)
		wl.OwnerReferences = append(wl.OwnerReferences, metav1.OwnerReference{Kind: "Pod", Name: pod.Name, UID: pod.UID})
	}
	return wl, pods
}

func lacksPods(s *kueue.WorkloadStatus) {
	s.Conditions = append(s.Conditions, metav1.Condition{Type: kueue.WorkloadWaitingForReplacementPods, Status: metav1.ConditionTrue})
}

func TestAGroupAsksForNodesOnlyForThePodsThatItHas(t *testing.T) {
	l := newTimeline(t, defaultSpec, unknown, 1e6)
	wl, pods := l.groupOfPods("w")
	l.submit(wl)
	l.remove(pods[0])
	l.after(time.Minute)
	l.is("w", assess.ReasonProvisioning, 3, keepsQuota) // the cache may lack a pod, so Kueue has to confirm the loss

	l.changeStatus("w", lacksPods)
	l.pass()
	l.is("w", assess.ReasonProvisioning, 2, keepsQuota)

	l.remove(pods[1])
	l.remove(pods[2])
	l.pass()
	l.is("w", "PodsMissing", 0, keepsQuota)

	pods[0].ResourceVersion = ""
	l.create(pods[0])
	l.pass()
	l.is("w", "PodsMissing", 0, keepsQuota)
	l.after(settle)
	l.is("w", assess.ReasonProvisioning, 1, keepsQuota)
}

func TestAGroupWhosePodsWereDeletedLeavesTheStockToOthers(t *testing.T) {
	for name, stock := range map[string]int32{"while it waits": 0, "after it has passed": 3} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, stock)
			wl, pods := l.groupOfPods("cancelled")
			l.submit(wl)
			for _, pod := range pods {
				l.remove(pod)
			}
			l.changeStatus("cancelled", lacksPods)
			l.count(3)
			l.submit(reservedFor("real", 3, 0))
			l.expect("real", kueue.CheckStateReady, "3 × gpu-h100")
		})
	}
}

func TestTheClassAsksForNodesOnlyForThePodsThatAGroupHas(t *testing.T) {
	for remaining := range 3 {
		r, _, wl := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 3})
		r.pass(t)
		r.change(t, wl, func() {
			ownedByPods(wl)
			lacksPods(&wl.Status)
		})
		for i := range remaining {
			r.add(t, builders.Pod("ns", fmt.Sprint("p", i)).Obj())
		}
		r.Clock.(*clocktesting.FakePassiveClock).SetTime(now.Add(2 * time.Minute))
		r.pass(t)
		if requests := len(r.acknowledge(t)); requests != remaining {
			t.Errorf("a group with %d of its 3 pods has %d requests", remaining, requests)
		}
	}
}

func TestAGroupThatHasLostAPodKeepsItsQuota(t *testing.T) {
	for remaining := range 3 {
		l := newTimeline(t, defaultSpec, exact, 0)
		wl, pods := l.groupOfPods("w")
		l.submit(wl)
		for _, pod := range pods[remaining:] {
			l.remove(pod)
		}
		l.changeStatus("w", lacksPods)
		l.after(time.Hour)
		if backsOff := !workloads.QueuedAgainAt(l.workload("w")).IsZero(); backsOff != (remaining == 0) {
			t.Fatalf("a group with %d of its 3 pods backs off: %t; %s", remaining, backsOff, l.chosen("w").Message)
		}
		if remaining > 0 {
			l.expect("w", kueue.CheckStatePending, "its group has lost pods, so it keeps its quota")
			l.count(2)
			l.pass()
			l.expect("w", kueue.CheckStateReady, "")
		}
	}
}

// ownedByPods makes a workload that of a group of the pods p0, p1 and p2.
func ownedByPods(wl *kueue.Workload) {
	for i := range 3 {
		wl.OwnerReferences = append(wl.OwnerReferences, metav1.OwnerReference{Kind: "Pod", UID: types.UID(fmt.Sprint("p", i))})
	}
}

func TestAGroupThatHasLostAPodDoesNotMove(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 4, 4)
	pod := builders.Pod("w", "p0").Obj()
	pod.UID = "p0"
	r.create(pod)
	r.submit("w", 3, ownedByPods, func(wl *kueue.Workload) { lacksPods(&wl.Status) })
	r.settle("w")
	r.is("w", "waits in a", 0)
	r.considered("w", "flavor a: needs 1", "flavor b: …has lost pods", "flavor c: …has lost pods")
}

func TestTheRequestOfAGroupThatHasLostAPodDoesNotFail(t *testing.T) {
	r, pr, wl := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 3})
	r.change(t, wl, func() {
		ownedByPods(wl)
		lacksPods(&wl.Status)
	})
	r.add(t, builders.Pod("ns", "p0").Obj())
	for _, minutes := range []time.Duration{2, 20, 40} {
		r.Clock.(*clocktesting.FakePassiveClock).SetTime(now.Add(minutes * time.Minute))
		r.expectProvisioned(t, pr, metav1.ConditionFalse)
	}
	r.acknowledge(t)
	r.addNodes(t, "r", 0, 1)
	r.expectProvisioned(t, pr, metav1.ConditionTrue)
}
