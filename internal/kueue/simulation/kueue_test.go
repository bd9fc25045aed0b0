package simulation

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
)

// This file stands for Kueue.

const (
	annotationAllowed = "kueue.x-k8s.io/workload-allowed-resource-flavors"
	labelParent       = "kueue.x-k8s.io/concurrent-admission-parent"
)

func is(wl *kueue.Workload, condition string) bool {
	return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition)
}

func set(wl *kueue.Workload, condition string, status metav1.ConditionStatus, reason string) {
	apimeta.SetStatusCondition(&wl.Status.Conditions, metav1.Condition{Type: condition, Status: status, Reason: reason})
}

// flavorOf returns the flavor in which a workload has quota; empty if it has none.
func flavorOf(wl *kueue.Workload) string {
	if wl.Status.Admission == nil {
		return ""
	}
	return string(wl.Status.Admission.PodSetAssignments[0].Flavors[gpu])
}

func ownedBy(o client.Object) []metav1.OwnerReference {
	return []metav1.OwnerReference{*metav1.NewControllerRef(o, kueue.SchemeGroupVersion.WithKind(kindOf(o)))}
}

func (s *site) runKueue() {
	for _, j := range s.jobs {
		if !j.submitted && j.arrival <= s.age() {
			s.submit(j)
		}
	}
	for _, cq := range all[*kueue.ClusterQueue](s.server, "") {
		s.giveQuota(cq)
	}
	for _, wl := range all[*kueue.Workload](s.server, "") {
		if wl.Status.Admission != nil && !s.jobOf(wl).done {
			s.advance(wl)
		}
	}
	for _, cq := range all[*kueue.ClusterQueue](s.server, "") {
		after := *cq
		after.Status.FlavorsReservation = nil
		for _, o := range s.offerings {
			after.Status.FlavorsReservation = append(after.Status.FlavorsReservation, kueue.FlavorUsage{
				Name: kueue.ResourceFlavorReference(o.name), Resources: []kueue.ResourceUsage{{Name: gpu, Total: gpus(s.sizeOf(s.holders(cq, o.name)))[gpu]}}})
		}
		s.ensure(&after)
	}
}

func (s *site) submit(j *job) {
	j.submitted = true
	wl := j.workload()
	if !j.variants {
		s.put(wl)
		return
	}
	wl.Labels = map[string]string{labelParent: "true"}
	s.put(wl)
	for _, o := range s.offerings {
		variant := j.workload()
		variant.Name += "-" + o.name
		variant.OwnerReferences = ownedBy(wl)
		variant.Annotations = map[string]string{annotationAllowed: o.name}
		s.put(variant)
	}
}

// holders returns the workloads of a queue with quota in a flavor; empty: those without quota.
func (s *site) holders(cq *kueue.ClusterQueue, flavor string) []*kueue.Workload {
	return slices.DeleteFunc(all[*kueue.Workload](s.server, ""), func(wl *kueue.Workload) bool {
		return string(wl.Spec.QueueName) != cq.Name || flavorOf(wl) != flavor
	})
}

func (s *site) sizeOf(workloads []*kueue.Workload) (sum int64) {
	for _, wl := range workloads {
		sum += s.jobOf(wl).size()
	}
	return sum
}

func (s *site) giveQuota(cq *kueue.ClusterQueue) {
	queued := s.holders(cq, "")
	slices.SortStableFunc(queued, func(a, b *kueue.Workload) int {
		return cmp.Or(cmp.Compare(*b.Spec.Priority, *a.Spec.Priority), a.CreationTimestamp.Compare(b.CreationTimestamp.Time))
	})
	for _, wl := range queued {
		held := apimeta.IsStatusConditionFalse(wl.Status.Conditions, kueue.WorkloadRequeued)
		if held || !ptr.Deref(wl.Spec.Active, true) || wl.Labels[labelParent] != "" {
			continue
		}
		if !s.assign(cq, wl) && cq.Spec.QueueingStrategy == kueue.StrictFIFO {
			return
		}
	}
}

// assign gives a workload the first flavor that has quota, or in which it can preempt enough.
func (s *site) assign(cq *kueue.ClusterQueue, wl *kueue.Workload) bool {
	for _, flavor := range cq.Spec.ResourceGroups[0].Flavors {
		holders := s.holders(cq, string(flavor.Name))
		lacks := s.sizeOf(holders) + s.jobOf(wl).size() - flavor.Resources[0].NominalQuota.Value()
		victims := slices.DeleteFunc(holders, func(other *kueue.Workload) bool {
			return cq.Spec.Preemption == nil || *other.Spec.Priority >= *wl.Spec.Priority
		})
		allowed, restricted := wl.Annotations[annotationAllowed]
		if lacks > s.sizeOf(victims) || (restricted && !slices.Contains(strings.Split(allowed, ","), string(flavor.Name))) {
			continue
		}
		for ; lacks > 0; victims = victims[1:] {
			lacks -= s.jobOf(victims[0]).size()
			s.evict(victims[0], kueue.WorkloadEvictedByPreemption)
		}
		s.reserve(wl.DeepCopy(), flavor.Name)
		return true
	}
	return false
}

func (s *site) reserve(wl *kueue.Workload, flavor kueue.ResourceFlavorReference) {
	j := s.jobOf(wl)
	wl.Status.Admission = &kueue.Admission{ClusterQueue: kueue.ClusterQueueReference(j.queue), PodSetAssignments: []kueue.PodSetAssignment{{
		Name: "main", Count: &j.pods, ResourceUsage: gpus(j.size()), Flavors: map[corev1.ResourceName]kueue.ResourceFlavorReference{gpu: flavor},
	}}}
	wl.Status.AdmissionChecks = []kueue.AdmissionCheckState{{Name: kueue.AdmissionCheckReference(j.queue), State: kueue.CheckStatePending}}
	set(wl, kueue.WorkloadQuotaReserved, metav1.ConditionTrue, "QuotaReserved")
	apimeta.RemoveStatusCondition(&wl.Status.Conditions, kueue.WorkloadEvicted)
	s.put(wl)
}

// advance takes the next step for a workload with quota.
func (s *site) advance(wl *kueue.Workload) {
	switch state := wl.Status.AdmissionChecks[0].State; {
	case !ptr.Deref(wl.Spec.Active, true):
		s.evict(wl, kueue.WorkloadDeactivated)
	case is(wl, kueue.WorkloadEvicted):
		s.release(wl.DeepCopy(), metav1.ConditionFalse)
	case state == kueue.CheckStateRejected:
		wl = wl.DeepCopy()
		wl.Spec.Active = new(false)
		s.put(wl)
	case is(wl, kueue.WorkloadAdmitted):
		s.runJob(s.jobOf(wl), wl)
	case state == kueue.CheckStateReady:
		wl = wl.DeepCopy()
		set(wl, kueue.WorkloadAdmitted, metav1.ConditionTrue, "Admitted")
		s.put(wl)
	case wl.Spec.QueueName == ofClass:
		s.provision(wl)
	}
}

func (s *site) evict(wl *kueue.Workload, reason string) {
	wl = wl.DeepCopy()
	wl.Status.AdmissionChecks[0].State = kueue.CheckStatePending
	wl.Status.AdmissionChecks[0].PodSetUpdates = nil
	wl.Status.SchedulingStats = cmp.Or(wl.Status.SchedulingStats, &kueue.SchedulingStats{Evictions: make([]kueue.WorkloadSchedulingStatsEviction, 1)})
	wl.Status.SchedulingStats.Evictions[0].Count++
	set(wl, kueue.WorkloadEvicted, metav1.ConditionTrue, reason)
	s.release(wl, metav1.ConditionTrue)
}

// release is what the controller of a job does after an eviction.
func (s *site) release(wl *kueue.Workload, requeued metav1.ConditionStatus) {
	if is(wl, kueue.WorkloadAdmitted) {
		s.jobOf(wl).ran = 0
		for _, pod := range s.podsOf(s.jobOf(wl)) {
			s.stop(pod)
		}
	}
	removeAll(s.server, s.requestsOf(wl))
	wl.Status.Admission = nil
	reason := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadEvicted).Reason
	if reason == kueue.WorkloadEvictedByPreemption {
		requeued = metav1.ConditionTrue
	}
	set(wl, kueue.WorkloadRequeued, requeued, reason)
	set(wl, kueue.WorkloadQuotaReserved, metav1.ConditionFalse, "Pending")
	set(wl, kueue.WorkloadAdmitted, metav1.ConditionFalse, "NoReservation")
	s.put(wl)
}

func (s *site) requestsOf(wl *kueue.Workload) []*autoscalingv1.ProvisioningRequest {
	return slices.DeleteFunc(all[*autoscalingv1.ProvisioningRequest](s.server, wl.Namespace), func(pr *autoscalingv1.ProvisioningRequest) bool {
		return !metav1.IsControlledBy(pr, wl)
	})
}

// provision is Kueue's own check, which asks the class.
func (s *site) provision(wl *kueue.Workload) {
	requests := s.requestsOf(wl)
	if len(requests) == 0 {
		pr := &autoscalingv1.ProvisioningRequest{ObjectMeta: metav1.ObjectMeta{Namespace: wl.Namespace, Name: wl.Name + "-class-1", OwnerReferences: ownedBy(wl)}}
		template := "ppt-" + pr.Name + "-main"
		pr.Spec.ProvisioningClassName = booking.ClassName
		pr.Spec.PodSets = []autoscalingv1.PodSet{{Count: s.jobOf(wl).pods, PodTemplateRef: autoscalingv1.Reference{Name: template}}}
		s.put(pr)
		s.put(&corev1.PodTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: wl.Namespace, Name: template, OwnerReferences: ownedBy(pr)}, Template: templateOf(wl)})
		return
	}
	pr := requests[0]
	if failed := apimeta.FindStatusCondition(pr.Status.Conditions, autoscalingv1.Failed); failed != nil && time.Since(failed.LastTransitionTime.Time) >= time.Minute {
		s.evict(wl, kueue.WorkloadEvictedByAdmissionCheck)
	} else if apimeta.IsStatusConditionTrue(pr.Status.Conditions, autoscalingv1.Provisioned) {
		wl = wl.DeepCopy()
		state := &wl.Status.AdmissionChecks[0]
		state.State = kueue.CheckStateReady
		state.LastTransitionTime = metav1.Now()
		state.PodSetUpdates = []kueue.PodSetUpdate{{Name: "main", Annotations: map[string]string{
			autoscalingv1.ProvisioningRequestPodAnnotationKey: pr.Name, autoscalingv1.ProvisioningClassPodAnnotationKey: booking.ClassName}}}
		s.put(wl)
	}
}
