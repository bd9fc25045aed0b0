package admission

import (
	"maps"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// annotationsOf returns what the template of an admitted job has: its own annotations, and those of the check.
func (d *memoryPass) annotationsOf(name string) map[string]string {
	d.t.Helper()
	wl := d.workload(name)
	annotations := map[string]string{}
	maps.Copy(annotations, wl.Spec.PodSets[0].Template.Annotations)
	for _, u := range wl.Status.AdmissionChecks[0].PodSetUpdates {
		for key, value := range u.Annotations {
			if old, there := annotations[key]; there && old != value {
				d.t.Errorf("the check changes the annotation %s of %s, for which Kueue ends the job", key, name)
			}
			annotations[key] = value
		}
	}
	return annotations
}

func withPodAnnotations(annotations map[string]string) func(*kueue.Workload) {
	return func(wl *kueue.Workload) { wl.Spec.PodSets[0].Template.Annotations = annotations }
}

func consuming(request string) map[string]string {
	return map[string]string{
		autoscalingv1.ProvisioningClassPodAnnotationKey: booking.ClassName, autoscalingv1.ProvisioningRequestPodAnnotationKey: request,
	}
}

func TestCopiesOfAJobGetReservationsOfTheirOwn(t *testing.T) {
	// finished lets a job with these annotations pass and end, and returns what a copy of it has.
	finished := func(l *fleetOverTime, name string, annotations map[string]string) map[string]string {
		l.submit(changed(reservedFor(name, 2, 0), withPodAnnotations(annotations)))
		copied := l.annotationsOf(name)
		l.remove(l.workload(name))
		l.after(time.Minute)
		return copied
	}
	for name, original := range map[string]func(*fleetOverTime) map[string]string{
		"a copy":                       func(l *fleetOverTime) map[string]string { return finished(l, "first", nil) },
		"a copy of a copy":             func(l *fleetOverTime) map[string]string { return finished(l, "copy", finished(l, "first", nil)) },
		"a copy of a job of the class": func(*fleetOverTime) map[string]string { return consuming("job-first-class-1") },
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 3)
			annotations := original(l)
			l.submit(changed(reservedFor("second", 2, 0), withPodAnnotations(annotations)))
			l.submit(changed(reservedFor("third", 2, 0), withPodAnnotations(annotations)))
			l.admit("second")
			l.restart()
			l.pass()
			l.expect("second", kueue.CheckStateReady, "2 × gpu-h100")
			l.expect("third", kueue.CheckStatePending, "other workloads have reserved 2 machines")

			l.ready(2)
			for _, node := range []string{"n1", "n2"} {
				pod := l.podOf("second", "on-"+node, node)
				pod.Annotations = l.annotationsOf("second")
				l.create(pod)
			}
			l.after(time.Minute)
			l.expect("third", kueue.CheckStateReady, "2 × gpu-h100") // the count of the offering has stayed, and the reservation has ended
		})
	}
}

func ownedByJob(uid types.UID) []metav1.OwnerReference {
	return []metav1.OwnerReference{{APIVersion: "batch/v1", Kind: "Job", Name: string(uid), UID: uid, Controller: new(true)}}
}

func TestThePodsOfACopyDoNotEndTheReservationOfTheOriginal(t *testing.T) {
	for name, ofCopy := range map[string]func(*corev1.Pod){
		"its own pod":       func(*corev1.Pod) {},
		"another Job":       func(pod *corev1.Pod) { pod.OwnerReferences = ownedByJob("copy") },
		"another Workload":  func(pod *corev1.Pod) { pod.Annotations[kueue.WorkloadAnnotation] = "copy" },
		"another namespace": func(pod *corev1.Pod) { pod.Namespace = "other" },
		"a later promise": func(pod *corev1.Pod) {
			pod.Annotations["fleet.lucy.sh/promise-check-copy"] = `{"workload":"copy","reserved":4000000000,"podSet":"main"}`
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 1)
			l.submit(changed(reservedFor("first", 1, 0), func(wl *kueue.Workload) { wl.OwnerReferences = ownedByJob("first") }))
			l.admit("first")
			l.ready(1)
			pod := l.podOf("first", "p", "n1")
			ofCopy(pod)
			l.create(pod)
			l.after(time.Minute)
			if reserved := l.memory.Ledger.Totals()["gpu-h100"]; (reserved == 0) != (name == "its own pod") {
				t.Errorf("%d machines are promised", reserved)
			}
		})
	}
}

func TestAJobThatConsumesTheRequestOfAUserIsLeftToTheClass(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 0)
	request := &autoscalingv1.ProvisioningRequest{ObjectMeta: metav1.ObjectMeta{Namespace: "w", Name: "by-hand"}}
	l.class = classOf(func() *recordingClass {
		return &recordingClass{booked: []booking.Booked{{Request: request}}}
	})
	l.submit(changed(reservedFor("w", 1, 0), withPodAnnotations(consuming("by-hand"))))
	l.is("w", assess.ReasonNotConcerned, 0, keepsQuota)
}

const holdsRoom = "an admitted job (Workload UID typo) holds capacity for pods that have not started"

func TestAWaitingWorkloadIsToldThatAnAdmittedJobHoldsTheRoom(t *testing.T) {
	for name, c := range map[string]struct {
		nodes int
		stock int32
		// pods are those of the admitted job. They have no node.
		pods int
		// waiting changes the workload that waits.
		waiting func(*kueue.Workload)
		told    bool
	}{
		"idle nodes":                         {nodes: 2, told: true},
		"stock":                              {stock: 2, told: true},
		"its pods are not scheduled":         {nodes: 2, pods: 2, told: true},
		"its pods wait for their launch":     {stock: 2, pods: 2},
		"the nodes would not suit the other": {nodes: 2, waiting: func(wl *kueue.Workload) { podSpec(wl).NodeSelector = map[string]string{"rack": "z"} }},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, c.stock)
			l.ready(c.nodes)
			typo := reservedFor("typo", 2, 0)
			l.submit(typo)
			l.admit("typo")
			for i := range c.pods {
				l.create(l.podOf("typo", string(rune('a'+i)), ""))
			}
			good := reservedFor("good", 1, 0)
			if c.waiting != nil {
				c.waiting(good)
			}
			l.submit(good)
			if message := l.chosen("good").Message; strings.Contains(message, holdsRoom) {
				t.Errorf("right after the admission: %s", message)
			}
			l.restart()
			l.pass()
			l.after(15 * time.Second)
			until := now.Add(fleetv1alpha1.DefaultCheckPromiseTimeout).Format(time.RFC3339)
			if message := l.chosen("good").Message; strings.Contains(message, holdsRoom+", until "+until) != c.told || strings.Contains(message, "typo/typo") {
				t.Errorf("want told: %t, and no name; the message is %s", c.told, message)
			}
		})
	}
}

func TestAJobWhoseIdleNodeIsReclaimedIsNamedAsTheHolderOfTheStock(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 1)
	node := h100("idle")
	l.create(node)
	l.submit(reservedFor("typo", 1, 0))
	l.admit("typo")
	l.is("typo", assess.ReasonNodesReady, 0, keepsQuota)
	l.remove(node)
	l.submit(reservedFor("good", 1, 0))
	l.after(15 * time.Second)
	l.expect("good", kueue.CheckStatePending, holdsRoom)
}

func TestAJobThatReplacesItsPodsIsNotNamedAsAHolder(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 0)
	l.ready(1)
	l.submit(reservedFor("typo", 1, 0))
	l.admit("typo")
	l.submit(reservedFor("good", 1, 0))
	for _, name := range []string{"first", "second"} {
		pod := l.podOf("typo", name, "n1")
		l.create(pod)
		l.after(time.Minute)
		l.remove(pod)
		l.pass()
		l.after(5 * time.Second)
		if message := l.chosen("good").Message; strings.Contains(message, holdsRoom) || !strings.Contains(message, "no node has room") {
			t.Errorf("after the %s pod, the message is %s", name, message)
		}
	}
}

func TestAWaitingWorkloadIsToldThatAJobOfTheClassHoldsTheRoom(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 0, changed(reservedFor("typo", 1, 0), ofClass))
	l.ready(1)
	l.admit("typo")
	pods := nodefit.PodSet{Name: "main", Count: 1, Profile: podneeds.Profile{
		Requirements: []capacity.Requirement{{Key: "type", Operator: capacity.OperatorIn, Values: []string{"h100"}}},
		Resources:    capacity.Resources{"nvidia.com/gpu": 8},
	}}
	l.class = classOf(func() *recordingClass {
		held := nodefit.ReservedRoom{PodSets: []nodefit.PodSet{pods}, Nodes: []string{"n1"}}
		return &recordingClass{booked: []booking.Booked{{ReservedRoom: held, Workload: l.workload("typo")}}}
	})
	l.submit(reservedFor("good", 1, 0))
	l.after(15 * time.Second)
	l.expect("good", kueue.CheckStatePending, holdsRoom)
}
