package drains

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/controllers/rollup/internal/control"
	"github.com/drover-sh/drover/internal/base/money"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// recordEviction shows an eviction in the metrics and in an event of the pod. kubectl drover status counts these events by their reason.
func (c *actor) recordEviction(a *drain.Action, pod *corev1.Pod) {
	cause := string(a.Instruction.Cause)
	c.metrics.EvictedPods.WithLabelValues(cause).Inc()
	note := fmt.Sprintf("The pod is evicted to remove node %s %s", a.Node.Name, causeText(a.Instruction))
	c.recorder.Eventf(pod.DeepCopy(), nil, corev1.EventTypeNormal, cause, "Evict", "%s", control.Truncate(note))
}

// causeText is the end of a sentence about a removal: its cause, its saving if the autoscaler has sent one, and the autoscaler's reason.
func causeText(i *drain.Instruction) string {
	text := "(cause " + string(i.Cause) + ")"
	if i.Saving > 0 {
		text += ", which saves " + money.Format(i.Saving) + " an hour"
	}
	if i.Reason != "" {
		text += ": " + i.Reason
	}
	return text
}
