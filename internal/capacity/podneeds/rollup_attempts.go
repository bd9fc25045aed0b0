package podneeds

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// attempt is what the condition PodScheduled of a pending pod says about the scheduler's last attempt.
type attempt struct {
	// nodes is how many nodes the scheduler knew.
	nodes int32
	// retried: the scheduler tries the pod again when a node with room for it is added.
	retried bool
	// restricted is how many of the nodes had a cordon, or a taint that the pod does not tolerate.
	restricted int32
	// retriedIfUsable: the scheduler tries the pod again when a node becomes usable that has the labels and the room for it.
	retriedIfUsable bool
	// row has the pod's tolerations.
	row *row
}

// restrictedNodes matches the reasons of the scheduler's first two filters, with their numbers of nodes.
var restrictedNodes = regexp.MustCompile(`(\d+) node\(s\) (?:were unschedulable|had untolerated taint)`)

// noNodesMessage is the message of kube-scheduler for a cluster without nodes.
const noNodesMessage = "no nodes available to schedule pods"

// retriedReasons are those after which kube-scheduler tries a pod again for each new node with room. After other reasons it first
// looks at the node's labels or taints, or asks a plugin that Drover does not know.
var retriedReasons = []string{"Insufficient ", "Too many pods", "free ports", "topology spread constraints", "pod affinity rules", "anti-affinity rules"}

// attemptOf returns nil if the scheduler has not failed to place the pod.
func attemptOf(pod *corev1.Pod, w *row) *attempt {
	if !conditions.IsUnschedulable(pod) || pod.Spec.NodeName != "" {
		return nil
	}
	message := conditions.SchedulerMessage(pod)
	head := noNode.FindStringSubmatch(message)
	if head == nil {
		return &attempt{retried: message == noNodesMessage, retriedIfUsable: message == noNodesMessage, row: w}
	}
	reasons, _, _ := strings.Cut(message, ". ") // the texts of PostFilter plugins follow
	at := &attempt{nodes: count(head[1]), row: w}
	at.retried = slices.ContainsFunc(retriedReasons, func(r string) bool { return strings.Contains(reasons, r) })
	for _, match := range restrictedNodes.FindAllStringSubmatch(reasons, -1) {
		at.restricted += count(match[1])
	}
	at.retriedIfUsable = at.retried || at.restricted > 0 || strings.Contains(reasons, "node affinity/selector")
	return at
}

// attempts finds out whether the scheduler has stalled: its messages then have fewer nodes than the cluster.
type attempts struct {
	// pods counts the pending pods that have a request.
	pods  counter[attempt]
	nodes int32
	// restricted has the nodes with a cordon or a taint.
	restricted sets.Set[*node]
	version    uint64
}

// count replaces the attempt with which a pod is counted.
func (a *attempts) count(p *pod, counts bool) {
	last := p.countedAttempt
	next := p.attempt
	if !counts {
		next = nil
	}
	p.countedAttempt = next
	a.add(next, 1)
	a.add(last, -1)
}

func (a *attempts) add(at *attempt, pods int32) {
	if at == nil {
		return
	}
	kinds := len(a.pods)
	a.pods.add(*at, pods)
	if len(a.pods) != kinds {
		a.version++
	}
}

// setNode takes the new state of a node.
func (a *attempts) setNode(n *node, changed bool) {
	a.restricted.Delete(n)
	if n.known && (n.cordoned || len(n.taints) > 0) {
		a.restricted.Insert(n)
	}
	if changed && len(a.pods) > 0 {
		a.version++
	}
}

// untriedNodes returns Snapshot.UntriedNodes.
func (a *attempts) untriedNodes() int32 {
	if len(a.pods) == 0 {
		return 0
	}
	untried := a.nodes
	for at := range a.pods {
		if !at.retried {
			return 0
		}
		untried = min(untried, a.nodes-at.nodes)
	}
	return max(untried, 0)
}

// untriedUsableNodes returns Snapshot.UntriedUsableNodes.
func (a *attempts) untriedUsableNodes() int32 {
	if len(a.pods) == 0 {
		return 0
	}
	untried := a.nodes
	usable := map[string]int32{} // by tolerations
	for at := range a.pods {
		if !at.retriedIfUsable || at.row == nil {
			return 0
		}
		key := fmt.Sprint(at.row.profile.Tolerations)
		if _, known := usable[key]; !known {
			usable[key] = a.usableNodes(at.row.profile.Tolerations)
		}
		untried = min(untried, usable[key]-(at.nodes-at.restricted))
	}
	return max(untried, 0)
}

func (a *attempts) usableNodes(tolerations []corev1.Toleration) int32 {
	usable := a.nodes
	for n := range a.restricted {
		if n.cordoned || !Tolerates(tolerations, n.taints) {
			usable--
		}
	}
	return usable
}
