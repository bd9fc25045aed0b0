package simulation

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// This file stands for the controller of jobs, the scheduler and the garbage collector.

// shape is how the pods of a job belong together.
type shape int

const (
	plain shape = iota
	podGroup
	inOneRack
	prefersOneRack
)

// job has a namespace of its own name.
type job struct {
	name, queue         string
	arrival, run, limit time.Duration
	pods                int32
	gpus                int64
	shape               shape
	priority            int32
	// preempts: the pods have the priority, too. variants: Kueue makes a workload for each flavor.
	preempts, variants bool

	submitted, done bool
	// started is when all pods first had nodes, and ran how long they have had them since the last eviction.
	started time.Time
	ran     time.Duration
	created int
}

// grace is how long a pod takes to end.
const grace = 20 * time.Second

func (j *job) size() int64 { return int64(j.pods) * j.gpus }

func (s *site) jobOf(o client.Object) *job {
	return s.jobs[slices.IndexFunc(s.jobs, func(j *job) bool { return j.name == o.GetNamespace() })]
}

func (j *job) workload() *kueue.Workload {
	set := kueue.PodSet{Name: "main", Count: j.pods}
	set.Template.Spec = corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyNever, TerminationGracePeriodSeconds: new(int64(grace.Seconds())),
		Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{Requests: gpus(j.gpus)}}},
	}
	if j.preempts && j.priority > 0 {
		set.Template.Spec.PriorityClassName = "urgent"
	}
	switch j.shape {
	case podGroup:
		set.Template.Labels = map[string]string{eviction.LabelPodGroup: j.name}
	case inOneRack:
		set.TopologyRequest = &kueue.PodSetTopologyRequest{Required: new(fleetv1alpha1.LabelRack)}
	case prefersOneRack:
		set.TopologyRequest = &kueue.PodSetTopologyRequest{Preferred: new(fleetv1alpha1.LabelRack)}
	}
	wl := &kueue.Workload{
		ObjectMeta: metav1.ObjectMeta{Namespace: j.name, Name: j.name, OwnerReferences: []metav1.OwnerReference{j.owner()}},
		Spec:       kueue.WorkloadSpec{QueueName: kueue.LocalQueueName(j.queue), Priority: &j.priority, PodSets: []kueue.PodSet{set}},
	}
	if j.limit > 0 {
		wl.Spec.MaximumExecutionTimeSeconds = new(int32(j.limit.Seconds()))
	}
	return wl
}

func (j *job) owner() metav1.OwnerReference {
	return metav1.OwnerReference{Kind: "Job", Name: j.name, UID: types.UID(j.name), Controller: new(true)}
}

// templateOf returns the pod template of a workload with quota.
func templateOf(wl *kueue.Workload) corev1.PodTemplateSpec {
	template := *wl.Spec.PodSets[0].Template.DeepCopy()
	template.Spec.NodeSelector = map[string]string{labelType: flavorOf(wl)}
	template.Labels = labels.Merge(template.Labels, labels.Set{"kueue.x-k8s.io/podset": "main"})
	for _, u := range wl.Status.AdmissionChecks[0].PodSetUpdates {
		template.Annotations = u.Annotations
	}
	return template
}

// runJob creates the pods of an admitted workload, and ends it after its time.
func (s *site) runJob(j *job, wl *kueue.Workload) {
	pods := s.podsOf(j)
	for range int(j.pods) - len(pods) {
		template := templateOf(wl)
		pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
		j.created++
		pod.Namespace = j.name
		pod.Name = fmt.Sprint(j.name, "-", j.created)
		pod.OwnerReferences = []metav1.OwnerReference{j.owner()}
		if j.preempts {
			pod.Spec.Priority = &j.priority
		}
		s.put(pod)
	}
	if len(pods) < int(j.pods) || slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return pod.Spec.NodeName == "" }) {
		return
	}
	j.started = cmp.Or(j.started, time.Now())
	j.ran += time.Second
	if j.ran >= j.run {
		j.done = true
		s.trace.add("%s is done", j.name)
		removeAll(s.server, pods)
		removeAll(s.server, all[*kueue.Workload](s.server, j.name))
	}
}

// podsOf returns the pods of a job that are not terminating.
func (s *site) podsOf(j *job) []*corev1.Pod {
	return slices.DeleteFunc(all[*corev1.Pod](s.server, j.name), func(pod *corev1.Pod) bool { return pod.DeletionTimestamp != nil })
}

func (s *site) stop(pod *corev1.Pod) {
	pod = pod.DeepCopy()
	pod.DeletionTimestamp = new(metav1.NewTime(time.Now().Add(grace)))
	s.put(pod)
}

// schedule binds each pod to the fullest node that has room, by priority and size. It ignores racks.
func (s *site) schedule() {
	pods := all[*corev1.Pod](s.server, "")
	slices.SortStableFunc(pods, func(a, b *corev1.Pod) int {
		return cmp.Or(cmp.Compare(priorityOf(b), priorityOf(a)), cmp.Compare(s.jobOf(b).gpus, s.jobOf(a).gpus))
	})
	for _, pod := range pods {
		if pod.DeletionTimestamp == nil && pod.Spec.NodeName == "" {
			s.bind(pod.DeepCopy())
		} else if pod.DeletionTimestamp != nil && !pod.DeletionTimestamp.After(time.Now()) {
			s.remove(pod)
		}
	}
	s.collectGarbage()
}

func priorityOf(pod *corev1.Pod) int32 { return ptr.Deref(pod.Spec.Priority, 0) }

func (s *site) bind(pod *corev1.Pod) {
	used := s.usedGPUs()
	flavor := pod.Spec.NodeSelector[labelType]
	nodes := slices.DeleteFunc(all[*corev1.Node](s.server, ""), func(n *corev1.Node) bool {
		return n.Labels[labelType] != flavor || used[n.Name]+s.jobOf(pod).gpus > gpusPerNode
	})
	if len(nodes) > 0 {
		pod.Spec.NodeName = slices.MaxFunc(nodes, func(a, b *corev1.Node) int { return cmp.Compare(used[a.Name], used[b.Name]) }).Name
		s.put(pod)
		return
	}
	for _, victim := range all[*corev1.Pod](s.server, "") {
		if victim.Spec.NodeName != "" && victim.Spec.NodeSelector[labelType] == flavor && priorityOf(victim) < priorityOf(pod) {
			s.remove(victim)
			s.bind(pod)
			return
		}
	}
}

// usedGPUs returns those of each node.
func (s *site) usedGPUs() map[string]int64 {
	used := map[string]int64{}
	for _, pod := range all[*corev1.Pod](s.server, "") {
		used[pod.Spec.NodeName] += s.jobOf(pod).gpus
	}
	return used
}

func (s *site) collectGarbage() {
	exists := map[types.UID]bool{}
	for _, kind := range []client.Object{&corev1.Pod{}, &kueue.Workload{}, &autoscalingv1.ProvisioningRequest{}, &corev1.PodTemplate{}, &fleetv1alpha1.CapacityRequest{}} {
		for _, o := range s.live[reflect.TypeOf(kind)] {
			if owner := o.GetOwnerReferences()[0]; owner.Kind == "Job" || exists[owner.UID] {
				exists[o.GetUID()] = true
			} else {
				s.remove(o)
			}
		}
	}
}
