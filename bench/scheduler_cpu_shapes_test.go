package bench

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// cpuShape is a load of BenchmarkSchedulerCPU. All nodes have 16 cores.
type cpuShape struct {
	name string
	// background has the pods that exist before each round.
	background []podSet
	// withChurn starts each round with cpuRig.churn.
	withChurn bool
	// measured has the pods that each round creates.
	measured podSet
}

// podSet describes similar pods of ten applications.
type podSet struct {
	name  string
	count int
	// build completes the pod with index i. app is the value of the pod's label "app".
	build func(pod *builders.PodBuilder, i int, app string) *corev1.Pod
	// unschedulable is true if the pods fit on no node.
	unschedulable bool
	// oneAppAtATime creates the applications one after the other. Otherwise consecutive pods belong to different applications.
	oneAppAtATime bool
}

const (
	appsPerSet = 10
	// labelPodSet has the name of a pod's podSet.
	labelPodSet = "set"
	// highPriorityClass is the PriorityClass of the pods that preempt.
	highPriorityClass = "high"
)

// cpuShapes returns all shapes. Those with the same background are neighbours, so that it is created only once.
func cpuShapes() []cpuShape {
	largePods := max(1, min(cpuPods, cpuNodes/2))
	small := podSet{name: "small", count: cpuPods, build: smallPod}
	pending := podSet{name: "pending", count: cpuPending, build: oversizedPod, unschedulable: true}
	victims := podSet{name: "victim", count: 2 * cpuNodes, build: victimPod}
	running := podSet{name: "running", count: cpuPodsPerNode * cpuNodes, build: runningPod}
	return []cpuShape{
		{name: "basic", measured: small},
		{name: "spread", measured: podSet{name: "spread", count: cpuPods, build: spreadPod}},
		{name: "anti", measured: podSet{name: "anti", count: cpuPods, build: antiAffinityPod}},
		{name: "whole", measured: podSet{name: "whole", count: largePods, build: wholeNodePod, oneAppAtATime: true}},
		{name: "preempt", background: []podSet{victims}, measured: podSet{name: "urgent", count: largePods, build: urgentPod}},
		{name: "fail", measured: podSet{name: "oversized", count: cpuPods, build: oversizedPod, unschedulable: true}},
		{name: "behind", background: []podSet{pending}, measured: small},
		{name: "churn", background: []podSet{pending, churnPods}, withChurn: true, measured: podSet{name: "small", count: 100, build: smallPod}},
		{name: "services", background: []podSet{running}, measured: small},
		{name: "jobs", background: []podSet{running}, measured: podSet{name: "job", count: cpuPods, build: jobPod}},
	}
}

// churnPods are the pods that cpuRig.churn deletes.
var churnPods = podSet{name: "leaving", count: 10, build: runningPod}

func (s podSet) podName(i int) string { return fmt.Sprint(s.name, "-", i) }

func (s podSet) pod(i int) *corev1.Pod {
	appIndex := i % appsPerSet
	if s.oneAppAtATime {
		appIndex = i * appsPerSet / s.count
	}
	app := fmt.Sprint(s.name, appIndex)
	return s.build(builders.Pod(namespace, s.podName(i)).Label(labelPodSet, s.name).Label("app", app), i, app)
}

func replica(pod *builders.PodBuilder, app, cpu string) *builders.PodBuilder {
	return pod.Owner("ReplicaSet", app).Requests("cpu", cpu)
}

func smallPod(pod *builders.PodBuilder, _ int, app string) *corev1.Pod {
	return replica(pod, app, "100m").Obj()
}

func spreadPod(pod *builders.PodBuilder, _ int, app string) *corev1.Pod {
	return replica(pod, app, "100m").SpreadConstraint(corev1.TopologySpreadConstraint{
		MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.DoNotSchedule,
		LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}},
	}).Obj()
}

func antiAffinityPod(pod *builders.PodBuilder, _ int, app string) *corev1.Pod {
	return replica(pod, app, "100m").PodAntiAffinity(corev1.LabelHostname, "app", app).Obj()
}

// wholeNodePod leaves no room for a second such pod on its node.
func wholeNodePod(pod *builders.PodBuilder, _ int, app string) *corev1.Pod {
	return replica(pod, app, "9").Obj()
}

// urgentPod has to preempt both victims of a node.
func urgentPod(pod *builders.PodBuilder, _ int, app string) *corev1.Pod {
	urgent := replica(pod, app, "12").Obj()
	urgent.Spec.PriorityClassName = highPriorityClass
	return urgent
}

// victimPod has no grace period, because there is no kubelet that would end it.
func victimPod(pod *builders.PodBuilder, i int, app string) *corev1.Pod {
	victim := replica(pod, app, "7").Node(nodeName(i % cpuNodes)).Obj()
	victim.Spec.TerminationGracePeriodSeconds = new(int64)
	return victim
}

func oversizedPod(pod *builders.PodBuilder, i int, app string) *corev1.Pod {
	return replica(pod, app, fmt.Sprint(20+i%appsPerSet)).Obj()
}

func runningPod(pod *builders.PodBuilder, i int, app string) *corev1.Pod {
	return replica(pod, app, "100m").Node(nodeName(i % cpuNodes)).Obj()
}

func jobPod(pod *builders.PodBuilder, _ int, app string) *corev1.Pod {
	job := pod.Owner("Job", app).Requests("cpu", "100m").Obj()
	job.Spec.RestartPolicy = corev1.RestartPolicyNever
	return job
}
