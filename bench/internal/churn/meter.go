package churn

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/workloads"
)

// Meter adds up the figures of one cluster from the watch events of its pods and nodes. It leaves out the pods of DaemonSets. Times are
// offsets from any fixed moment, and never go back. It is not safe for concurrent use.
type Meter struct {
	prices    map[string]float64 // per hour, by offering
	nodeStart time.Duration
	nodes     map[string]float64 // price per hour, by name
	pods      map[types.UID]*podState
	// ready counts the Ready pods of each workload. down has the services whose last Ready pod was evicted.
	ready map[string]int
	down  map[string]bool
	// waits has the time until each pod was bound, or was deleted without a node.
	waits []time.Duration
	// sums has the figures that add up, until the time settled.
	sums    Figures
	settled time.Duration
}

type podState struct {
	created             time.Duration
	bound, ready, ended bool
}

// Figures are the state of a cluster, and the sums since the start.
type Figures struct {
	Nodes, Ready, Pending int
	PricePerHour          float64

	// Bill is the price of each node from its launch until its Node was deleted.
	Bill     float64
	Launches int
	// Unpriced counts the launched nodes whose instance type is not an offering. The bill lacks them.
	Unpriced int
	// Evictions counts the pods that were evicted or preempted, or lost their node. JobEvictions is the part of Jobs.
	Evictions, JobEvictions int
	// Succeeded counts the pods of Jobs that have finished.
	Succeeded int
	// Outage is the time for which services had no Ready pod after an eviction, summed over the services.
	Outage time.Duration
	// WaitP99 and WaitMax are times from the creation of a pod until it was bound. A pending pod counts with its time so far, and
	// one that was deleted without a node with the time until then.
	WaitP99, WaitMax time.Duration
}

// NewMeter returns a Meter for a cluster whose Nodes appear nodeStart after their launch.
func NewMeter(offerings []configv1alpha1.Offering, nodeStart time.Duration) *Meter {
	m := &Meter{prices: map[string]float64{}, nodeStart: nodeStart, nodes: map[string]float64{}, pods: map[types.UID]*podState{},
		ready: map[string]int{}, down: map[string]bool{}}
	for _, o := range offerings {
		m.prices[o.Name] = o.Cost
	}
	return m
}

func (m *Meter) settle(now time.Duration) {
	passed := now - m.settled
	for _, price := range m.nodes {
		m.sums.Bill += price * passed.Hours()
	}
	m.sums.Outage += time.Duration(len(m.down)) * passed
	m.settled = now
}

// SeeNode records a node.
func (m *Meter) SeeNode(node *corev1.Node, now time.Duration) {
	if _, known := m.nodes[node.Name]; known {
		return
	}
	m.settle(now)
	price, priced := m.prices[node.Labels[corev1.LabelInstanceTypeStable]]
	if !priced {
		m.sums.Unpriced++
	}
	m.nodes[node.Name] = price
	m.sums.Bill += price * m.nodeStart.Hours()
	m.sums.Launches++
}

// LoseNode records that a node was deleted.
func (m *Meter) LoseNode(node *corev1.Node, now time.Duration) {
	m.settle(now)
	delete(m.nodes, node.Name)
}

// SeePod records the state of a pod.
func (m *Meter) SeePod(pod *corev1.Pod, now time.Duration) {
	m.observe(pod, pod.DeletionTimestamp != nil, now)
}

// LosePod records that a pod is gone. pod is its last state.
func (m *Meter) LosePod(pod *corev1.Pod, now time.Duration) {
	m.observe(pod, true, now)
	delete(m.pods, pod.UID)
}

func (m *Meter) observe(pod *corev1.Pod, deleted bool, now time.Duration) {
	if ownedBy(pod, "DaemonSet") {
		return
	}
	p := m.pods[pod.UID]
	if p == nil {
		p = &podState{created: now}
		m.pods[pod.UID] = p
	}
	if p.ended {
		return
	}
	m.settle(now)
	if !p.bound && pod.Spec.NodeName != "" {
		p.bound = true
		m.waits = append(m.waits, now-p.created)
	}
	workload := pod.Labels[workloads.AppLabel]
	wasReady := p.ready
	succeeded := pod.Status.Phase == corev1.PodSucceeded
	p.ended = deleted || succeeded
	if p.ended && !p.bound {
		// Otherwise a scale-down would hide a pod that never found a node for its rules.
		m.waits = append(m.waits, now-p.created)
	}
	p.ready = !p.ended && podutil.IsPodReady(pod)
	switch {
	case p.ready && !wasReady:
		m.ready[workload]++
		delete(m.down, workload)
	case wasReady && !p.ready:
		m.ready[workload]--
	}
	switch {
	case succeeded:
		m.sums.Succeeded++
	case deleted && disrupted(pod):
		m.sums.Evictions++
		if ownedBy(pod, "Job") {
			m.sums.JobEvictions++
		} else if wasReady && m.ready[workload] == 0 {
			m.down[workload] = true
		}
	}
}

func ownedBy(pod *corev1.Pod, kind string) bool {
	owner := metav1.GetControllerOf(pod)
	return owner != nil && owner.Kind == kind
}

// disrupted reports whether something else than its owner has deleted the pod.
func disrupted(pod *corev1.Pod) bool {
	_, c := podutil.GetPodCondition(&pod.Status, corev1.DisruptionTarget)
	return c != nil && c.Status == corev1.ConditionTrue
}

// Figures returns the figures at a time.
func (m *Meter) Figures(now time.Duration) Figures {
	m.settle(now)
	f := m.sums
	waits := slices.Clone(m.waits)
	for _, price := range m.nodes {
		f.Nodes++
		f.PricePerHour += price
	}
	for _, p := range m.pods {
		if p.ready {
			f.Ready++
		} else if !p.bound && !p.ended {
			f.Pending++
			waits = append(waits, now-p.created)
		}
	}
	slices.Sort(waits)
	if len(waits) > 0 {
		f.WaitP99 = waits[(len(waits)-1)*99/100]
		f.WaitMax = waits[len(waits)-1]
	}
	return f
}
