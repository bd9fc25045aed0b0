package nodetemplate

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
)

const (
	// maxCorrections bounds the corrected offerings of a cluster. Those that have been without a node for longest are dropped.
	maxCorrections = 512
	// correctionPeriod is the least time between two updates without a new report or new offerings.
	correctionPeriod = time.Minute
	// DeviceRetry is how long after its last node an offering still counts with fewer devices than it promises. These may have been
	// broken, and a pod that needs all of them would never launch the node that shows it.
	DeviceRetry = time.Hour
)

// Corrections has what a cluster's Nodes have shown about the offerings. Nodes of other clusters do not count.
type Corrections struct {
	*scope.Scope
	// ByOffering is replaced, and never modified. seenAt is when each of these offerings last had a node, or the last restart.
	ByOffering map[string]checkpoint.Correction
	seenAt     map[string]time.Time
	// latest has the ID of the machine whose Node has last shown something new, and unconfirmed what only that Node shows, by offering.
	latest      map[string]string
	unconfirmed map[string]unconfirmed
	// tried has the unconfirmed labels that the last plan has counted on.
	tried map[inventory.Pool]map[string]string
	// awaited has the tried labels of the machines that were launched with some, by machine ID. It is not stored.
	awaited map[string]map[string]string
	// Version counts the changes of ByOffering and of unconfirmed.
	Version int
	// The next update is due at dueAt, or when the stock has another version than stockVersion.
	dueAt        time.Time
	stockVersion int
	// attachLimits has the last reported limit of each instance type for attachDriver. It is not stored.
	attachLimits map[string]int32
	attachDriver string
}

// Report records the resources and labels of a Ready Node. It returns whether they have changed.
func (s *Corrections) Report(m *machine.Machine, o rollups.Observation) (changed bool) {
	s.dueAt = time.Time{}
	known := m.KnownAllocatable()
	last := m.Learned
	if len(o.Allocatable) > 0 {
		m.Learned = o.Allocatable
		changed = !maps.Equal(known, m.KnownAllocatable())
		if !changed {
			m.Learned = last
		}
	}
	if own := unforeseenLabels(m, o.Labels); len(o.Labels) > 0 && !maps.Equal(own, m.NodeLabels) {
		m.SetNodeLabels(own)
		changed = true
	}
	if changed || m.InFlight() {
		maputil.Put(&s.latest, m.Offering, m.ID)
	}
	return changed
}

// Update derives the corrections from the machines. An offering without machines keeps its correction.
func (s *Corrections) Update(now time.Time, machines []*machine.Machine) {
	if now.Before(s.dueAt) && s.stockVersion == s.Stock.Version {
		return
	}
	s.dueAt = now.Add(correctionPeriod)
	s.stockVersion = s.Stock.Version
	of := map[string][]*machine.Machine{}
	next := map[string]checkpoint.Correction{}
	seenAt := map[string]time.Time{}
	var shown map[string]unconfirmed
	for name := range s.ByOffering {
		of[name] = nil
	}
	for _, m := range machines {
		if m.Up() {
			of[m.Offering] = append(of[m.Offering], m)
		}
	}
	for name, own := range of {
		c := s.ByOffering[name]
		seen := s.seenAt[name]
		if len(own) > 0 || seen.IsZero() {
			seen = now
		}
		if o := s.Offering(name); o != nil { // else it may come back, as after a restart of the provider
			var all samples
			c, all = revised(c, now, o, o.TemplateFor(s.ID), own)
			if u, found := all.unconfirmedIn(s.latest[name], new(applied(c, *o))); found {
				maputil.Put(&shown, name, u)
			}
			if now.Sub(seen) >= DeviceRetry {
				maps.DeleteFunc(c.Allocatable, func(r corev1.ResourceName, n int64) bool { return inventory.IsDevice(r) && n < o.Allocatable[r] })
			}
		}
		if len(c.Allocatable)+len(c.Labels)+len(c.DomainLabels) > 0 {
			next[name] = c
			seenAt[name] = seen
		}
	}
	latest := slices.SortedFunc(maps.Keys(next), func(a, b string) int { return cmp.Or(seenAt[b].Compare(seenAt[a]), cmp.Compare(a, b)) })
	for _, name := range latest[min(len(latest), maxCorrections):] {
		delete(next, name)
	}
	s.seenAt = seenAt
	maps.DeleteFunc(s.latest, func(name, _ string) bool { return len(of[name]) == 0 })
	if !reflect.DeepEqual(shown, s.unconfirmed) {
		s.unconfirmed = shown
		s.Version++
		s.SchedulePublish()
	}
	if len(next)+len(s.ByOffering) > 0 && !reflect.DeepEqual(next, s.ByOffering) {
		s.Set(next)
		s.ScheduleSaveAndPublish()
	}
}

// Set replaces all corrections.
func (s *Corrections) Set(byOffering map[string]checkpoint.Correction) {
	s.ByOffering = byOffering
	s.Version++
	s.dueAt = time.Time{}
}

// revised returns the correction after a look at the offering's machines, and those of them that count.
func revised(c checkpoint.Correction, now time.Time, o *provider.Offering, template string, machines []*machine.Machine) (checkpoint.Correction, samples) {
	expanded := *o
	expanded.Offering = nodelabels.Expand(o.Offering)
	o = &expanded
	next := checkpoint.Correction{Digest: fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, o.Allocatable, o.Labels, o.Choices, template)))}
	all := samplesOf(o, template, machines)
	// A provider without templates shows their change only by outdated machines.
	if c.Digest != next.Digest || (len(all) == 0 && slices.ContainsFunc(machines, func(m *machine.Machine) bool { return m.Outdated != "" })) {
		c = checkpoint.Correction{}
	}
	next.Allocatable = all.resources(o, c.Allocatable)
	next.Labels = all.labels(now, o, c.Labels, min(len(o.Domains), RequiredNodes))
	in := map[string]samples{}
	for _, m := range all {
		in[m.Domain] = append(in[m.Domain], m)
	}
	for _, d := range o.Domains {
		own := in[d.Name].labels(now, o, c.DomainLabels[d.Name], 1)
		maps.DeleteFunc(own, func(key, value string) bool { return inventory.HasLabel(next.Labels, key, value) })
		if len(own) > 0 {
			maputil.Put(&next.DomainLabels, d.Name, own)
		}
	}
	return next, all
}

// LabelsIn returns the corrected labels of a pool; nil if there are none.
func (s *Corrections) LabelsIn(at inventory.Pool) map[string]string {
	return labelsIn(s.ByOffering[at.Offering], at.Domain)
}

func labelsIn(c checkpoint.Correction, domain string) map[string]string {
	if own := c.DomainLabels[domain]; own != nil {
		return labels.Merge(c.Labels, own)
	}
	return c.Labels
}

// Apply returns an offering as the cluster's new nodes are expected to be. Corrected labels are in its domains, so that a feed shows them as
// requirements: Kueue's check makes pods select the other labels, and these may change.
func (s *Corrections) Apply(o provider.Offering) provider.Offering {
	c, corrected := s.ByOffering[o.Name]
	if !corrected {
		return o
	}
	return applied(c, o)
}

func applied(c checkpoint.Correction, o provider.Offering) provider.Offering {
	o.Offering = nodelabels.Expand(o.Offering)
	allocatable := capacity.Resources{}
	maps.Copy(allocatable, o.Allocatable)
	maps.Copy(allocatable, c.Allocatable)
	o.Allocatable = allocatable
	o.Labels = maps.Clone(o.Labels)
	o.Domains = slices.Clone(o.Domains)
	for key := range c.Labels {
		delete(o.Labels, key)
	}
	for i, d := range o.Domains {
		o.Domains[i].Labels = labels.Merge(d.Labels, labelsIn(c, d.Name))
	}
	return o
}

// ForPlan returns the fields Allocatable and Labels of plan.Cluster.
func (s *Corrections) ForPlan(r *rollups.RollUp) (sizes map[string]capacity.Resources, byDomain map[string]map[string]map[string]string) {
	sizes = map[string]capacity.Resources{}
	for name, c := range s.ByOffering {
		o := s.Offering(name)
		if o == nil {
			continue
		}
		if len(c.Allocatable) > 0 {
			sizes[name] = s.Apply(*o).Allocatable
		}
		if len(c.Labels)+len(c.DomainLabels) > 0 {
			maputil.Put(&byDomain, name, map[string]map[string]string{})
			for _, d := range o.Domains {
				byDomain[name][d.Name] = s.LabelsIn(inventory.Pool{Offering: name, Domain: d.Name})
			}
		}
	}
	assumeStorage(sizes, s.Offerings(), r)
	return sizes, byDomain
}

// Expected returns the cluster's offerings as a plan for the roll-up sees them. It makes them one at a time, from the current stock.
func (s *Corrections) Expected(r *rollups.RollUp) iter.Seq[provider.Offering] {
	keys := nodelabels.KeysOf(r.Needs, r.Daemons)
	sizes, _ := s.ForPlan(r)
	return func(yield func(provider.Offering) bool) {
		for _, o := range s.Offerings() {
			o = s.Apply(o)
			if size := sizes[o.Name]; size != nil {
				o.Allocatable = size
			}
			o.Offering = keys.Offering(o.Offering)
			if !yield(o) {
				return
			}
		}
	}
}

// Expect gives a new machine the labels that its Node is expected to have. Storage that its plan has assumed becomes part of the request, as
// some providers make the Node from that.
func (s *Corrections) Expect(m *machine.Machine) {
	m.SetNodeLabels(s.LabelsIn(m.Pool()))
	if tried := s.tried[m.Pool()]; tried != nil {
		m.SetNodeLabels(labels.Merge(m.NodeLabels, tried))
		maputil.Put(&s.awaited, m.ID, tried)
	}
	if m.Learned[storage] > 0 && m.Allocatable[storage] == 0 && s.ByOffering[m.Offering].Allocatable[storage] == 0 {
		m.Allocatable = m.Allocatable.Add(capacity.Resources{storage: m.Learned[storage]})
	}
}

// PlannedSize returns the resources that plans count on. A machine on its way also has those that need no request.
func (s *Corrections) PlannedSize(m *machine.Machine) capacity.Resources {
	size := m.KnownAllocatable()
	if o := s.Offering(m.Offering); o != nil && m.InFlight() {
		for _, name := range o.AlsoUnrequested {
			amount, corrected := s.ByOffering[o.Name].Allocatable[name]
			if !corrected {
				amount = o.Allocatable[name]
			}
			if size[name] == 0 {
				size = size.Add(capacity.Resources{name: amount})
			}
		}
	}
	return size
}
