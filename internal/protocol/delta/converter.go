package delta

import (
	"maps"
	"reflect"
	"slices"

	"k8s.io/utils/ptr"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// Converter converts the consecutive roll-ups of one sender. A row or a machine that has not changed keeps its message, so that later steps
// can skip it by its pointer. Neither the arguments nor these messages may be modified afterwards.
//
// The zero value is ready for use. A Converter is not safe for concurrent use.
type Converter struct {
	// needs are those of the last snapshot, and rows their messages.
	needs    []podneeds.Need
	rows     []*fleetpb.CapacityNeed
	standing []*fleetpb.MachinePods
}

// Snapshot has the result of wire.SnapshotToProto.
func (c *Converter) Snapshot(s podneeds.Snapshot) *fleetpb.ClusterCapacityNeeds {
	rows := slices.Grow([]*fleetpb.CapacityNeed(nil), len(s.Needs))
	last := 0
	for i := range s.Needs {
		need := &s.Needs[i]
		for last < len(c.needs) && podneeds.CompareNeeds(&c.needs[last], need) < 0 {
			last++
		}
		if last < len(c.needs) && sameNeed(&c.needs[last], need) {
			rows = append(rows, c.rows[last])
		} else {
			rows = append(rows, wire.NeedToProto(*need))
		}
	}
	c.needs = s.Needs
	c.rows = rows
	s.Needs = nil
	out := wire.SnapshotToProto(s)
	out.Needs = rows
	return out
}

// sameNeed is many times as fast as reflect.DeepEqual. The ID stands for the profile, except for the size of its group.
func sameNeed(a, b *podneeds.Need) bool {
	sameCounts := a.Count == b.Count && a.Pending == b.Pending && a.Headroom == b.Headroom && a.Volumes == b.Volumes
	if a.ID != b.ID || !sameCounts || !ptr.Equal(a.Profile.Group, b.Profile.Group) {
		return false
	}
	sameAffinity := len(a.NodeAffinity)+len(b.NodeAffinity) == 0 || reflect.DeepEqual(a.NodeAffinity, b.NodeAffinity)
	return sameAffinity && slices.Equal(a.Sets, b.Sets) && maps.EqualFunc(a.Elsewhere, b.Elsewhere, maps.Equal) &&
		maps.EqualFunc(a.Others, b.Others, maps.Equal) && maps.EqualFunc(a.Barred, b.Barred, slices.Equal)
}

// Survey has the result of wire.SurveyToProto.
func (c *Converter) Survey(s podneeds.Survey) []*fleetpb.MachinePods {
	c.standing = shareEntries(c.standing, wire.SurveyToProto(s))
	return c.standing
}
