package schedulers

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Script is one round of a shape. All sides play the same one.
type Script struct {
	// prepare is not measured.
	prepare  []step
	measured []step
	// pods are those by whose number the results are divided.
	pods []*corev1.Pod
}

// step changes the cluster at one moment. It ends when the scheduler has dealt with that.
type step struct {
	create, remove []object
	// endVictims removes the pods that the scheduler has preempted.
	endVictims bool
	// The step waits until count of these pods have the outcome.
	awaited []*corev1.Pod
	count   int
	outcome outcome
	// atLeast is the time until the next step, for work that a scheduler puts off.
	atLeast time.Duration
}

type outcome string

const (
	bound         outcome = "bound"
	unschedulable outcome = "unschedulable"
	nominated     outcome = "nominated"
)

// arrival returns a step that creates pods and waits for all of them.
func arrival(pods []*corev1.Pod, want outcome) step {
	return step{create: asObjects(pods), awaited: pods, count: len(pods), outcome: want}
}

// scriptBuilder makes the objects of one round.
type scriptBuilder struct {
	Script
	cluster *Cluster
	// size is the usual number of pods in a round.
	size int
	// serial differs from round to round. It is in the names and the requests of all workloads, so that no scheduler can reuse results
	// from an earlier round.
	serial int
	random *rand.Rand
	// existing are created first: controllers, and pods that are already running.
	existing []object
}

// NewScript returns a round of about that many pods, which is a multiple of 50. Each round of a cluster needs another serial.
func NewScript(shape Shape, cluster *Cluster, pods, serial int) Script {
	b := &scriptBuilder{cluster: cluster, size: pods, serial: serial, random: rand.New(rand.NewPCG(2, uint64(serial)))}
	shape.build(b)
	// A scheduler copies changed nodes in its next attempt. With this pod, the measured ones do not pay for the changes before them.
	last := b.workload("last", workload{controller: plainJob, millicores: 1})
	b.prepare = slices.Concat([]step{{create: b.existing}}, b.prepare, []step{arrival([]*corev1.Pod{last.pod(0, b.random)}, bound)})
	return b.Script
}

// workload completes a workload, and adds its controller to the script.
func (b *scriptBuilder) workload(name string, w workload) workload {
	w.name = fmt.Sprint(name, "-", b.serial)
	w.mebibytes = w.millicores + int64(b.serial)
	b.existing = append(b.existing, w.objects()...)
	return w
}

// workloads returns the workloads for a number of pods. They take turns with the sizes.
func (b *scriptBuilder) workloads(name string, pods int, template workload, millicores []int64) []workload {
	all := make([]workload, pods/replicas)
	for i := range all {
		template.millicores = millicores[i%len(millicores)]
		all[i] = b.workload(fmt.Sprint(name, "-", i), template)
	}
	return all
}

// podsOf returns the pods in the order of their creation, if atOnce of the workloads create theirs at the same time.
func (b *scriptBuilder) podsOf(workloads []workload, atOnce int) (pods []*corev1.Pod) {
	for group := range slices.Chunk(workloads, atOnce) {
		for index := range replicas {
			for _, w := range group {
				pods = append(pods, w.pod(index, b.random))
			}
		}
	}
	return pods
}

// measure adds the arrival of pods to the measured steps.
func (b *scriptBuilder) measure(pods []*corev1.Pod, want outcome) {
	b.pods = pods
	b.measured = append(b.measured, arrival(pods, want))
}
