package karpenter

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// This file finds the NodePools for whose pods Karpenter would launch nodes, and Drover might not. Karpenter keeps these, or gets them back.

const (
	labelPlacementGroup = groupAWS + "/placement-group-id"
	// discoveryPeriod is how often the optional kind NodeOverlay is looked for.
	discoveryPeriod = time.Minute
)

// support is the result for a NodePool.
type support struct {
	// overlays are those from which lacking and notes were made.
	overlays byName
	lacking  string
	notes    []string
	// group is the node class's placement group, and strategy what NodeClaims have shown about it.
	group    string
	strategy strategy
}

type strategy int

const (
	unknownStrategy strategy = iota
	withoutPartitions
	withPartitions
)

// strategyOf returns what a NodeClaim shows about the placement group of its node class.
func strategyOf(claim *unstructured.Unstructured) strategy {
	if label(claim, labelPlacementGroup) == "" {
		return unknownStrategy
	}
	if _, has := claim.GetLabels()[nodepool.LabelPartition]; has {
		return withPartitions
	}
	return withoutPartitions
}

// checkOfferings follows a change of the NodePool's offerings, or of the overlays.
func (s *poolState) checkOfferings(overlays byName) {
	overlaid, notes := s.parsed.Overlaid(overlays, s.offerings)
	s.support.overlays = overlays
	s.support.notes = notes
	s.support.lacking = cmp.Or(s.types.unsupported, overlaid, s.parsed.AllowsUnknown(s.types.unknown))
}

// checkPlacement follows the placement group. Its strategy is in no object but the NodeClaims.
func (s *poolState) checkPlacement(shown strategy) {
	if s.types.class == nil {
		return
	}
	selector, _, _ := unstructured.NestedStringMap(s.types.class.Object, "spec", "placementGroupSelector")
	if group := cmp.Or(selector["id"], selector["name"]); group != s.support.group {
		s.support.group = group
		s.support.strategy = unknownStrategy
	}
	s.support.strategy = cmp.Or(shown, s.support.strategy)
}

// reason returns why Drover does not support the NodePool; empty if it does.
func (s support) reason() string {
	const field = "its node class has spec.placementGroupSelector: %q: "
	switch {
	case s.lacking != "" || s.group == "" || s.strategy == withoutPartitions:
		return s.lacking
	case s.strategy == withPartitions:
		return fmt.Sprintf(field+"Drover does not choose partitions", s.group)
	}
	return fmt.Sprintf(field+"Drover waits until a node shows that the group has no partitions", s.group)
}

// overlays follows the NodeOverlays, if the cluster has that kind.
type overlays struct {
	watches  *watches
	served   bool
	lookedAt time.Time
}

// list returns them by name. While they cannot be read, there are none.
func (o *overlays) list(ctx context.Context, now time.Time) byName {
	if !o.served && now.Sub(o.lookedAt) >= discoveryPeriod {
		_, err := o.watches.mapper.KindFor(nodeOverlays)
		o.served = err == nil
		o.lookedAt = now
	}
	if !o.served {
		return nil
	}
	all, _ := o.watches.list(ctx, nodeOverlays)
	return all
}
