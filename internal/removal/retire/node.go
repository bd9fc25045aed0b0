package retire

import (
	"encoding/json"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// figureTolerance is the factor by which a figure on a node may differ from the feed before the node is written again.
const figureTolerance = 1.25

// Figures say what the removal of a retiring machine is worth. Their JSON is the value of AnnotationRetiring.
type Figures struct {
	// SavingPerHour is what the cluster costs less without the machine.
	SavingPerHour float64 `json:"savingPerHour"`
	// EvictionPrice is the price of evicting its pods.
	EvictionPrice float64 `json:"evictionPrice"`
}

// FiguresOf returns the figures on a node, and whether it has any.
func FiguresOf(node *corev1.Node) (f Figures, ok bool) {
	value, ok := node.Annotations[fleetv1alpha1.AnnotationRetiring]
	if !ok || json.Unmarshal([]byte(value), &f) != nil {
		return Figures{}, false
	}
	return f, true
}

// rounded returns figures that are short and that JSON can express.
func (f Figures) rounded() Figures {
	round := func(x float64) float64 {
		if !(x > 0) { // also NaN
			return 0
		}
		return math.Round(min(x, 1e9)*1e4) / 1e4
	}
	return Figures{SavingPerHour: round(f.SavingPerHour), EvictionPrice: round(f.EvictionPrice)}
}

// within reports whether neither of two numbers, which are not negative, exceeds the other by the factor.
func within(factor, a, b float64) bool { return a == b || max(a, b) < factor*min(a, b) }

// NodeWrite changes the marks of a node.
type NodeWrite struct {
	Node *corev1.Node
	// Figures is nil if the marks are removed.
	Figures *Figures
}

// needed reports whether the node differs enough from what the write would make of it.
func (w NodeWrite) needed() bool {
	if w.Figures == nil {
		return Marked(w.Node)
	}
	has, ok := FiguresOf(w.Node)
	return !ok || !slices.ContainsFunc(w.Node.Spec.Taints, IsTaint) ||
		!within(figureTolerance, has.SavingPerHour, w.Figures.SavingPerHour) || !within(figureTolerance, has.EvictionPrice, w.Figures.EvictionPrice)
}

// Result returns a copy of the node after the write.
func (w NodeWrite) Result() *corev1.Node {
	node := w.Node.DeepCopy()
	if w.Figures == nil {
		node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, IsTaint)
		delete(node.Annotations, fleetv1alpha1.AnnotationRetiring)
		return node
	}
	if !slices.ContainsFunc(node.Spec.Taints, IsTaint) {
		node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: fleetv1alpha1.TaintRetiring, Effect: corev1.TaintEffectPreferNoSchedule})
	}
	value, _ := json.Marshal(w.Figures.rounded()) // finite numbers always have an encoding
	metav1.SetMetaDataAnnotation(&node.ObjectMeta, fleetv1alpha1.AnnotationRetiring, string(value))
	return node
}

// IsTaint reports whether a taint is that of a retiring node.
func IsTaint(t corev1.Taint) bool {
	return t.Key == fleetv1alpha1.TaintRetiring && t.Effect == corev1.TaintEffectPreferNoSchedule
}

// Marked reports whether a node has the taint or the annotation.
func Marked(node *corev1.Node) bool {
	return metav1.HasAnnotation(node.ObjectMeta, fleetv1alpha1.AnnotationRetiring) || slices.ContainsFunc(node.Spec.Taints, IsTaint)
}
