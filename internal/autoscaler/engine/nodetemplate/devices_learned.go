package nodetemplate

import (
	"maps"
	"slices"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

const (
	// templateLife is how long a learned template stays after the last node of its type. Drivers and their configuration change.
	templateLife = 7 * 24 * time.Hour
	// publishTime is how long a driver may take from its first ResourceSlice to the last one.
	publishTime = 5 * time.Second
	// maxLearnedTemplates bounds the different templates that a cluster teaches, and maxLearnedTypes the types that have one.
	maxLearnedTemplates, maxLearnedTypes = 64, 1024
)

// learnedDevices is what the Nodes of a device type have shown.
type learnedDevices struct {
	checkpoint.DeviceType
	// changedAt is when Template last changed. It is not stored.
	changedAt time.Time
}

// observedTemplate is a machine, and the template of its devices.
type observedTemplate struct {
	*machine.Machine
	template *fleetpb.DeviceTemplate
}

// observedTemplates returns the newest machines with devices of each type: for offerings that describe their devices, and for the others.
func (s *DeviceTemplates) observedTemplates(now time.Time) (ofDescribed, ofOthers map[string][]observedTemplate) {
	reported := s.demand.Last.Devices
	if reported == nil || len(reported.ByMachine) == 0 {
		return nil, nil
	}
	h := s.Stock.DeviceHardware()
	ofDescribed = map[string][]observedTemplate{}
	ofOthers = map[string][]observedTemplate{}
	newestFirst := func(a, b *machine.Machine) int { return b.RequestedAt.Compare(a.RequestedAt) }
	for _, m := range slices.SortedStableFunc(slices.Values(s.machines.Sorted()), newestFirst) {
		i, offered := s.Stock.Index.Positions[m.Offering]
		t := reported.ByMachine[m.ID].GetTemplate()
		if !offered || t == nil || !m.Up() || s.mayPublishMore(now, observedTemplate{Machine: m, template: t}, s.of(i)) {
			continue
		}
		newest := ofOthers
		if h.Described[i] != nil {
			newest = ofDescribed
		} else if len(t.GetPools()) == 0 {
			t = s.templates[t.GetId()]
		}
		if t != nil && len(newest[h.Types[i]]) < RequiredNodes {
			newest[h.Types[i]] = append(newest[h.Types[i]], observedTemplate{Machine: m, template: t})
		}
	}
	return ofDescribed, ofOthers
}

// mayPublishMore reports whether a machine with fewer devices than expected has only just become Ready. Its first device makes it so, and a driver
// publishes its ResourceSlices one by one. The wait ends before a plan would take the machine's pending pods for a scheduling back-off.
func (s *DeviceTemplates) mayPublishMore(now time.Time, w observedTemplate, expected *fleetpb.DeviceTemplate) bool {
	fewer := w.template.GetDevices() < expected.GetDevices()
	if expected == nil {
		fewer = s.lacksListed(s.Offering(w.Offering), s.demand.Last.Devices.ByMachine[w.ID])
	}
	return fewer && s.RequeueIfBefore(now, w.ReadyAt.Add(min(publishTime, s.demand.SettleTime(w.Machine))))
}

// agree reports whether enough machines have the same devices.
func agree(newest []observedTemplate) bool {
	return len(newest) == RequiredNodes && newest[1].template.GetId() == newest[0].template.GetId()
}

// teach updates the template of a type. One node may be broken or wait for a driver, so it replaces a template only by a larger one, or if it
// has another version.
func (s *DeviceTemplates) teach(now time.Time, kind string, newest []observedTemplate) {
	entry, known := s.learned[kind]
	before := entry
	w := newest[0]
	replaces := agree(newest) || w.Template != entry.Version || w.template.GetDevices() > s.templates[entry.Template].GetDevices()
	if id := w.template.GetId(); id != entry.Template && replaces {
		if (s.templates[id] == nil && len(s.templates) >= maxLearnedTemplates) || (!known && len(s.learned) >= maxLearnedTypes) {
			return
		}
		entry = learnedDevices{DeviceType: checkpoint.DeviceType{Template: id}, changedAt: now}
		maputil.Put(&s.templates, id, w.template)
	}
	entry.Confirmed = entry.Confirmed || agree(newest)
	entry.Offering = w.Offering
	entry.Version = w.Template
	entry.SeenAt = before.SeenAt
	if entry != before {
		s.ScheduleSaveAndPublish()
	} else if !now.Truncate(DeviceRetry / 2).Equal(before.SeenAt.Truncate(DeviceRetry / 2)) {
		s.ScheduleSave()
	}
	entry.SeenAt = now
	maputil.Put(&s.learned, kind, entry)
}

// review finds the provisional templates, and removes those that no node has and that may be wrong by now.
func (s *DeviceTemplates) review(now time.Time) {
	last := s.provisional
	used := map[string]bool{}
	s.provisional = nil
	for kind, entry := range s.learned {
		o := s.Offering(entry.Offering)
		supply := s.supplies[entry.Template]
		partial := s.lacksListed(o, supply)
		life := templateLife
		if partial {
			life = DeviceRetry
		}
		outdated := o != nil && o.TemplateFor(s.ID) != entry.Version && now.Sub(entry.SeenAt) > s.Policy.SettleTime
		if outdated || now.Sub(entry.SeenAt) >= life {
			delete(s.learned, kind)
			s.ScheduleSaveAndPublish()
			continue
		}
		used[entry.Template] = true
		if partial && !entry.Confirmed {
			maputil.Put(&s.provisional, kind, withoutRefusals(supply))
		}
	}
	maps.DeleteFunc(s.templates, func(id string, _ *fleetpb.DeviceTemplate) bool { return !used[id] })
	if len(last) != len(s.provisional) {
		s.SchedulePublish()
	}
}

// lacksListed reports whether a node has devices of a class, but fewer than its offering lists. The offering may be nil.
func (s *DeviceTemplates) lacksListed(o *provider.Offering, supply *fleetpb.DeviceSupply) bool {
	if o == nil || supply == nil {
		return false
	}
	for counted, class := range s.demand.Last.Devices.Classes {
		has := supply.GetAmounts()[string(counted)]
		for name, listed := range o.Allocatable {
			if _, same := class.Suggests(name); (same || name == counted) && has > 0 && has < listed {
				return true
			}
		}
	}
	return false
}

func withoutRefusals(supply *fleetpb.DeviceSupply) *fleetpb.DeviceSupply {
	granted := maps.Clone(supply.GetAmounts())
	maps.DeleteFunc(granted, func(_ string, amount int64) bool { return amount == 0 })
	return &fleetpb.DeviceSupply{Amounts: granted, Limits: supply.GetLimits(), TaintedNewNode: supply.GetTaintedNewNode()}
}

// Record returns copies of what is stored.
func (s *DeviceTemplates) Record() (learned map[string]checkpoint.DeviceType, templates []*devices.Template) {
	for _, id := range slices.Sorted(maps.Keys(s.templates)) {
		templates = append(templates, &devices.Template{ID: id, Packed: s.templates[id].GetPools(), Devices: s.templates[id].GetDevices()})
	}
	for kind, entry := range s.learned {
		maputil.Put(&learned, kind, entry.DeviceType)
	}
	return learned, templates
}

// Restore is the reverse of Record.
func (s *DeviceTemplates) Restore(now time.Time, learned map[string]checkpoint.DeviceType, templates []*devices.Template) {
	s.learned = nil
	s.templates = nil
	for kind, entry := range learned {
		entry.SeenAt = timeutil.NotAfter(now, entry.SeenAt)
		entry.TriedAt = timeutil.NotAfter(now, entry.TriedAt)
		maputil.Put(&s.learned, kind, learnedDevices{DeviceType: entry})
	}
	for _, t := range templates {
		maputil.Put(&s.templates, t.ID, inventory.TemplateRow(t))
	}
}
