package nodetemplate

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// A correction needs several nodes. But if pods need a resource or a label that only one node shows, no second node would ever be launched.
// So that node justifies a launch for one of these pods. The new node then confirms the correction, or takes the place of the first as the
// offering's latest evidence, which ends the attempt.

// unconfirmed is what one running node has, and its corrected offering lacks. It is not stored.
type unconfirmed struct {
	resources capacity.Resources
	labels    map[string]string
	// domain is that of the node.
	domain string
}

// unconfirmedIn returns what the machine with an ID shows, or the newest one if the ID is empty. o is the corrected offering. It returns
// false if the machine shows nothing, or is gone.
func (s samples) unconfirmedIn(id string, o *provider.Offering) (u unconfirmed, found bool) {
	i := slices.IndexFunc(s, func(m *machine.Machine) bool { return id == "" || m.ID == id })
	if i < 0 {
		return u, false
	}
	m := s[i]
	u.domain = m.Domain
	for name, amount := range m.KnownAllocatable() {
		// Every node has storage and room for pods, also if the offering states none.
		if amount > 0 && o.Allocatable[name] == 0 && m.Allocatable[name] == 0 && name != storage && name != corev1.ResourcePods {
			maputil.Put(&u.resources, name, amount)
		}
	}
	if len(m.NodeLabels) > 0 {
		expected := inventory.LabelsIn(&o.Offering, m.Domain)
		for key, value := range m.NodeLabels {
			if _, has := expected[key]; !has && !setAtLaunch(o, key) && !s.differIn(m, key) {
				maputil.Put(&u.labels, key, value)
			}
		}
	}
	return u, len(u.resources)+len(u.labels) > 0
}

// differIn reports whether another node in the domain of m has another value of a label. Such a label probably names the node.
func (s samples) differIn(m *machine.Machine, key string) bool {
	return slices.ContainsFunc(s, func(other *machine.Machine) bool {
		value, has := other.NodeLabels[key]
		return has && other.Domain == m.Domain && value != m.NodeLabels[key]
	})
}

// addTo returns the offering with the resources and labels.
func (u unconfirmed) addTo(o provider.Offering) provider.Offering {
	o.Offering = nodelabels.Expand(o.Offering)
	o.Allocatable = o.Allocatable.Clone()
	maps.Copy(o.Allocatable, u.resources)
	o.Labels = labels.Merge(u.labels, o.Labels)
	return o
}

// usedBy returns the part that pods with the profile request or select.
func (u unconfirmed) usedBy(p *podneeds.Profile) unconfirmed {
	used := unconfirmed{domain: u.domain}
	for name, amount := range u.resources {
		if p.Resources[name] > 0 {
			maputil.Put(&used.resources, name, amount)
		}
	}
	if len(u.labels) == 0 {
		return used
	}
	var keys []string
	for _, r := range slices.Concat(p.Sets()...) {
		keys = append(keys, r.Key)
	}
	for _, s := range p.Spread {
		keys = append(keys, s.TopologyKey)
	}
	for _, key := range keys {
		if value, has := u.labels[key]; has {
			maputil.Put(&used.labels, key, value)
		}
	}
	return used
}

// needsTrial reports whether u has anything but the devices of DRA. DeviceTemplates learns those from one node.
func (u unconfirmed) needsTrial(reported *rollups.Devices) bool {
	for name := range u.resources {
		if reported == nil {
			return true
		}
		if _, ofClass := reported.Classes[name]; !ofClass {
			return true
		}
	}
	return len(u.labels) > 0
}

// Possible returns what the cluster's new nodes of an offering may be like: the result of Apply, and that with what a single node shows.
func (s *Corrections) Possible(o provider.Offering) []provider.Offering {
	o = s.Apply(o)
	if u, found := s.unconfirmed[o.Name]; found {
		return []provider.Offering{o, u.addTo(o)}
	}
	return []provider.Offering{o}
}

// Differs reports whether Possible returns anything but the offering itself.
func (s *Corrections) Differs(offering string) bool {
	_, corrected := s.ByOffering[offering]
	_, found := s.unconfirmed[offering]
	return corrected || found
}

// TryUnconfirmed changes the planner's input for the pending pods that fit a new node only with what a single node shows. One pool gets
// these resources and labels, and the plan is made for only one of the pods of each need.
func (s *Corrections) TryUnconfirmed(in *plan.Cluster, r *rollups.RollUp) {
	s.tried = nil
	if len(s.unconfirmed) == 0 {
		return
	}
	names := slices.Sorted(maps.Keys(s.unconfirmed))
	for i, n := range in.Needs {
		if n.Pending == 0 {
			continue
		}
		at, used, found := s.poolToTry(names, &n.Profile, in, r.Devices)
		if !found || s.isOffered(&n.Profile, r) {
			continue
		}
		s.assume(in, at, used)
		isIndivisible := s.Offering(at.Offering).Atomic && rollups.IsGang(&n)
		if !isIndivisible {
			in.Needs = slices.Clone(in.Needs)
			in.Needs[i] = withOnePending(n)
		}
	}
}

// poolToTry returns a pool of one of the offerings whose nodes take a pod if they have the unconfirmed resources and labels that it uses. The
// domain of the node that shows these comes first, as labels may depend on it.
func (s *Corrections) poolToTry(offerings []string, p *podneeds.Profile, in *plan.Cluster, devices *rollups.Devices) (
	at inventory.Pool, used unconfirmed, found bool) {
	for _, name := range offerings {
		used = s.unconfirmed[name].usedBy(p)
		if !used.needsTrial(devices) || s.Offering(name) == nil {
			continue
		}
		o := s.Apply(*s.Offering(name))
		if size := in.Allocatable[name]; size != nil {
			o.Allocatable = size
		}
		o = used.addTo(o)
		o.Offering = nodelabels.KeysOf([]podneeds.Need{{Profile: *p}}, in.Daemons).Offering(o.Offering)
		for _, d := range o.Domains {
			better := !found || d.Name == used.domain
			if better && !slices.Contains(in.Closed[name], d.Name) && inventory.TakesPod(&o, []capacity.Domain{d}, p, in.Daemons) {
				at = inventory.Pool{Offering: name, Domain: d.Name}
				found = true
			}
		}
		if found {
			break
		}
	}
	return at, used, found
}

// isOffered reports whether an offering with stock takes a pod without anything unconfirmed.
func (s *Corrections) isOffered(p *podneeds.Profile, r *rollups.RollUp) bool {
	for o := range s.Expected(r) {
		if inventory.TakesPod(&o, o.Domains, p, r.Daemons) {
			return true
		}
	}
	return false
}

// assume gives the nodes of a pool the resources and labels in the planner's input.
func (s *Corrections) assume(in *plan.Cluster, at inventory.Pool, u unconfirmed) {
	if len(u.resources) > 0 {
		size := in.Allocatable[at.Offering]
		if size == nil {
			size = s.Offering(at.Offering).Allocatable
		}
		size = size.Clone()
		maps.Copy(size, u.resources)
		in.Allocatable[at.Offering] = size
	}
	if len(u.labels) > 0 {
		maputil.Put(&s.tried, at, map[string]string(labels.Merge(s.tried[at], u.labels)))
		byDomain := in.Labels[at.Offering]
		maputil.Put(&byDomain, at.Domain, map[string]string(labels.Merge(byDomain[at.Domain], u.labels)))
		maputil.Put(&in.Labels, at.Offering, byDomain)
		in.UnconfirmedLabels = append(in.UnconfirmedLabels, slices.Sorted(maps.Keys(u.labels))...)
	}
}

// AwaitLabels gives the machines in the planner's input the labels for which they were launched, until LabelTime after their Nodes have become
// Ready. Otherwise an empty node could be removed before an agent labels it, and nothing would justify another launch.
func (s *Corrections) AwaitLabels(now time.Time, in *plan.Cluster, machines map[string]*machine.Machine) {
	maps.DeleteFunc(s.awaited, func(id string, _ map[string]string) bool {
		m := machines[id]
		return m == nil || (!m.InFlight() && !s.RequeueIfBefore(now, m.ReadyAt.Add(LabelTime)))
	})
	if len(s.awaited) == 0 {
		return
	}
	for i := range in.Machines {
		m := &in.Machines[i]
		if s.awaited[m.ID] == nil || m.State != plan.MachineActive {
			continue
		}
		if expected := labels.Merge(s.awaited[m.ID], m.Labels); len(expected) > len(m.Labels) {
			m.Labels = expected
			m.Settled = false // the scheduler has had no chance to use it
		}
	}
}

// withOnePending returns the need without its other pending pods.
func withOnePending(n podneeds.Need) podneeds.Need {
	others := n.Pending - 1
	n.Count -= others
	n.Pending = 1
	n.Sets = slices.Clone(n.Sets)
	for i, m := range n.Sets {
		n.Sets[i].Pending = min(m.Pending, 1)
		n.Sets[i].Pods -= m.Pending - n.Sets[i].Pending
	}
	return n
}
