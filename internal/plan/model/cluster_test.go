package model

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const zoneKey = corev1.LabelTopologyZone

// cluster describes a problem with a pool of four cores in each of the zones a and b, and an Active machine of each pool.
type cluster struct {
	needs   []podneeds.Need
	daemons []podneeds.Daemon
	taints  []corev1.Taint
}

// need returns ten pending pods of one core.
func need(id string, change func(*podneeds.Profile)) podneeds.Need {
	n := podneeds.Need{ID: id, Count: 10, Pending: 10, Profile: podneeds.Profile{Resources: capacity.Resources{corev1.ResourceCPU: 1000}}}
	if change != nil {
		change(&n.Profile)
	}
	return n
}

func (c cluster) placement() *Placement {
	price := Limit{Left: 1000, UsedBy: func(pool *Pool) float64 { return pool.Price }}
	p := NewProblem(SpaceOf([]corev1.ResourceName{corev1.ResourceCPU}), []Limit{price})
	size := p.Space.Capacity(capacity.Resources{corev1.ResourceCPU: 4000})
	offering := &capacity.Offering{Name: "cpu", Taints: c.taints}
	for i, zone := range []string{"a", "b"} {
		labels := map[string]string{zoneKey: zone}
		pool := &Pool{PoolName: PoolName{"cpu", zone}, Index: i, Offering: offering, DomainLabels: labels, Zone: p.ZoneOf(labels), Price: 0.1, Cost: 0.1, Available: 100}
		pool.LimitUses = p.LimitUses.Of(pool)
		p.AllPools = append(p.AllPools, pool)
	}
	p.Tiers = SetTiers(p.AllPools)
	p.TopologyKeys = map[string]bool{zoneKey: true}
	p.AddNeeds(c.needs, size, func(string) bool { return false })
	shapes := p.ListPools(c.daemons, 1, func(*capacity.Offering) Vector { return size })
	for _, pool := range p.AllPools {
		node := NewDraft(pool).NodeSpec
		node.Machine = &Machine{ID: pool.Domain, PoolName: pool.PoolName, State: StateActive, RunningKnown: true}
		p.Machines = append(p.Machines, node)
	}
	p.Finish(shapes)
	return NewPlacement(p)
}
