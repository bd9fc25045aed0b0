package assess

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/reservationmark"
)

// This file has what the check adds to the pods of a workload: tolerations, a node selector and the reservation.

// maxTolerations is how many tolerations Kueue's API allows in one update.
const maxTolerations = 8

// updates returns what the pods of each set need to run on the nodes that were found for them. It does not tie them to these nodes, or a lost
// pod could not go to another offering of its flavors. Only the dispatcher's choice and the result of separatingSelector become a node selector.
func updates(w *Workload, world World, used map[string][]*Offering, placed []nodefit.Placement) []kueue.PodSetUpdate {
	if w.HasPods {
		return nil // added pods get no tolerations, and stay gated if a node selector contradicts theirs
	}
	taints := map[string][]corev1.Taint{}
	for name, offerings := range used {
		for _, o := range offerings {
			taints[name] = append(taints[name], o.Template.Taints...)
		}
	}
	shares := nodefit.Shares(placed)
	nodes := map[string][]*fit.Node{}
	for _, share := range shares {
		nodes[share.Set] = append(nodes[share.Set], share.Node)
		taints[share.Set] = append(taints[share.Set], share.Node.Taints...)
	}
	var out []kueue.PodSetUpdate
	for _, set := range w.ConcernedSets() {
		u := kueue.PodSetUpdate{Name: kueue.PodSetReference(set.Name), Tolerations: podsets.DeviceTolerations(&set.Profile, taints[set.Name])}
		for _, t := range set.ExtraTolerations {
			if !slices.Contains(u.Tolerations, t) {
				u.Tolerations = append(u.Tolerations, t)
			}
		}
		if len(w.PodSets) > 1 && !set.PlacedByKueue {
			u.NodeSelector = separatingSelector(placedSet{PodSet: set, nodes: nodes[set.Name], offerings: used[set.Name]}, shares, world)
		}
		for key, value := range set.Chosen {
			if _, selected := set.Pinned[key]; !selected { // Kueue rejects changes of existing keys
				u.NodeSelector = labels.Merge(u.NodeSelector, labels.Set{key: value})
			}
		}
		// Tolerations for reserved nodes come first. If there are too many, the pods cannot use the other nodes, but the API
		// server accepts the update.
		u.Tolerations = u.Tolerations[:min(len(u.Tolerations), maxTolerations)]
		if len(u.NodeSelector) > 0 || len(u.Tolerations) > 0 {
			out = append(out, u)
		}
	}
	return out
}

// ReservationID returns the name under which the check writes its reservation for the workload. That is usually the name of the check. But the
// template of a copied job, or of an elastic job that has grown, has the annotation of an earlier workload. Kueue does not let a check change
// that annotation, so such a workload gets a name of its own.
func (w *Workload) ReservationID(check string) string {
	if w.Replaces || w.HasOldReservation {
		return check + "-" + string(w.UID)
	}
	return check
}

// WriteReservation adds the annotation to all pod sets that the check applies to.
func WriteReservation(us []kueue.PodSetUpdate, check string, w *Workload, nodes map[string]int32) []kueue.PodSetUpdate {
	name := reservationmark.Annotation(w.ReservationID(check))
	for i := range w.PodSets {
		set := &w.PodSets[i]
		if !set.Concerned || set.Count+set.Started == 0 {
			continue
		}
		m := reservationmark.Mark{Workload: w.UID, QuotaReservedAt: w.QuotaReservedAt.Unix(), PodSet: set.Name, Nodes: nodes, Started: set.Started}
		nodes = nil
		if _, there := set.Annotated[name]; !there {
			us = m.Put(us, name)
		}
	}
	return us
}

// ExtraTolerations returns the tolerations that the pods of a set get for the nodes of offerings, and for the taints of existing nodes.
// It does not matter which nodes have these: a toleration opens no node that the pods do not select.
func ExtraTolerations(set *PodSet, offerings []Offering, ofNodes []corev1.Taint) []corev1.Toleration {
	var taints []corev1.Taint
	for i := range offerings {
		if meets(&offerings[i].Template, &set.Profile) {
			taints = append(taints, offerings[i].Template.Taints...)
		}
	}
	return podsets.DeviceTolerations(&set.Profile, append(taints, ofNodes...))
}
