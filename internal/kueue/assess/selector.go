package assess

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// This file keeps the pods of one set off the nodes that another set of their workload needs. The scheduler places one pod at a time, and
// prefers large nodes. So it would put a head on a GPU node that was launched for a worker.

// placedSet has where an assessment has put the pods of a set.
type placedSet struct {
	*PodSet
	nodes     []*fit.Node
	offerings []*Offering
}

// separatingSelector returns a node selector that keeps a pod set off the nodes on which it would displace other pods. It returns nil if there
// are no such nodes, or if no label distinguishes them from the set's own nodes. If several labels do, it takes the label that matches most
// offerings, so that a lost pod can still get a node.
func separatingSelector(set placedSet, shares []nodefit.Share, world World) labels.Set {
	avoided := displaces(set, shares)
	var own []map[string]string
	for _, n := range set.nodes {
		own = append(own, n.Labels)
	}
	for _, o := range set.offerings {
		own = append(own, o.Template.Labels)
	}
	if len(avoided) == 0 || len(own) == 0 {
		return nil
	}
	var best labels.Set
	most := -1
	for _, key := range slices.Concat([]string{corev1.LabelInstanceTypeStable}, slices.Sorted(maps.Keys(own[0]))) {
		value := own[0][key]
		_, pinned := set.Pinned[key]
		isUniqueToNode := key == corev1.LabelHostname || key == fleetv1alpha1.LabelMachine
		if value == "" || pinned || isUniqueToNode {
			continue
		}
		differsOnOwnNodes := slices.ContainsFunc(own, func(of map[string]string) bool { return of[key] != value })
		if differsOnOwnNodes || slices.ContainsFunc(avoided, func(n *fit.Node) bool { return n.Labels[key] == value }) {
			continue
		}
		if offerings := world.offeringsWith(key, value); offerings > most {
			best = labels.Set{key: value}
			most = offerings
		}
	}
	return best
}

func (w *World) offeringsWith(key, value string) (n int) {
	for i := range w.Offerings {
		if w.Offerings[i].Template.Labels[key] == value {
			n++
		}
	}
	return n
}

// displaces returns the nodes on which a pod of the set would take the place of other pods, which cannot use the set's own nodes instead.
func displaces(set placedSet, shares []nodefit.Share) (nodes []*fit.Node) {
	pods := []nodefit.PodSet{set.OnNodes(fleetv1alpha1.AtomicWaive)}
	filled := map[*fit.Node]*fit.Node{}
	for _, s := range shares {
		if filled[s.Node] == nil {
			filled[s.Node] = fit.Together([]fit.Node{*s.Node})[0]
		}
		filled[s.Node].Take(s.Pod, s.Pods)
	}
	for _, s := range shares {
		if s.Set == set.Name || !nodefit.Suits(s.Node, pods) || nodefit.Suits(filled[s.Node], pods) {
			continue
		}
		if !slices.ContainsFunc(set.nodes, func(n *fit.Node) bool { return nodefit.Suits(n, []nodefit.PodSet{{Profile: s.Pod.Profile}}) }) {
			nodes = append(nodes, s.Node)
		}
	}
	return nodes
}
