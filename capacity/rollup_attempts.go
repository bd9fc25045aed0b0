package capacity

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// attempt is what the condition PodScheduled of a pending pod says about the scheduler's last attempt.
type attempt struct {
	// nodes is how many nodes the scheduler knew.
	nodes int32
	// retried: the scheduler tries the pod again when a node with room for it is added.
	retried bool
}

// noNodesMessage is the message of kube-scheduler for a cluster without nodes.
const noNodesMessage = "no nodes available to schedule pods"

// retriedReasons are those after which kube-scheduler tries a pod again for each new node with room. After other reasons it first
// looks at the node's labels or taints, or asks a plugin that Drover does not know.
var retriedReasons = []string{"Insufficient ", "Too many pods", "free ports", "topology spread constraints", "pod affinity rules", "anti-affinity rules"}

// attemptOf returns nil if the scheduler has not failed to place the pod.
func attemptOf(pod *corev1.Pod) *attempt {
	i := slices.IndexFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Reason == corev1.PodReasonUnschedulable
	})
	if i < 0 || pod.Spec.NodeName != "" {
		return nil
	}
	message := pod.Status.Conditions[i].Message
	head := noNode.FindStringSubmatch(message)
	if head == nil {
		return &attempt{retried: message == noNodesMessage}
	}
	reasons, _, _ := strings.Cut(message, ". ") // the texts of PostFilter plugins follow
	return &attempt{count(head[1]), slices.ContainsFunc(retriedReasons, func(r string) bool { return strings.Contains(reasons, r) })}
}

// attempts finds out whether the scheduler has stalled: its messages then have fewer nodes than the cluster.
type attempts struct {
	// pods counts the pending pods that have a request.
	pods    counter[attempt]
	nodes   int32
	version uint64
}

// count replaces the attempt with which a pod is counted.
func (a *attempts) count(p *pod, counts bool) {
	next := p.attempt
	if !counts {
		next = nil
	}
	if p.countedAttempt == next {
		return
	}
	before := a.untriedNodes()
	if p.countedAttempt != nil {
		a.pods.add(*p.countedAttempt, -1)
	}
	if p.countedAttempt = next; next != nil {
		a.pods.add(*next, 1)
	}
	if a.untriedNodes() != before {
		a.version++
	}
}

func (a *attempts) addNodes(n int32) {
	before := a.untriedNodes()
	if a.nodes += n; a.untriedNodes() != before {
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
