package assess

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/dra"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// This file names the taint that keeps a workload off nodes that it could use otherwise.

// taintNote returns the note for a workload without capacity; empty if no taint is in its way.
func taintNote(w *Workload, a *Result, world World) string {
	if len(a.Lacking) == 0 || (!a.LacksRoom() && a.Reason != ReasonPodTooLarge) {
		return ""
	}
	set := a.Lacking[0]
	taint, of := taintOfOffering(set, a.Reason, world)
	if taint == nil {
		taint, of = taintOfNode(w, set, world)
	}
	if taint == nil {
		return ""
	}
	return fmt.Sprintf("; the pods do not tolerate the taint %s of %s: to allow that, add it to the tolerations of flavor %s", taint.ToString(), of, set.Flavor)
}

func (p *PodSet) untolerated(taints []corev1.Taint) *corev1.Taint {
	return podneeds.FirstUntolerated(slices.Concat(p.Profile.Tolerations, p.Extra), taints)
}

// taintOfOffering returns a taint of a hint that suits the pods otherwise, and the name of the hint. If no other hint matches, the size
// does not matter, as the message would blame the labels.
func taintOfOffering(set *PodSet, reason string, world World) (*corev1.Taint, string) {
	for i := range world.Hints {
		h := &world.Hints[i]
		if len(h.Template.Taints) == 0 || !meets(&h.Template, &set.Profile) {
			continue
		}
		taint := set.untolerated(h.Template.Taints)
		if taint != nil && (reason == ReasonNoOffering || dra.LargeEnough(h.Node(), &set.Profile)) {
			return taint, h.Name
		}
	}
	return nil, ""
}

// taintOfNode returns a taint of a Ready node that has room for a pod, and the words for that node.
func taintOfNode(w *Workload, set *PodSet, world World) (*corev1.Taint, string) {
	tolerant := nodefit.PodSet{Profile: set.Profile}
	tolerant.Profile.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	for _, n := range world.Taken.For(w.StrictQueue, []nodefit.PodSet{tolerant}).Ready().Members() {
		if taint := set.untolerated(n.Taints); taint != nil && !slices.ContainsFunc(n.Taints, isTemporary) {
			return taint, "node " + n.Name
		}
	}
	return nil, ""
}

// isTemporary reports whether Kubernetes or Drover has set a taint for the state of a node. No flavor should tolerate it.
func isTemporary(t corev1.Taint) bool {
	return strings.HasPrefix(t.Key, "node.kubernetes.io/") || strings.HasPrefix(t.Key, fleetv1alpha1.GroupName+"/")
}
