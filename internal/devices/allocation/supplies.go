package allocation

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/devices"
)

// Hardware is what a roll-up needs of a node's slices. It never changes, so a caller keeps it until the slices change.
type Hardware struct {
	published []*resourcev1.ResourceSlice
	// template is equal for nodes with the same kind of devices; nil if they are too many for one. identifiers are the values that it lacks.
	template    *devices.Template
	identifiers []string
}

// HardwareOf returns nil if the slices have no devices.
func HardwareOf(published []*resourcev1.ResourceSlice) *Hardware {
	pools := devices.PoolsOf(published)
	if len(pools) == 0 {
		return nil
	}
	pools, identifiers := devices.Anonymize(pools)
	return &Hardware{published, pack(pools), identifiers}
}

// Equal reports whether two nodes have the same devices. Either may be nil.
func (h *Hardware) Equal(other *Hardware) bool {
	if h == nil || other == nil {
		return h == other
	}
	return h.template == other.template && slices.Equal(h.identifiers, other.identifiers)
}

// pack returns one object for equal pools; nil if they are invalid.
func pack(pools []devices.Pool) *devices.Template {
	type key string
	text, _ := json.Marshal(pools) // if it fails, Pack does, too
	return cached(key(digest(string(text))), func() *devices.Template {
		t, _ := devices.Pack(pools)
		return t
	})
}

// maxTemplates bounds the templates of machines in a roll-up, and maxError the text of an error.
const maxTemplates, maxError = 32, 300

// Supplies returns the devices of a roll-up; nil without classes. offered are the templates of the feed, and machines are by ID.
func Supplies(classes *Classes, needs []capacity.Need, offered []*fleetpb.DeviceTemplate, machines map[string]*Hardware) *fleetpb.ClusterDevices {
	if classes == nil {
		return nil
	}
	out, units := &fleetpb.ClusterDevices{}, classes.unitsOf(needs)
	for _, t := range offered {
		state{inventory: unpack(t.GetPools()), classes: classes}.addClasses(units)
	}
	byID := map[string]*fleetpb.DeviceSupply{}
	add := func(id string, packed []byte, count int32) *fleetpb.DeviceSupply {
		if byID[id] == nil {
			byID[id] = state{inventory: unpack(packed), classes: classes}.supply(units)
			byID[id].Template = &fleetpb.DeviceTemplate{Id: id, Devices: count}
		}
		return byID[id]
	}
	for _, t := range offered {
		add(t.GetId(), t.GetPools(), t.GetDevices())
	}
	groups, undescribed := groupMachines(machines, literalsOf(units))
	for _, g := range groups {
		_, known := byID[g.ID]
		supply := add(g.ID, g.Packed, g.Devices)
		if supply.Machines = g.machines; !known && !g.particular {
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
	return out
}

// unitsOf returns the claims of the needs, and one device of each class that they name.
func (c *Classes) unitsOf(needs []capacity.Need) map[string]demand {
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
	type key struct{ inventory, classes, unit string }
	return cached(key{s.id, s.classes.id, name}, func() unit {
		if d.own != nil && !s.knows(d.own) || d.own == nil && !s.has(s.classes.byResource[corev1.ResourceName(name)].Name) {
			return unit{}
		}
		a := s.fill(d)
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
	// particular: the template has the identifiers of one node's devices, as a claim names one of them.
	particular bool
}

// groupMachines returns the largest groups, and the other machines.
func groupMachines(machines map[string]*Hardware, literals sets.Set[string]) (groups []*group, undescribed []string) {
	byID := map[string]*group{}
	for _, machine := range slices.Sorted(maps.Keys(machines)) {
		h := machines[machine]
		g := &group{Template: h.template, particular: literals.HasAny(h.identifiers...)}
		if g.particular {
			g.Template = pack(devices.PoolsOf(h.published))
		}
		if g.Template == nil {
			undescribed = append(undescribed, machine)
			continue
		}
		if byID[g.ID] == nil {
			byID[g.ID], groups = g, append(groups, g)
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

// word matches what may be an identifier in a selector.
var word = regexp.MustCompile(`[\w.:/-]{8,}`)

// literalsOf returns the words in the claims of the units.
func literalsOf(units map[string]demand) sets.Set[string] {
	literals := sets.New[string]()
	for _, d := range units {
		if d.own != nil && d.own.Selective {
			literals.Insert(word.FindAllString(d.own.Claims, -1)...)
		}
	}
	return literals
}
