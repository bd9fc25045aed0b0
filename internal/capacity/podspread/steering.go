package podspread

import (
	"math"
	"slices"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// Steering is the taint that tempting nodes have while a pod moves. It outweighs the scores for resources, and leaves no pod pending.
var Steering = corev1.Taint{Key: fleetv1alpha1.TaintSteering, Effect: corev1.TaintEffectPreferNoSchedule}

// MaxSteered is how many nodes have that taint at most. It is below the 100 that a scheduler compares at least, so a good one is among these.
const MaxSteered = 64

// Options are the nodes that would take a successor.
type Options struct {
	move        Move
	tolerations []corev1.Toleration
	tempting    int
	static      bool
	// The fewest soft taints on a good and on a tempting node.
	goodTaints, temptingTaints int
}

// Options returns none.
func (m Move) Options(tolerations []corev1.Toleration) Options {
	return Options{move: m, tolerations: tolerations, goodTaints: math.MaxInt, temptingTaints: math.MaxInt}
}

// Add adds a node. A static one is not the autoscaler's, so the manager may not taint it.
func (o *Options) Add(p Place, taints []corev1.Taint, static bool) {
	switch {
	case !o.move.Narrows(p):
		o.goodTaints = min(o.goodTaints, o.softTaints(taints))
	case o.move.Tempts(p):
		o.AddTempting(taints, static)
	}
}

// AddTempting adds a node that the successor has to be kept off.
func (o *Options) AddTempting(taints []corev1.Taint, static bool) {
	o.tempting++
	o.static = o.static || static
	o.temptingTaints = min(o.temptingTaints, o.softTaints(taints))
}

// Obstacle returns why the successor cannot be kept off the tempting nodes; empty if it can.
func (o *Options) Obstacle() string {
	switch {
	case o.tempting == 0:
		return ""
	case o.static:
		return "such a node is not the autoscaler's"
	case o.tempting > MaxSteered:
		return "these are too many to taint"
	case o.IgnoresSteering():
		return "the pod tolerates the taint " + Steering.Key
	case o.goodTaints != math.MaxInt && o.goodTaints > o.temptingTaints:
		return "the others have a taint with the effect PreferNoSchedule"
	}
	return ""
}

// IgnoresSteering reports whether the pod tolerates the taint.
func (o *Options) IgnoresSteering() bool { return IgnoresSteering(o.tolerations) }

// IgnoresSteering reports whether a pod with these tolerations tolerates the taint.
func IgnoresSteering(tolerations []corev1.Toleration) bool { return tolerates(tolerations, Steering) }

// softTaints counts the lasting taints that lower a node's score.
func (o *Options) softTaints(taints []corev1.Taint) (n int) {
	for _, t := range taints {
		if t.Effect == Steering.Effect && t.Key != Steering.Key && !tolerates(o.tolerations, t) {
			n++
		}
	}
	return n
}

func tolerates(tolerations []corev1.Toleration, taint corev1.Taint) bool {
	return slices.ContainsFunc(tolerations, func(t corev1.Toleration) bool { return t.ToleratesTaint(logr.Discard(), &taint, true) })
}
