package karpenter

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

// report returns what the users of each NodePool have to know.
func (t *takeover) report(now time.Time) (out []notice) {
	for name, s := range t.pools {
		add := func(kind, reason, format string, args ...any) {
			out = append(out, notice{pool: name, uid: s.object.GetUID(), kind: kind, reason: reason, message: fmt.Sprintf(format, args...)})
		}
		if choice := label(s.object, fleetv1alpha1.LabelManaged); choice != "" && choice != "true" && choice != "false" {
			add(corev1.EventTypeWarning, "NotHonoured", "metadata.labels[%s]: %q: must be true or false", fleetv1alpha1.LabelManaged, choice)
		}
		if !s.wanted && slices.Contains(t.kind.config.NodePools.Names, name) {
			add(corev1.EventTypeNormal, "NotTakenOver", "Karpenter keeps the NodePool: its label %s=false overrides nodePools.names", fleetv1alpha1.LabelManaged)
		}
		switch {
		case s.wanted && !s.taken && s.kept != "":
			add(corev1.EventTypeWarning, "NotTakenOver", "Karpenter keeps the NodePool: %s", s.kept)
		case !s.taken && nodepoollease.Taken(s.object) && s.failure == nil:
			add(corev1.EventTypeNormal, "GivenBack", "Karpenter launches and removes the NodePool's nodes again")
		case s.fallback.Reason != "" && s.action == nodepoollease.None:
			add(corev1.EventTypeWarning, nodepoollease.EventReason, nodepoollease.EventFormat, s.fallback.Reason)
		case s.taken && s.obstacle() != "" && s.action == nodepoollease.None:
			add(corev1.EventTypeWarning, "CannotLaunch", "Drover launches no nodes: %s", s.obstacle())
		case s.supply.active:
			add(corev1.EventTypeNormal, "TakenOver", "Drover launches and removes the NodePool's nodes. To protect a Node, annotate it with %s=true",
				podneeds.AnnotationNoScaleDown)
		case s.failure != nil && (s.taken || nodepoollease.Taken(s.object)):
			add(corev1.EventTypeWarning, reasonHandoverFailed, "%v", s.failure)
		}
		if s.taken && now.Sub(s.limitLostAt) < repeatAfter {
			add(corev1.EventTypeWarning, "LimitRemoved", "spec.limits[%s] was removed, and Drover adds it again. Let your GitOps tool ignore it. To give the "+
				"NodePool back, set the label %s=false", nodepool.LimitTakenOver, fleetv1alpha1.LabelManaged)
		}
		if !s.supply.active {
			continue
		}
		if stall := s.drift.stall(now); stall != "" {
			add(corev1.EventTypeWarning, "DriftStalled", "%s", stall)
		}
		for _, note := range t.notHonoured(s) {
			add(corev1.EventTypeWarning, "NotHonoured", "%s", note)
		}
	}
	return out
}

// notHonoured returns how Drover's nodes for a NodePool may differ from Karpenter's.
func (t *takeover) notHonoured(s *poolState) []string {
	notes := slices.Concat(s.parsed.Notes, s.types.notes, s.support.notes, t.types.prices.notes(s.parsed.Class))
	if note, launched := t.kind.narrow.Load(s.parsed.Name); launched && note != "" {
		notes = append(notes, note.(string))
	}
	weight := s.offerings[0].Weight
	for name, other := range t.pools {
		if !other.taken && len(other.offerings) > 0 && other.offerings[0].Weight < weight {
			notes = append(notes, fmt.Sprintf("spec.weight: %d: pods that also fit NodePool %s get their nodes there, until that is taken over, too", weight, name))
		}
	}
	return notes
}
