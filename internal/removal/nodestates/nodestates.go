// Package nodestates tells the autoscaler which machines have no working Node. The manager and the simulator both use it. It reads no cluster
// itself, and never calls a machine absent that one of the Nodes might belong to. Start reading at Of.
package nodestates

import (
	"cmp"
	"iter"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// Upcoming is a machine of the feed.
type Upcoming struct {
	ID string
	// Launched: the feed has what identifies its Node.
	Launched bool
}

// Of describes the Nodes. ownerOf returns the machine of a Node without its label; empty if that is unknown.
func Of(nodes iter.Seq[*corev1.Node], late LateTaints, upcoming []Upcoming, ownerOf func(*corev1.Node) string) *fleetpb.NodeStates {
	out, present, unidentified := &fleetpb.NodeStates{}, sets.New[string](), false
	for node := range nodes {
		managed := capacity.IsManaged(node.Labels)
		if managed {
			out.Managed++
		}
		machine := cmp.Or(node.Labels[fleetv1alpha1.LabelMachine], ownerOf(node))
		present.Insert(machine)
		switch {
		case machine == "":
			unidentified = unidentified || managed && capacity.IsReady(node)
		case !capacity.IsReady(node):
			out.NotReady = append(out.NotReady, machine)
		case cordoned(node), len(late[node.Name]) > 0:
			out.Cordoned = append(out.Cordoned, machine)
		}
	}
	for _, m := range upcoming {
		if !present.Has(m.ID) && (m.Launched || !unidentified) {
			out.Absent = append(out.Absent, m.ID)
		}
	}
	slices.Sort(out.Absent)
	slices.Sort(out.NotReady)
	slices.Sort(out.Cordoned)
	return out
}

func cordoned(node *corev1.Node) bool {
	return node.Spec.Unschedulable && drain.ReclaimOf(node) == "" || drain.Closed(node)
}

// Differ reports whether a change of a Node is worth a roll-up.
func Differ(before, after *corev1.Node) bool {
	return capacity.IsManaged(after.Labels) && (capacity.IsReady(before) != capacity.IsReady(after) || cordoned(before) != cordoned(after))
}
