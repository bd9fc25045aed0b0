package model

import (
	"iter"
	"slices"
)

// Tally is the state of a demand.
type Tally struct {
	Placed int32
	// Counts are its pods by topology key and domain.
	Counts map[string]map[string]int32
	// places has each host with its pods once, in no order. Load.slot is the index.
	places []place
	Setbacks
}

// usualHosts bounds the entries of Tally.places that are allocated in advance.
const usualHosts = 256

type place struct {
	host *Host
	pods int32
	// shelf is the number of the host's shelf. Reading the host itself would often miss the processor's cache.
	shelf int32
}

// TallyOf returns the state of a demand.
func (p *Placement) TallyOf(d *Demand) *Tally { return &p.tallies[d.Index] }

// PlacesOf returns the hosts with pods of d and the number of these, in no order. The caller must not place pods of d meanwhile.
func (p *Placement) PlacesOf(d *Demand) iter.Seq2[*Host, int32] {
	return func(yield func(*Host, int32) bool) {
		for _, e := range p.TallyOf(d).places {
			if !yield(e.host, e.pods) {
				return
			}
		}
	}
}

// CountHosts returns how many hosts have pods of d.
func (p *Placement) CountHosts(d *Demand) int { return len(p.TallyOf(d).places) }

// HostsOf returns the hosts with pods of any of the demands, in the order of Placement.Hosts.
func (p *Placement) HostsOf(demands ...*Demand) (hosts []*Host) {
	for _, d := range demands {
		for h := range p.PlacesOf(d) {
			hosts = append(hosts, h)
		}
	}
	slices.SortFunc(hosts, InPlanOrder)
	return slices.Compact(hosts)
}

// put is Host.Put for a host of the plan.
func (t *Tally) put(h *Host, d *Demand, n int32) {
	t.Placed += n
	Take(h.Free, d, n)
	h.Pods += int64(n)
	i := h.indexOf(d)
	if i < 0 {
		l := Load{Demand: d, Pods: n, slot: int32(len(t.places))}
		if !h.Added() {
			l.running = h.Machine.Running[d.ID]
		}
		h.Loads = append(h.Loads, l)
		t.places = append(t.places, place{host: h, pods: n, shelf: int32(h.entry.shelf.number)})
		return
	}
	l := &h.Loads[i]
	l.Pods += n
	t.places[l.slot].pods = l.Pods
	if l.Pods != 0 {
		return
	}
	last := t.places[len(t.places)-1]
	t.places[l.slot] = last
	t.places = t.places[:len(t.places)-1]
	last.host.Loads[last.host.indexOf(d)].slot = l.slot
	h.Loads = slices.Delete(h.Loads, i, i+1)
}
