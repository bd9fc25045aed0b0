package engine

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	strictjson "sigs.k8s.io/json"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// Version 1 of a Record has two forms. In the flat form of release b39c076, an allotment is a map of numbers with these keys:
//
//	<need>         how many pods of the need are planned on the machine
//	<need>/full    the scheduler has placed fewer pods of the need there than planned
//	<need>/round   how many times in a row nodes were added for pods of the need that stayed pending
//
// Later releases write a plan.Allotment.

// lastRound is the round after which release b39c076 added no more nodes.
const lastRound = 3

// flatRecord has what Restore needs to know of a record in the flat form.
type flatRecord struct {
	// rounds has the highest round of each need.
	rounds map[string]int32
}

// UnmarshalJSON reads the record of any release. An unknown version or field is an error, as the next save would lose it.
func (r *Record) UnmarshalJSON(data []byte) error {
	var head struct {
		Version int `json:"version"`
	}
	if err := json.Unmarshal(data, &head); err != nil {
		return err
	}
	if head.Version < 1 || head.Version > recordVersion {
		return fmt.Errorf("version: %d: this program reads versions 1 to %d", head.Version, recordVersion)
	}
	type fields Record // without this method
	var in struct {
		fields
		Writer   string `json:"writer"` // added by BlobStore
		Machines []struct {
			machineRecord
			Allotment json.RawMessage `json:"allotment"`
		} `json:"machines"`
	}
	if err := unmarshalStrict(data, &in); err != nil {
		return err
	}
	*r = Record(in.fields)
	for i, m := range in.Machines {
		var err error
		if m.machineRecord.Allotment, err = r.readAllotment(m.Allotment); err != nil {
			return fmt.Errorf("machines[%d].allotment: %.200s: %w", i, m.Allotment, err)
		}
		r.Machines = append(r.Machines, m.machineRecord)
	}
	return nil
}

func unmarshalStrict(data []byte, into any) error {
	unknown, err := strictjson.UnmarshalStrict(data, into)
	return cmp.Or(err, errors.Join(unknown...))
}

// readAllotment reads an allotment in either form. If it is valid in both, it is not flat: IDs of needs are hashes.
func (r *Record) readAllotment(data json.RawMessage) (plan.Allotment, error) {
	var allotment plan.Allotment
	if len(data) == 0 {
		return allotment, nil
	}
	err := unmarshalStrict(data, &allotment)
	if err == nil {
		return allotment, nil
	}
	var flat map[string]int32
	if unmarshalStrict(data, &flat) != nil {
		return plan.Allotment{}, fmt.Errorf("must have either the fields pods, full, leaving and keeps, or only numbers by need: %w", err)
	}
	if r.flat == nil {
		r.flat = &flatRecord{rounds: map[string]int32{}}
	}
	return r.flat.allotment(flat)
}

// allotment converts a flat allotment, and records its rounds.
func (f *flatRecord) allotment(flat map[string]int32) (out plan.Allotment, err error) {
	for _, key := range slices.Sorted(maps.Keys(flat)) {
		need, mark, marked := strings.Cut(key, "/")
		switch {
		case !marked:
			if out.Pods == nil {
				out.Pods = map[string]int32{}
			}
			out.Pods[need] = flat[key]
		case mark == "full":
			out.Full = append(out.Full, need)
		case mark == "round":
			f.rounds[need] = max(f.rounds[need], flat[key])
		default:
			return plan.Allotment{}, fmt.Errorf("key %q: must be <need>, <need>/full or <need>/round", key)
		}
	}
	slices.Sort(out.Full)
	return out, nil
}

// restore completes the restored state of a cluster whose record was in the flat form.
func (f *flatRecord) restore(now time.Time, c *cluster) {
	// Setbacks have replaced the rounds. Without them, nodes would be launched again for pods that new nodes have not helped.
	if c.demand.known {
		for _, need := range slices.Sorted(maps.Keys(f.rounds)) {
			c.setbacks.add(now, []plan.Setback{{Need: need, Closed: f.rounds[need] >= lastRound}})
		}
	}
	// That release had no queue, so nothing else repeats a launch that the provider has refused.
	for _, m := range c.machines.sorted() {
		if m.State == Requested {
			c.machines.call(m)
		}
	}
}

// The managers of earlier releases ignored some rules of pods. After its upgrade, a manager reports these pods under other needs. A new plan
// for them may take more nodes than they run on.

// carryPlans gives the places of pods that a need has lost to new needs that differ from it only in those rules.
func carryPlans(before, after []capacity.Need, s *machines) {
	if len(before) == 0 {
		return
	}
	lost := make(map[string]int32, len(before))
	for i := range before {
		lost[before[i].ID] = before[i].Count
	}
	var added []*capacity.Need
	for i := range after {
		n := &after[i]
		if _, known := lost[n.ID]; known {
			lost[n.ID] -= n.Count
		} else if n.Headroom == 0 {
			added = append(added, n)
		}
	}
	heirs := map[string][]*capacity.Need{}
	for _, n := range added {
		for _, id := range earlierIDs(n.Profile) {
			heirs[id] = append(heirs[id], n)
		}
	}
	moved := map[string]int32{}
	for i := 0; i < len(before) && len(heirs) > 0; i++ {
		if old := &before[i]; lost[old.ID] > 0 && old.Headroom == 0 {
			for _, n := range heirs[old.Profile.ID()] {
				pods := movePlaces(s, old.ID, n.ID, min(lost[old.ID], n.Count-moved[n.ID]))
				lost[old.ID] -= pods
				moved[n.ID] += pods
			}
		}
	}
}

// earlierIDs returns the other IDs that the profile's pods may have had.
func earlierIDs(p capacity.Profile) []string {
	own := p.ID()
	// Release cc418e07 only counted the devices of claims.
	p.Devices = nil
	counted := p.ID()
	// Release afa68fa ignored selectors of spread constraints, nodeAffinityPolicy, and terms against other pods.
	p.Joins, p.Avoids, p.Spread = nil, nil, slices.Clone(p.Spread)
	for i := range p.Spread {
		p.Spread[i].Set, p.Spread[i].IgnoreAffinity = "", false
	}
	ids := idsWithFewerSpreads(p)
	// Release b39c076 also ignored preferences, host ports and nodeTaintsPolicy.
	p.Preferences = nil
	p.AntiAffinity = slices.DeleteFunc(slices.Clone(p.AntiAffinity), func(a capacity.AntiAffinity) bool {
		return strings.HasPrefix(a.Set, capacity.PortSet)
	})
	for i := range p.Spread {
		p.Spread[i].HonorTaints = false
	}
	for _, id := range append(idsWithFewerSpreads(p), counted) {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == own })
}

// idsWithFewerSpreads returns the IDs of the profile with and without preferred anti-affinity. A profile does not say which of its soft
// spread constraints come from that, so there is an ID for each subset of the first four.
func idsWithFewerSpreads(p capacity.Profile) (ids []string) {
	spreads := [][]capacity.Spread{nil}
	for _, s := range p.Spread {
		optional := s.WhenUnsatisfiable == corev1.ScheduleAnyway && s.MaxSkew == 1 && len(spreads) < 1<<4
		for i, without := range spreads {
			if spreads[i] = append(slices.Clone(without), s); optional {
				spreads = append(spreads, without)
			}
		}
	}
	for _, p.Spread = range spreads {
		ids = append(ids, p.ID())
	}
	return ids
}

// movePlaces gives up to want places of a need to another, and returns how many. It takes one of each machine in turn, as pods with a
// host port run on different nodes.
func movePlaces(s *machines, from, to string, want int32) (moved int32) {
	for machines := slices.Clone(s.sorted()); moved < want && len(machines) > 0; {
		machines = slices.DeleteFunc(machines, func(m *machine) bool { return m.Allotment.Pods[from] <= 0 })
		for _, m := range machines[:min(len(machines), int(want-moved))] {
			pods := maps.Clone(m.Allotment.Pods) // a record that is being saved may share the map
			pods[to]++
			if pods[from]--; pods[from] == 0 {
				delete(pods, from)
			}
			m.Allotment.Pods = pods
			s.store()
			moved++
		}
	}
	return moved
}
