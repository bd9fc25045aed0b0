package drains

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/pricing"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// recordEviction shows an eviction in the metrics and in an event of the pod. kubectl drover status counts these events by their reason.
func (c *actor) recordEviction(a *drain.Action, pod *corev1.Pod) {
	cause := string(a.Instruction.Cause)
	c.metrics.EvictedPods.WithLabelValues(cause).Inc()
	note := fmt.Sprintf("The pod is evicted to remove node %s %s", a.Node.Name, causeText(a.Instruction))
	c.recorder.Eventf(pod.DeepCopy(), nil, corev1.EventTypeNormal, cause, "Evict", "%s", operator.Truncate(note))
}

// recordAdvice writes an event for the workload, as its pods are about to disappear.
func (c *actor) recordAdvice(a drain.SpreadAdvice) {
	note := fmt.Sprintf("Set nodeTaintsPolicy: Honor in the pods' topology spread constraint for %s. "+
		"Without it, the scheduler still counts a node that is being drained, so each drain can spread the pods over more nodes, which costs more. "+
		"Node %s is being drained with %d of these pods, and maxSkew %d does not let them all move to one new node",
		corev1.LabelHostname, a.Node, a.Pods, a.MaxSkew)
	c.recorder.Eventf(&a.Owner, nil, corev1.EventTypeWarning, "SpreadCountsDrainedNode", "Drain", "%s", operator.Truncate(note))
}

func (c *actor) recordPause(p drain.Pause) {
	note := fmt.Sprintf("The drain of node %s evicts no further pod of this workload for now: %s", p.Node, p.Reason)
	c.recorder.Eventf(&p.Owner, nil, corev1.EventTypeNormal, "EvictionsPaused", "Drain", "%s", operator.Truncate(note))
}

// causeText is the end of a sentence about a removal: its cause, its saving if the autoscaler has sent one, and the autoscaler's reason.
func causeText(i *drain.Instruction) string {
	text := "(cause " + string(i.Cause) + ")"
	if i.Saving > 0 {
		text += ", which saves " + pricing.Format(i.Saving) + " an hour"
	}
	if i.Reason != "" {
		text += ": " + i.Reason
	}
	return text
}
