package fleetclient

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/feedposition"
)

// This file keeps the order of the feed in its objects. The manager numbers the messages itself, so that another autoscaler process
// causes no writes.

// SetPositions gives the machines and the offerings of a new state their positions. An entry keeps its position where it can, as each change
// is a write. before may be nil.
func (s *State) SetPositions(at fleetv1alpha1.FeedPosition, before *State) {
	before = cmp.Or(before, &State{})
	names := slices.Sorted(maps.Keys(s.Offerings))
	s.namesHash = feedposition.NamesHash(names)
	s.invalid = map[string]bool{}
	advance := func(name string) {
		if !s.invalid[name] {
			s.Offerings[name].Position = &at
			s.Offerings[name].NamesHash = s.namesHash
		}
	}

	s.Arrivals = map[string]time.Time{}
	listChanged := s.namesHash != before.namesHash
	for _, name := range names {
		spec := s.Offerings[name]
		last := before.Offerings[name]
		s.Arrivals[name] = before.Arrivals[name]
		switch {
		case spec == last:
			s.invalid[name] = true
		case last == nil, before.invalid[name], !sameLabels(last, spec), listChanged:
			advance(name)
			listChanged = false // one object is enough to show that
		default:
			spec.Position = last.Position
			spec.NamesHash = last.NamesHash
		}
	}

	offerings := sync.OnceValue(s.offerings)
	for _, m := range s.numberMachines(&at, before) {
		sources, _ := feedposition.Sources(offerings(), m.Spec.Labels)
		for _, o := range sources {
			if !feedposition.Includes(s.Offerings[o.Name].Position, m.Spec.Position) {
				advance(o.Name)
			}
		}
	}
	for id, m := range before.Machines {
		if s.Machines[id] == nil && !m.failed() {
			s.noteArrival(feedposition.Matching(offerings(), m.Spec.Labels))
		}
	}
}

// numberMachines gives each machine the position of its first message. It returns those that are new, or have new labels.
func (s *State) numberMachines(at *fleetv1alpha1.FeedPosition, before *State) (changed []*Machine) {
	for id, m := range s.Machines {
		last := before.Machines[id]
		if last == nil {
			m.Spec.Position = at
		} else if last != m {
			m.Spec.Position = last.Spec.Position
		}
		if last == nil || !maps.Equal(last.Spec.Labels, m.Spec.Labels) {
			changed = append(changed, m)
		}
	}
	return changed
}

func (s *State) noteArrival(sources []feedposition.Offering) {
	for _, o := range sources {
		if o.Spec.Stock != fleetv1alpha1.StockUnknown {
			s.Arrivals[o.Name] = s.ReceivedAt.Truncate(time.Second)
		}
	}
}

func (s *State) offerings() (all []feedposition.Offering) {
	for name, spec := range s.Offerings {
		ac := &fleetv1alpha1.AvailableCapacity{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: *spec}
		all = append(all, feedposition.Offering{AvailableCapacity: ac, Template: podneeds.TemplateOf(ac)})
	}
	return all
}

// Templates describes the nodes of the offerings.
func (s *State) Templates() (all []podneeds.Template) {
	for _, o := range s.offerings() {
		all = append(all, o.Template)
	}
	return all
}

// sameLabels reports whether two versions of an offering match the same machines.
func sameLabels(a, b *fleetv1alpha1.AvailableCapacitySpec) bool {
	return maps.Equal(a.NodeTemplate.Labels, b.NodeTemplate.Labels) && slices.Equal(a.OptionalLabels, b.OptionalLabels) &&
		reflect.DeepEqual(a.Requirements, b.Requirements)
}
