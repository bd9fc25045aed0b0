package assess

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/nodetaints"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/describe"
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
	return cached(&world, w, query{topic: "taint", set: set.Name, about: a.Reason}, func() string { return describeTaint(w, set, a.Reason, world) })
}

func describeTaint(w *Workload, set *PodSet, reason string, world World) string {
	taint, of := taintOfOffering(set, reason, world)
	if taint == nil {
		taint, of = taintOfNode(w, set, world)
	}
	if taint == nil {
		return ""
	}
	return fmt.Sprintf("; the pods do not tolerate the taint %s of %s: to allow that, add it to the tolerations of flavor %s", taint.ToString(), of, set.Flavor)
}

func (p *PodSet) untolerated(taints []corev1.Taint) *corev1.Taint {
	return podneeds.FirstUntolerated(slices.Concat(p.Profile.Tolerations, p.ExtraTolerations), taints)
}

// taintOfOffering returns a taint of an offering that suits the pods otherwise, and the name of the offering. If no other offering matches, the size
// does not matter, as the message would blame the labels.
func taintOfOffering(set *PodSet, reason string, world World) (*corev1.Taint, string) {
	advisable := world.adviceFor(set)
	for i := range world.Offerings {
		o := &world.Offerings[i]
		if len(o.Template.Taints) == 0 || !meets(&o.Template, &set.Profile) {
			continue
		}
		taint := set.untolerated(o.Template.Taints)
		if taint != nil && (reason == ReasonNoOffering || dra.LargeEnough(o.Node(), &set.Profile)) && advisable(o.Template.Taints) {
			return taint, o.Name
		}
	}
	return nil, ""
}

// taintOfNode returns a taint of a Ready node that has room for a pod, and the words for that node.
func taintOfNode(w *Workload, set *PodSet, world World) (*corev1.Taint, string) {
	advisable := world.adviceFor(set)
	tolerant := nodefit.PodSet{Profile: set.Profile}
	tolerant.Profile.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	for _, n := range world.Taken.For(w.StrictQueue, []nodefit.PodSet{tolerant}).Ready().Members() {
		if taint := set.untolerated(n.Taints); taint != nil && advisable(n.Taints) {
			return taint, "node " + n.Name
		}
	}
	return nil, ""
}

// adviceFor returns a function that reports whether the flavor of a set should tolerate all taints of a node.
func (w *World) adviceFor(set *PodSet) func([]corev1.Taint) bool {
	keepsOut := map[string]bool{}
	return func(taints []corev1.Taint) bool {
		return !slices.ContainsFunc(taints, func(t corev1.Taint) bool {
			if _, known := keepsOut[t.Key]; !known {
				keepsOut[t.Key] = isOfSystem(t) || w.isForOtherPods(corev1.ResourceName(t.Key), set)
			}
			return keepsOut[t.Key] && set.untolerated([]corev1.Taint{t}) != nil
		})
	}
}

// isOfSystem reports whether a taint shows the state of a node, or keeps it for the control plane.
func isOfSystem(t corev1.Taint) bool {
	return nodetaints.IsTemporary(t) || strings.HasPrefix(t.Key, fleetv1alpha1.GroupName+"/") ||
		t.Key == "node-role.kubernetes.io/control-plane" || t.Key == "node-role.kubernetes.io/master"
}

// isForOtherPods reports whether a name is a device that the pods do not request, and they match nodes or offerings without it. If they match
// none, the device's taint is the reason why they wait. Pods with claims may use any device.
func (w *World) isForOtherPods(name corev1.ResourceName, set *PodSet) bool {
	if !describe.IsDevice(name) || set.Profile.Resources[name] > 0 || set.Profile.Devices != nil {
		return false
	}
	var exists, hasOthers bool
	for i := range w.Nodes {
		has := w.Nodes[i].Allocatable[name] > 0
		exists = exists || has
		hasOthers = hasOthers || (!has && set.Profile.MatchesLabels(w.Nodes[i].Labels))
	}
	for i := range w.Offerings {
		has := w.Offerings[i].Template.Allocatable[name] > 0
		exists = exists || has
		hasOthers = hasOthers || (!has && meets(&w.Offerings[i].Template, &set.Profile))
	}
	return exists && hasOthers
}
