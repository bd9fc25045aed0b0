package poolset

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// Market has the instance types and prices from which NodePools choose.
type Market struct {
	// EC2 and Settings are for the NodePools with an EC2NodeClass.
	EC2      *ec2.Market
	Settings ec2.Settings
	// Listed are the offerings of a price list, for all other NodePools.
	Listed []provider.Offering
}

// Pool is a NodePool with at least one offering.
type Pool struct {
	*nodepool.Pool
	Offered []provider.Offering
}

// Offerings returns the NodePools that Drover would manage, sorted by name, and adds a note for each other one. known is false if no instance
// types are known for any NodePool.
func (s *Set) Offerings(m Market) (pools []Pool, known bool) {
	for _, name := range slices.Sorted(maps.Keys(s.Pools)) {
		pool, err := nodepool.Parse(s.Pools[name])
		if err != nil {
			s.Note("%v", err)
			continue
		}
		for _, note := range pool.Notes {
			s.Note("NodePool %s: %s", name, note)
		}
		known = known || s.Classes[pool.Class.Name] != nil || m.Listed != nil
		offerings, err := s.offeringsOf(pool, m)
		if err != nil {
			s.Note("NodePool %s is left out: %v", name, err)
		}
		if len(offerings) > 0 {
			pools = append(pools, Pool{Pool: pool, Offered: offerings})
		}
	}
	return pools, known
}

// offeringsOf returns the offerings of a NodePool, or why Karpenter would keep it.
func (s *Set) offeringsOf(pool *nodepool.Pool, m Market) ([]provider.Offering, error) {
	types, err := s.typesFor(pool, m)
	if err != nil {
		return nil, err
	}
	offerings := pool.Offerings(types)
	if len(offerings) == 0 && !pool.Static {
		return nil, errors.New(pool.Unmet(types))
	}
	if slices.Contains(s.Partitioned, pool.Name) {
		return nil, errors.New("its placement group has partitions")
	}
	unsupported, notes := pool.Overlaid(s.Overlays, offerings)
	if unsupported != "" {
		return nil, errors.New(unsupported)
	}
	for _, note := range notes {
		s.Note("%s", note)
	}
	return offerings, nil
}

// typesFor returns the offerings of a NodePool's class.
func (s *Set) typesFor(pool *nodepool.Pool, m Market) ([]provider.Offering, error) {
	const field = "spec.template.spec.nodeClassRef"
	class := s.Classes[pool.Class.Name]
	switch onAWS := pool.Class.Group == EC2ClassKind.Group; {
	case pool.Class.Group == "eks.amazonaws.com":
		return nil, fmt.Errorf("%s.group: %q: Drover does not work with EKS Auto Mode", field, pool.Class.Group)
	case !onAWS && m.Listed == nil:
		return nil, fmt.Errorf("%s.kind: %q: its instance types have to be in a file for --prices", field, pool.Class.Kind)
	case !onAWS:
		return m.Listed, nil
	case class == nil:
		return nil, fmt.Errorf("%s.name: %q: this EC2NodeClass was not found", field, pool.Class.Name)
	case slices.Contains(s.ClassesFromFiles, pool.Class.Name):
		class = ec2.Assume(class, m.EC2.Zones())
	}
	if reason := ec2.Unsupported(class); reason != "" {
		return nil, errors.New(reason)
	}
	if advice := pool.AllowsUnknown(ec2.Unknown(class, m.EC2, m.Settings)); advice != "" {
		return nil, errors.New(advice)
	}
	types, notes, err := ec2.Offerings(class, m.EC2, m.Settings)
	for _, note := range notes {
		s.Note("%s", note)
	}
	return types, err
}
