package schedulers

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	storagehelpers "k8s.io/component-helpers/storage/volume"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/podgroups"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// Shape is a kind of load. docs/benchmarks.md describes each.
type Shape struct {
	// Name is not a part of another shape's name, so that it selects only this one.
	Name    string
	Setting Setting
	build   func(*scriptBuilder)
}

// Shapes are all loads. Those with the same setting are neighbours, so that the schedulers start only once for them.
var Shapes = []Shape{
	{Name: "jobs", build: concurrentWorkloads(workload{controller: indexedJob}, smallSizes, bound)},
	{Name: "services", build: concurrentWorkloads(workload{}, smallSizes, bound)},
	{Name: "spread", build: concurrentWorkloads(workload{rule: hardSpread}, smallSizes, bound)},
	{Name: "soft", build: concurrentWorkloads(workload{rule: softSpread}, smallSizes, bound)},
	{Name: "anti", build: concurrentWorkloads(workload{rule: requiredAntiAffinity}, smallSizes, bound)},
	{Name: "volume", build: sharedVolume},
	{Name: "whole", build: onePerNode(indexedJob)},
	{Name: "equal", build: onePerNode(plainJob)},
	{Name: "unique", build: uniquePods},
	{Name: "full", build: withFewPods(concurrentWorkloads(workload{controller: indexedJob}, emptyNodeSizes, unschedulable))},
	{Name: "oversized", build: concurrentWorkloads(workload{controller: indexedJob}, oversizedSizes, unschedulable)},
	{Name: "preempt", build: withFewPods(preemption)},
	{Name: "planned", build: plannedNodes},
	{Name: "behind", build: behindPendingPods},
	{Name: "churn", build: churn},
	{Name: "gangs", Setting: Setting{Coscheduling: true}, build: gangs},
	{Name: "plain", Setting: Setting{WithoutRules: true}, build: concurrentWorkloads(workload{controller: plainJob}, smallSizes, bound)},
}

// The requests of pods, in millicores.
var (
	smallSizes = []int64{100, 250, 500, 1000, 2000}
	// A node has room for only one such pod.
	wholeNodeSizes = []int64{8100}
	// These would fit on an empty node, so the scheduler looks for pods to preempt.
	emptyNodeSizes = []int64{15_900, 15_910, 15_920, 15_930, 15_940}
	oversizedSizes = []int64{20_000, 21_000, 22_000, 23_000, 24_000}
	// An empty node has room for podsPerPlannedNode of any of these.
	plannedSizes = []int64{3000, 3050, 3100, 3150, 3200}
)

const (
	// workloadsAtOnce is how many workloads create their pods at the same time.
	workloadsAtOnce    = 5
	podsPerPlannedNode = 5
	plannedWaves       = 5
	churnSteps         = 3
)

var (
	podGroupKind     = podgroups.Coscheduling.GroupVersion().WithKind("PodGroup")
	upcomingNodeKind = fleetv1alpha1.GroupVersion.WithKind("UpcomingNode")
)

func concurrentWorkloads(template workload, sizes []int64, want outcome) func(*scriptBuilder) {
	return func(b *scriptBuilder) {
		b.measure(b.podsOf(b.workloads("new", b.size, template, sizes), workloadsAtOnce), want)
	}
}

// withFewPods shortens the rounds of a shape in which a pod costs kube-scheduler several times the usual time.
func withFewPods(build func(*scriptBuilder)) func(*scriptBuilder) {
	return func(b *scriptBuilder) {
		b.size = min(b.size, 2*replicas)
		build(b)
	}
}

// largeWorkloads returns workloads whose pods each need a node of their own, for at most half of the nodes.
func (b *scriptBuilder) largeWorkloads(template workload) []workload {
	return b.workloads("large", min(b.size, len(b.cluster.nodes)/2), template, wholeNodeSizes)
}

// onePerNode creates one Job after the other. With equal labels, that is the best case for the batching of kube-scheduler.
func onePerNode(c controller) func(*scriptBuilder) {
	return func(b *scriptBuilder) { b.measure(b.podsOf(b.largeWorkloads(workload{controller: c}), 1), bound) }
}

func uniquePods(b *scriptBuilder) {
	pods := make([]*corev1.Pod, b.size)
	for i := range pods {
		job := b.workload(fmt.Sprint("unique-", i), workload{controller: plainJob, millicores: int64(100 + i)})
		pods[i] = job.pod(0, b.random)
	}
	b.measure(pods, bound)
}

func gangs(b *scriptBuilder) {
	jobs := b.largeWorkloads(workload{controller: indexedJob, rule: gangMember})
	for _, job := range jobs {
		b.existing = append(b.existing, customResource(podGroupKind, namespace, job.name, map[string]any{"minMember": int64(replicas)}))
	}
	b.measure(b.podsOf(jobs, 1), bound)
}

// sharedVolume has Jobs that all mount one claim, which is bound to a volume that each node can reach.
func sharedVolume(b *scriptBuilder) {
	const name = "dataset"
	modes := []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany}
	volume := &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: corev1.PersistentVolumeSpec{
			AccessModes:            modes,
			PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "files.example.com", VolumeHandle: name}},
		},
	}
	claim := &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Annotations: map[string]string{storagehelpers.AnnBindCompleted: "yes"}},
		Spec:       corev1.PersistentVolumeClaimSpec{AccessModes: modes, VolumeName: name},
		Status:     corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound},
	}
	b.existing = append(b.existing, volume, claim)
	mount := func(pod *builders.PodBuilder, _ string) { pod.Claim(name) }
	concurrentWorkloads(workload{controller: indexedJob, rule: mount}, smallSizes, bound)(b)
}

// preemption fills each node with a pod of the lowest priority. Each new pod has a higher priority than all running ones.
func preemption(b *scriptBuilder) {
	used := map[string]int64{}
	for _, pod := range b.cluster.running {
		used[pod.Spec.NodeName] += pod.Spec.Containers[0].Resources.Requests.Cpu().MilliValue()
	}
	filler := b.workload("filler", workload{priority: -10})
	for i, node := range b.cluster.nodes {
		filler.millicores = nodeMillicores - used[node.Name] - smallSizes[0]
		b.existing = append(b.existing, filler.runningPod(i, node.Name, b.random))
	}
	pods := b.podsOf(b.largeWorkloads(workload{controller: indexedJob, priority: 1000}), 1)
	b.measure(pods, nominated)
	b.measured = append(b.measured, step{endVictims: true, awaited: pods, count: len(pods), outcome: bound})
}

// plannedNodes starts with pods that wait for a pool without nodes. The autoscaler announces the nodes, and they join in waves.
func plannedNodes(b *scriptBuilder) {
	const labelPool = "example.com/pool"
	const pool = "new"
	inPool := func(pod *builders.PodBuilder, _ string) { pod.NodeSelector(labelPool, pool) }
	b.pods = b.podsOf(b.workloads("waiting", b.size, workload{controller: indexedJob, rule: inPool}, plannedSizes), workloadsAtOnce)
	b.prepare = append(b.prepare, arrival(b.pods, unschedulable))

	var announcements, nodes []object
	planned := map[string]int{}
	for _, pod := range b.pods {
		profile := podneeds.ProfileOfPod(pod).ID()
		planned[profile]++
		if planned[profile]%podsPerPlannedNode != 0 {
			continue
		}
		name := fmt.Sprint("planned-", b.serial, "-", len(nodes))
		nodes = append(nodes, newNode(name, len(nodes)).Machine(name).Label(labelPool, pool).Obj())
		spec := map[string]any{"plan": map[string]any{profile: int64(podsPerPlannedNode)}}
		announcements = append(announcements, customResource(upcomingNodeKind, fleetv1alpha1.SystemNamespace, name, spec))
	}
	b.measured = append(b.measured, step{create: announcements})
	placed := 0
	for wave := range slices.Chunk(nodes, len(nodes)/plannedWaves) {
		placed += len(wave) * podsPerPlannedNode
		b.measured = append(b.measured, step{create: wave, awaited: b.pods, count: placed, outcome: bound})
	}
}

// addPendingPods prepares pods that fit on no node.
func (b *scriptBuilder) addPendingPods() {
	jobs := b.workloads("pending", b.size, workload{controller: indexedJob}, oversizedSizes)
	b.prepare = append(b.prepare, arrival(b.podsOf(jobs, workloadsAtOnce), unschedulable))
}

func behindPendingPods(b *scriptBuilder) {
	b.addPendingPods()
	concurrentWorkloads(workload{controller: indexedJob}, smallSizes, bound)(b)
}

// churn ends a pod, adds a node and starts a Job, at most once a second. The first two can make a scheduler retry its pending pods.
func churn(b *scriptBuilder) {
	b.addPendingPods()
	for i, job := range b.workloads("new", churnSteps*replicas, workload{controller: indexedJob}, smallSizes) {
		pods := b.podsOf([]workload{job}, 1)
		b.pods = append(b.pods, pods...)
		s := arrival(pods, bound)
		s.remove = []object{b.cluster.running[i]}
		s.create = append(s.create, newNode(fmt.Sprint("joined-", b.serial, "-", i), i).Obj())
		s.atLeast = time.Second
		b.measured = append(b.measured, s)
	}
}

func customResource(kind schema.GroupVersionKind, namespace, name string, spec map[string]any) object {
	resource := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	resource.SetGroupVersionKind(kind)
	resource.SetNamespace(namespace)
	resource.SetName(name)
	return resource
}
