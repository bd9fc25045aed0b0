package karpenter

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
)

// stalledAfter is longer than the replacement of an ordinary node takes.
const stalledAfter = 5 * time.Minute

func drifted(claim *unstructured.Unstructured) bool {
	return condition(claim, "Drifted").Status == metav1.ConditionTrue
}

// drift follows the Nodes of a NodePool that wait for their replacement.
type drift struct {
	nodes []string
	// advancedAt is when one was last replaced, or when there were none.
	advancedAt time.Time
}

func (d *drift) update(now time.Time, nodes []string) {
	if len(d.nodes) == 0 || !sets.New(nodes...).HasAll(d.nodes...) {
		d.advancedAt = now
	}
	d.nodes = nodes
}

// stall returns a warning if the replacements do not advance.
func (d *drift) stall(now time.Time) string {
	if len(d.nodes) == 0 || now.Sub(d.advancedAt) < stalledAfter {
		return ""
	}
	return fmt.Sprintf("Nodes that have drifted: %d; none was replaced for %s. Unlike Karpenter, Drover stays within spec.limits, and waits for Jobs, pods "+
		"without a controller and pods that are not safe to evict. For the reason, run: kubectl drover why node/%s", len(d.nodes), stalledAfter, slices.Min(d.nodes))
}
