package ledger

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"

	"github.com/drover-sh/drover/internal/capacity/preemption"
)

// A hold keeps room for a nominated pod, from the time at which its node has a victim. A nomination alone is not enough: a PodGroup that
// waits for a new node is nominated, and evicts no pod.
type hold struct {
	pod  *corev1.Pod
	node string
	// until is in the past while the hold does not apply.
	until time.Time
}

// A victim is a pod that a scheduler has preempted.
type victim struct {
	pod   *corev1.Pod
	since time.Time
}

func (h hold) isVictim(pod *corev1.Pod) bool {
	return pod.Spec.NodeName == h.node && preemption.IsVictimOf(pod, corev1helpers.PodPriority(h.pod))
}

// Hold records the node for which a pending pod is nominated. A repeated call does not extend the time, which has to be short: the other
// scheduler does not see the hold, so it neither preempts nor asks for a node for the pods that are refused.
func (l *Ledger) Hold(pod *corev1.Pod, node string, now time.Time) {
	if l.holds[pod.UID].node == node {
		return
	}
	l.Delete(pod.UID)
	h := hold{pod: pod, node: node}
	last, hadVictim := l.lastVictims[node]
	switch {
	case slices.ContainsFunc(podsOf(l.nodes[node]), h.isVictim):
		h.until = now.Add(preemption.MaxWait)
	case hadVictim && h.isVictim(last.pod):
		h.until = last.since.Add(preemption.MaxWait)
	}
	l.holds[pod.UID] = h
}

// Release ends the hold of a pod, if it has one.
func (l *Ledger) Release(uid types.UID) { delete(l.holds, uid) }

func (l *Ledger) isNewVictim(pod *corev1.Pod) bool {
	before, known := l.entries[pod.UID]
	wasVictim := known && preemption.AsVictim(before.pod) != nil
	return !wasVictim && preemption.AsVictim(pod) != nil
}

// addVictim starts the holds for which the pod may have been preempted. It extends none that applies.
func (l *Ledger) addVictim(pod *corev1.Pod, now time.Time) {
	l.lastVictims[pod.Spec.NodeName] = victim{pod: pod, since: now}
	for uid, h := range l.holds {
		if h.isVictim(pod) && !now.Before(h.until) {
			h.until = now.Add(preemption.MaxWait)
			l.holds[uid] = h
		}
	}
}

// preemptorsAgainst returns the pods whose room the binding must not take.
func (l *Ledger) preemptorsAgainst(b Binding, now time.Time) []*corev1.Pod {
	if b.Own {
		return nil
	}
	var pods []*corev1.Pod
	for uid, h := range l.holds {
		applies := h.node == b.Node.Name && now.Before(h.until) && uid != b.Pod.UID
		if applies && corev1helpers.PodPriority(h.pod) >= corev1helpers.PodPriority(b.Pod) {
			pods = append(pods, h.pod)
		}
	}
	return pods
}
