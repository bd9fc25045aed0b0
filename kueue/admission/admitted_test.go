package admission

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/kueue/pkg/util/tas"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
)

// running returns a fleetOverTime without stock, in which a workload named gang has run for an hour on nodes of rack a, and its pods.
func running(t *testing.T, gang *kueue.Workload) (l *fleetOverTime, pods []*corev1.Pod) {
	t.Helper()
	l = newTimeline(t, defaultSpec, exact, 0)
	l.changeOffering(atomicInRacks("a"))
	l.ready(int(gang.Spec.PodSets[0].Count), "rack", "a")
	l.submit(gang)
	l.admit("gang")
	for i := range l.nodes {
		pods = append(pods, l.podOf("gang", fmt.Sprint("p", i+1), fmt.Sprint("n", i+1)))
		l.create(pods[i])
	}
	l.after(time.Hour)
	return l, pods
}

func (d *memoryPass) changeStatus(name string, change func(*kueue.WorkloadStatus)) {
	d.t.Helper()
	wl := d.workload(name)
	change(&wl.Status)
	if err := d.client.Status().Update(d.t.Context(), wl); err != nil {
		d.t.Fatal(err)
	}
}

// spareRequests checks the number of spare requests, and returns their profiles.
func (d *memoryPass) spareRequests(want int) (profiles []podneeds.Profile) {
	d.t.Helper()
	for _, cr := range d.requests() {
		if cr.Labels[booking.LabelCheck] != booking.SpareCheck {
			continue
		}
		profiles = append(profiles, podneeds.ProfileOfRequest(&cr.Spec))
		if cr.Spec.Group != nil || metav1.GetControllerOf(&cr) != nil {
			d.t.Errorf("spare request %s has a group or a controller", cr.Name)
		}
	}
	if len(profiles) != want {
		d.t.Fatalf("%d spare requests, want %d", len(profiles), want)
	}
	return profiles
}

func TestARunningJobGetsTheNextMachine(t *testing.T) {
	for name, c := range map[string]struct {
		lose func(*fleetOverTime, *corev1.Pod)
		// kept is how long a machine is kept that the job does not use.
		kept time.Duration
	}{
		"its node is gone": {func(l *fleetOverTime, _ *corev1.Pod) { l.remove(h100("n1")) }, fleetv1alpha1.DefaultCheckPromiseTimeout},
		"its node is drained": {func(l *fleetOverTime, _ *corev1.Pod) {
			n := h100("n1")
			l.update(n, func() {
				n.Spec.Taints = []corev1.Taint{{Key: fleetv1alpha1.TaintReclaiming, Effect: corev1.TaintEffectNoSchedule}}
			})
		}, fleetv1alpha1.DefaultCheckPromiseTimeout},
		"its pod is not created again yet": {func(l *fleetOverTime, pod *corev1.Pod) {
			l.remove(h100("n1"))
			l.remove(pod)
		}, recreation},
		"its pod has been pending for hours": {func(l *fleetOverTime, pod *corev1.Pod) {
			l.remove(h100("n1"))
			l.update(pod, func() { pod.Spec.NodeName = "" })
			l.pass()
			l.after(5 * time.Hour)
		}, fleetv1alpha1.DefaultCheckPromiseTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			l, pods := running(t, reservedFor("gang", 2, 0))
			l.restart()
			c.lose(l, pods[0])
			l.submit(prioritized(reservedFor("later", 1, 0)))
			l.count(1)
			l.pass()
			l.after(c.kept - time.Second)
			l.expect("later", kueue.CheckStatePending, "other workloads have reserved 1 machine")
			l.remove(l.workload("later"))
			l.after(time.Second)
			l.submit(reservedFor("last", 1, 0))
			l.is("last", assess.ReasonCapacityPromised, 0, keepsQuota)
		})
	}
}

func TestTheSuccessorOfAReleasedPodGetsTheNextMachine(t *testing.T) {
	l, pods := running(t, reservedFor("gang", 2, 0))
	l.restart()
	n := h100("n1")
	l.update(n, func() {
		n.Spec.Taints = []corev1.Taint{{Key: fleetv1alpha1.TaintReclaiming, Effect: corev1.TaintEffectNoSchedule}}
	})
	l.update(pods[0], func() { metav1.SetMetaDataAnnotation(&pods[0].ObjectMeta, fleetv1alpha1.AnnotationReleased, "web") })
	l.count(1)
	l.submit(reservedFor("successor", 1, 0))
	l.is("successor", assess.ReasonCapacityPromised, 0, keepsQuota)
}

func TestNothingIsKeptForAPodThatHasSucceeded(t *testing.T) {
	l, pods := running(t, reservedFor("gang", 2, 0))
	pods[0].Status.Phase = corev1.PodSucceeded
	if err := l.client.Status().Update(t.Context(), pods[0]); err != nil {
		t.Fatal(err)
	}
	l.submit(reservedFor("later", 1, 0))
	l.is("later", assess.ReasonNodesReady, 0, keepsQuota)
}

func TestAnUnhealthyNodeIsReplacedInItsDomain(t *testing.T) {
	l, pods := running(t, inOneRack("gang", 2))
	l.changeStatus("gang", func(s *kueue.WorkloadStatus) {
		s.Admission.PodSetAssignments[0].TopologyAssignment = tas.V1Beta2From(&tas.TopologyAssignment{
			Levels:  []string{corev1.LabelHostname},
			Domains: []tas.TopologyDomainAssignment{{Values: []string{"n1"}, Count: 1}, {Values: []string{"n2"}, Count: 1}},
		})
	})
	node := h100("n1")
	l.update(node, func() { node.Spec.Unschedulable = true })
	l.pass()
	l.spareRequests(0)
	l.remove(pods[0])
	l.pass()
	l.spareRequests(1)
	l.remove(node)
	l.changeStatus("gang", func(s *kueue.WorkloadStatus) { s.UnhealthyNodes = []kueue.UnhealthyNode{{Name: "n1"}} })
	l.create(l.podOf("gang", "gated", ""))
	l.ready(1, "rack", "b")
	l.submit(reservedFor("elsewhere", 1, 0))
	l.is("elsewhere", assess.ReasonNodesReady, 0, keepsQuota)
	p := l.spareRequests(1)[0]
	if !p.MatchesLabels(map[string]string{"type": "h100", "rack": "a"}) || p.MatchesLabels(map[string]string{"type": "h100", "rack": "b"}) {
		t.Errorf("the request is for %v, want rack a", p.Requirements)
	}
	l.remove(l.podOf("gang", "gated", ""))
	l.ready(1, "rack", "a")
	l.changeStatus("gang", func(s *kueue.WorkloadStatus) { s.UnhealthyNodes = nil })
	l.submit(reservedFor("later", 1, 0))
	l.is("later", assess.ReasonCapacityShort, 0, keepsQuota)
	l.spareRequests(1)
	l.create(l.podOf("gang", "again", ""))
	l.pass()
	l.spareRequests(0)
}

func TestAGangThatWasEvictedForALostNodeIsAdmittedFirst(t *testing.T) {
	l, pods := running(t, podGroup("gang", 2))
	l.submit(prioritized(reservedFor("later", 1, 0)))
	step := func(conditions map[string]metav1.ConditionStatus) {
		t.Helper()
		l.changeStatus("gang", func(s *kueue.WorkloadStatus) {
			s.AdmissionChecks[0] = kueue.AdmissionCheckState{Name: "check", State: kueue.CheckStatePending}
			for kind, status := range conditions {
				apimeta.SetStatusCondition(&s.Conditions, metav1.Condition{
					Type: kind, Status: status, Reason: kueue.WorkloadEvictedDueToNodeFailures, LastTransitionTime: metav1.NewTime(l.clock.Now()),
				})
			}
		})
		l.after(time.Second)
		l.is("later", assess.ReasonCapacityShort, 0, keepsQuota)
	}
	l.remove(h100("n1"))
	l.remove(pods[0])
	l.remove(pods[1])
	step(map[string]metav1.ConditionStatus{kueue.WorkloadEvicted: "True"})
	l.spareRequests(2)
	step(map[string]metav1.ConditionStatus{kueue.WorkloadQuotaReserved: "False", kueue.WorkloadAdmitted: "False", kueue.WorkloadRequeued: "True"})
	step(map[string]metav1.ConditionStatus{kueue.WorkloadQuotaReserved: "True", kueue.WorkloadEvicted: "False"})
	l.count(1)
	step(nil)
	l.is("gang", assess.ReasonProvisioning, 2, keepsQuota)
}

func TestAGangKeepsTheNodesThatItCollectsOnASoldOutCloud(t *testing.T) {
	l := newTimeline(t, defaultSpec, unknown, 0, podGroup("gang", 4))
	pods := l.busy(4, "8", corev1.RestartPolicyNever)
	l.remove(pods[0])
	l.remove(pods[1])
	l.after(collectAfter)
	l.is("gang", reasonCollecting, 2, keepsQuota)
	l.spareRequests(2)
	l.count(1000)
	l.pass()
	l.is("gang", assess.ReasonProvisioning, 4, keepsQuota)
	l.spareRequests(0)
}

func TestARequestGivesUpAPreferredDomainThatTheAutoscalerDeclines(t *testing.T) {
	wl := changed(reservedFor("w", 2, 0), ofClass)
	wl.Spec.PodSets[0].TopologyRequest = &kueue.PodSetTopologyRequest{Preferred: new("rack")}
	l := newTimeline(t, defaultSpec, exact, 2, wl)
	pr := l.requestsOf("w")[0].Request
	pr.Spec.PodSets = []autoscalingv1.PodSet{{Count: 2, PodTemplateRef: autoscalingv1.Reference{Name: "ppt-" + pr.Name + "-main"}}}
	b := booking.ForWorkload(l.inCluster(), pr, nil, wl, nil)
	b.SetTemplates([]*corev1.Pod{{Spec: *podSpec(wl)}})
	b.PreferTogether()
	if err := b.Write(t.Context(), l.client); err != nil || b.PodSets[0].Profile.Group.TopologyKey != "rack" {
		t.Fatalf("the requests have the group %v: %v", b.PodSets[0].Profile.Group, err)
	}
	l.acknowledge()
	for _, want := range []bool{true, false} {
		if got := l.ask("w")["w"]; got.Together != want || got.Withheld != "" {
			t.Errorf("the verdict is %+v, want together: %t", got, want)
		}
		l.after(settle)
	}
}

func TestAPodThatHasLeftCapacityUnusedGetsNoMore(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 1, reservedFor("stuck", 1, 0))
	l.pass()
	l.admit("stuck")
	l.create(l.podOf("stuck", "p", ""))
	l.pass()
	l.count(0)
	l.after(time.Hour)
	l.submit(reservedFor("w", 1, 0))
	l.count(1)
	l.pass()
	l.is("w", assess.ReasonCapacityPromised, 0, keepsQuota)
}

func TestAJobWithManyCompletionsKeepsItsMachine(t *testing.T) {
	job := reservedFor("gang", 2, 0)
	job.OwnerReferences = []metav1.OwnerReference{{Kind: "Job"}}
	l, pods := running(t, job)
	earlier := l.podOf("gang", "earlier", "n2")
	earlier.Status.Phase = corev1.PodSucceeded
	l.create(earlier)
	l.remove(pods[0])
	l.submit(reservedFor("later", 1, 0))
	l.is("later", assess.ReasonCapacityShort, 0, keepsQuota)
	if held, err := l.reservedByCheck(t.Context(), l.inCluster()); len(held) != 1 || err != nil {
		t.Errorf("the check holds %v (%v), want the lost pod", held, err)
	}
}

// The machine of a lost node returns to the stock, and is launched again at once. Passes may see the launch before the higher count.
func TestTheReplacementOfALostNodeKeepsItsStockWhileTheCountLags(t *testing.T) {
	for _, order := range orders("count", "count", "upcoming") {
		for _, seen := range []bool{true, false} {
			t.Run(fmt.Sprint(order, ", a pass sees the loss: ", seen), func(t *testing.T) {
				l, pods := running(t, reservedFor("gang", 2, 0))
				l.submit(reservedFor("later", 1, 0))
				l.remove(h100("n1"))
				l.remove(pods[0])
				if seen {
					l.pass()
				}
				var count int32
				events := map[string]func(){
					"count":    func() { count = 1 - count; l.count(count) },
					"upcoming": func() { l.launch("gang", 1, fleetv1alpha1.UpcomingNodeProvisioning, "rack", "a") },
				}
				for _, name := range order {
					events[name]()
					l.pass()
					l.is("later", assess.ReasonCapacityShort, 0, keepsQuota)
				}
				l.count(1)
				l.after(settle)
				l.is("later", assess.ReasonCapacityPromised, 0, keepsQuota)
			})
		}
	}
}

func TestTheLaunchOfReservedNodesDelaysNoWorkload(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 3, reservedFor("first", 2, 0))
	l.pass()
	l.admit("first")
	l.pass()
	l.launch("first", 2, fleetv1alpha1.UpcomingNodeProvisioning)
	l.count(1)
	l.submit(reservedFor("later", 1, 0))
	l.is("later", assess.ReasonCapacityPromised, 0, keepsQuota)
}

// replacing returns a fleetOverTime in which a running gang has lost a node, and no pass has seen its replacement yet.
func replacing(t *testing.T) *fleetOverTime {
	t.Helper()
	l, pods := running(t, reservedFor("gang", 2, 0))
	l.remove(h100("n1"))
	l.remove(pods[0])
	l.launch("gang", 1, fleetv1alpha1.UpcomingNodeProvisioning, "rack", "a")
	return l
}

func TestAReplacementKeepsItsStockFromAWorkloadThatArrivesAfterIt(t *testing.T) {
	l := replacing(t)
	l.pass()
	l.after(settle - time.Second)
	l.count(1)
	l.submit(reservedFor("later", 1, 0))
	l.expect("later", kueue.CheckStatePending, doubtedText)
	l.after(time.Second)
	l.is("later", assess.ReasonCapacityPromised, 0, keepsQuota)
}

func TestAReplacementKeepsItsStockBesideAReservation(t *testing.T) {
	l, pods := running(t, reservedFor("gang", 2, 0))
	l.count(1)
	l.submit(reservedFor("promised", 1, 0))
	l.admit("promised")
	l.submit(reservedFor("later", 1, 0))
	l.remove(h100("n1"))
	l.remove(pods[0])
	l.launch("gang", 1, fleetv1alpha1.UpcomingNodeProvisioning, "rack", "a")
	l.count(2)
	l.pass()
	l.expect("later", kueue.CheckStatePending, doubtedText)
}

func TestOtherLaunchesDoNotKeepTheStockOfAReplacementUnconfirmed(t *testing.T) {
	l := replacing(t)
	l.count(1)
	l.submit(reservedFor("later", 1, 0))
	l.after(settle - time.Second)
	l.launch("service", 1, fleetv1alpha1.UpcomingNodeProvisioning, "rack", "a")
	l.pass()
	l.after(time.Second)
	l.is("later", assess.ReasonCapacityPromised, 0, keepsQuota)
}

func TestAReplacementMakesOnlyOneNodeUnconfirmed(t *testing.T) {
	l, pods := running(t, reservedFor("gang", 2, 0))
	l.remove(h100("n1"))
	l.remove(pods[0])
	l.count(1)
	l.submit(reservedFor("later", 1, 0))
	l.launch("gang", 1, fleetv1alpha1.UpcomingNodeProvisioning, "rack", "a")
	l.count(2)
	l.pass()
	l.is("later", assess.ReasonCapacityPromised, 0, keepsQuota)
}
