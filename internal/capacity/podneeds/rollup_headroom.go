package podneeds

import (
	"math"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// MaxHeadroom bounds the headroom of a namespace, in replicas, so that one namespace cannot use up the limits of a roll-up.
const MaxHeadroom = 100_000

// headroom is the room that one object keeps free.
type headroom struct {
	row     *row // nil if invalid
	counted contribution
	// named are the sets that the rules of its template name.
	named []*podSet
}

// UpsertHeadroom keeps room free for this many pods like the template, besides the pods that exist. It has the lowest priority: if pods use
// the room, nodes are launched to replace it. It returns the ID of the need, or a *FieldError if it is invalid: nothing is kept free then.
//
// Headroom is planned last because the scheduler binds pods in that room at once. If the plan kept it free, the autoscaler would launch nodes for
// pods that already run. No pod is pending when the headroom is used, so each roll-up with headroom needs a survey.
func (r *Rollup) UpsertHeadroom(key types.NamespacedName, template *corev1.Pod, replicas int32) (need string, err error) {
	rules := rulesOf(template)
	p := profileOf(template, &rules)
	h := entryOf(r.headroom, key, headroom{})
	defer r.sets.release(key.Namespace, h.named)
	h.named = r.sets.hold(key.Namespace, rules.selectors)
	old := h.row
	h.row = nil
	others := r.headroomPods[key.Namespace] - h.counted.pods
	if replicas > MaxHeadroom-others {
		err = invalid("replicas", "%d: must be at most %d with the other buffers of the namespace, which have %d", replicas, MaxHeadroom, others)
	} else {
		p.Priority = math.MinInt32
		p.Group = nil
		h.row, err = r.acquire(p)
	}
	r.count(&h.counted, contribution{row: h.row, namespace: key.Namespace, pods: replicas, headroom: true, podless: true})
	r.headroomPods.add(key.Namespace, others+h.counted.pods-r.headroomPods[key.Namespace])
	r.release(old)
	if err != nil {
		return "", err
	}
	return h.row.id, nil
}

// DeleteHeadroom removes headroom if it is known.
func (r *Rollup) DeleteHeadroom(key types.NamespacedName) {
	if h := r.headroom[key]; h != nil {
		delete(r.headroom, key)
		r.headroomPods.add(key.Namespace, -h.counted.pods)
		r.count(&h.counted, contribution{})
		r.release(h.row)
		r.sets.release(key.Namespace, h.named)
	}
}

// IsHeadroom reports whether a need consists only of headroom.
func (r *Rollup) IsHeadroom(need string) bool {
	w := r.rows[need]
	return w != nil && w.headroom > 0 && w.headroom == w.count
}
