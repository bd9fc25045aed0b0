package allocation

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// maxTemplates bounds the templates of machines in a roll-up, and maxError the text of an error.
const maxTemplates, maxError = 32, 300

// Supplies returns the devices of a roll-up; nil without classes. offered are the templates of the feed.
func Supplies(classes *Classes, needs []podneeds.Need, offered []*fleetpb.DeviceTemplate, machines Machines) *fleetpb.ClusterDevices {
	if classes == nil {
		return nil
	}
	out := &fleetpb.ClusterDevices{}
	units := classes.unitsOf(needs)
	for _, t := range offered {
		state{inventory: unpack(t.GetPools()), classes: classes}.addClasses(units)
	}
	byID := map[string]*fleetpb.DeviceSupply{}
	templates := map[string]*inventory{}
	add := func(id string, packed []byte, count int32) *fleetpb.DeviceSupply {
		if byID[id] == nil {
			templates[id] = unpack(packed)
			byID[id] = state{inventory: templates[id], classes: classes}.supply(units)
			byID[id].Template = &fleetpb.DeviceTemplate{Id: id, Devices: count}
		}
		return byID[id]
	}
	for _, t := range offered {
		add(t.GetId(), t.GetPools(), t.GetDevices())
	}
	groups, undescribed := groupMachines(machines.Hardware, classes.selectorsOf(units))
	for _, g := range groups {
		_, known := byID[g.ID]
		supply := add(g.ID, g.Packed, g.Devices)
		supply.Machines = g.machines
		if !known {
			supply.Template.Pools = g.Packed
		}
	}
	out.Undescribed = undescribed
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		out.Supplies = append(out.Supplies, byID[id])
	}
	for _, unit := range slices.Sorted(maps.Keys(units)) {
		if class, found := classes.hints[corev1.ResourceName(unit)]; found {
			out.Classes = append(out.Classes, &fleetpb.DeviceClass{Resource: unit, Name: class.Name, Vendors: class.Vendors})
		}
	}
	classes.addTainted(out, units, templates, machines)
	return out
}

// unitsOf returns the claims of the needs, and one device of each class that they name.
func (c *Classes) unitsOf(needs []podneeds.Need) map[string]demand {
	units := map[string]demand{}
	add := func(name corev1.ResourceName) { units[string(name)] = demand{direct: capacity.Resources{name: 1}} }
	for i := range needs {
		p := &needs[i].Profile
		if p.Devices != nil {
			units[p.Devices.ID] = demand{own: p.Devices}
			claims, _ := decode(p.Devices) // its supply has the error
			for _, r := range requestsOf(claims) {
				for _, a := range r.alternatives {
					if class := c.byName[a.DeviceClassName]; class != nil {
						add(devices.ResourceOf(class))
					}
				}
			}
		}
		for name := range p.Resources {
			if c.byResource[name] != nil {
				add(name)
			}
		}
	}
	return units
}

// addClasses adds a unit for each class of the node's devices. They show what its drivers provide, also while no need uses it.
func (s state) addClasses(units map[string]demand) {
	for name := range s.classes.hints {
		if s.has(s.classes.byResource[name].Name) {
			units[string(name)] = demand{direct: capacity.Resources{name: 1}}
		}
	}
}

// supply returns what an empty node has for the units.
func (s state) supply(units map[string]demand) *fleetpb.DeviceSupply {
	out := &fleetpb.DeviceSupply{Amounts: map[string]int64{}, Errors: map[string]string{}}
	var all []footprint
	for _, unit := range slices.Sorted(maps.Keys(units)) {
		u := s.unit(unit, units[unit])
		if !u.known {
			continue
		}
		out.Amounts[unit] = u.amount
		if u.err != nil {
			text := u.err.Error()
			out.Errors[unit] = strings.ToValidUTF8(text[:min(len(text), maxError)], "")
		}
		all = append(all, u.footprints...)
	}
	out.Limits = s.limits(all)
	return out
}

// unit is the part of a supply for one unit.
type unit struct {
	// known: the node has devices of its classes.
	known      bool
	amount     int64
	footprints []footprint
	err        error
}

func (s state) unit(name string, d demand) unit {
	type key question
	return cached(key(s.question(d, maxPods)), func() unit {
		if (d.own != nil && !s.knows(d.own)) || (d.own == nil && !s.has(s.classes.byResource[corev1.ResourceName(name)].Name)) {
			return unit{}
		}
		a := s.fill(d, maxPods)
		claims, _ := d.claims(s.classes) // the answer has the error
		u := unit{known: true, amount: int64(len(a.pods)), footprints: s.footprints(name, claims, a), err: a.failure()}
		if d.own == nil && len(a.pods) == maxPods { // a container may request many devices
			u.amount = max(u.amount, int64(len(u.footprints[0].among)))
		}
		return u
	})
}

// group is machines with equal devices.
type group struct {
	*devices.Template
	machines []string
}

// groupMachines returns the largest groups, and the other machines.
func groupMachines(machines map[string]*Hardware, selectors string) (groups []*group, undescribed []string) {
	byID := map[string]*group{}
	for _, machine := range slices.Sorted(maps.Keys(machines)) {
		g := &group{Template: machines[machine].templateFor(selectors)}
		if g.Template == nil {
			undescribed = append(undescribed, machine)
			continue
		}
		if byID[g.ID] == nil {
			byID[g.ID] = g
			groups = append(groups, g)
		}
		byID[g.ID].machines = append(byID[g.ID].machines, machine)
	}
	slices.SortStableFunc(groups, func(a, b *group) int { return cmp.Compare(len(b.machines), len(a.machines)) })
	described := min(len(groups), maxTemplates)
	for _, g := range groups[described:] {
		undescribed = append(undescribed, g.machines...)
	}
	return groups[:described], undescribed
}

// selectorsOf returns the expressions of the classes and of the units' claims.
func (c *Classes) selectorsOf(units map[string]demand) string {
	expressions := sets.New[string]()
	for _, class := range c.byName {
		expressions.Insert(expressionsOf(class.Spec.Selectors))
	}
	for _, d := range units {
		claims, _ := d.claims(c) // its supply has the error
		for _, r := range requestsOf(claims) {
			for _, a := range r.alternatives {
				expressions.Insert(expressionsOf(a.Selectors))
			}
		}
	}
	return strings.Join(sets.List(expressions), "")
}
