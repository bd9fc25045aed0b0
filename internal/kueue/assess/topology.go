package assess

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// This file finds the label of a topology that new nodes lack. That is no reason to refuse a launch, as clouds add some labels only to
// running nodes.

// missingLabel returns Result.MissingLabel.
func missingLabel(w *Workload, a *Result, world World) string {
	for _, set := range w.ConcernedSets() {
		for _, key := range set.topologyLabels() {
			newNodesLack := func() bool { return world.newNodesLack(key, set) }
			if !a.hasRoomWith(key, set) && cached(&world, w, query{topic: "label", set: set.Name, about: key}, newNodesLack) {
				return key
			}
		}
	}
	return ""
}

// topologyLabels returns the labels that each node of the pods has to have, besides the host name.
func (p *PodSet) topologyLabels() []string {
	keys := slices.Clone(p.Levels)
	if p.Gang() {
		keys = append(keys, p.Profile.Group.TopologyKey)
	}
	for _, layer := range p.Slices {
		keys = append(keys, layer.Key)
	}
	return slices.DeleteFunc(keys, func(key string) bool { return key == "" || key == corev1.LabelHostname })
}

// hasRoomWith reports whether all pods of the set have room on nodes with a label.
func (a *Result) hasRoomWith(key string, set *PodSet) bool {
	var pods int32
	for _, share := range nodefit.Shares(a.Room) {
		if _, labelled := share.Node.Labels[key]; labelled && share.Set == set.Name {
			pods += share.Pods
		}
	}
	return pods == set.Count
}

// newNodesLack reports whether offerings match the set, and neither they nor the nodes that were launched have a label.
func (w *World) newNodesLack(key string, set *PodSet) bool {
	exists := capacity.Requirement{Key: key, Operator: capacity.OperatorExists}
	matching := w.Matching(set)
	if len(matching) == 0 || slices.ContainsFunc(matching, func(o *Offering) bool { return o.Template.CouldMeet(exists) }) {
		return false
	}
	return !slices.ContainsFunc(w.Nodes, func(n podneeds.Template) bool {
		return exists.Matches(n.Labels) && podneeds.IsManaged(n.Labels) && set.Profile.MatchesLabels(n.Labels)
	})
}

// offeringsWithout returns Result.OfferingsText.
func (w *World) offeringsWithout(key string) string {
	exists := capacity.Requirement{Key: key, Operator: capacity.OperatorExists}
	if slices.ContainsFunc(w.Offerings, func(o Offering) bool { return o.Template.CouldMeet(exists) }) {
		return "matching offering"
	}
	return "offering"
}
