package checkpoint

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	strictjson "sigs.k8s.io/json"

	"github.com/drover-sh/drover/internal/plan"
)

// Version 1 of a Record has two forms. In the flat form, an assignment is a map of numbers with these keys:
//
//	<need>         how many pods of the need are planned on the machine
//	<need>/full    the scheduler has placed fewer pods of the need there than planned
//	<need>/round   how many times in a row nodes were added for pods of the need that stayed pending
//
// The other form has a plan.Assignment.

// lastRound is the round of the flat form after which no more nodes were added.
const lastRound = 3

// flatRecord has what Restore needs to know of a record in the flat form.
type flatRecord struct {
	// rounds has the highest round of each need.
	rounds map[string]int32
}

// UnmarshalJSON reads a record of any version. An unknown version or field is an error, as the next save would lose it.
func (r *Record) UnmarshalJSON(data []byte) error {
	var in storedFields
	err := unmarshalStrict(data, &in)
	if err != nil || in.Version < 1 || in.Version > Version {
		return r.unmarshalInSteps(data)
	}
	*r = Record(in.fields)
	return nil
}

// fields is a Record without its methods.
type fields Record

type storedFields struct {
	fields
	Writer string `json:"writer"` // added by the store
}

// unmarshalInSteps takes longer, but it also reads the flat form, and its errors say more.
func (r *Record) unmarshalInSteps(data []byte) error {
	var head struct {
		Version int `json:"version"`
	}
	if err := json.Unmarshal(data, &head); err != nil {
		return err
	}
	if head.Version < 1 || head.Version > Version {
		return fmt.Errorf("version: %d: this program reads versions 1 to %d", head.Version, Version)
	}
	var in struct {
		storedFields
		Machines []struct {
			Machine
			Assignment json.RawMessage `json:"allotment"`
		} `json:"machines"`
	}
	if err := unmarshalStrict(data, &in); err != nil {
		return err
	}
	*r = Record(in.fields)
	for i, m := range in.Machines {
		var err error
		if m.Machine.Assignment, err = r.readAssignment(m.Assignment); err != nil {
			return fmt.Errorf("machines[%d].allotment: %.200s: %w", i, m.Assignment, err)
		}
		r.Machines = append(r.Machines, m.Machine)
	}
	return nil
}

func unmarshalStrict(data []byte, into any) error {
	unknown, err := strictjson.UnmarshalStrict(data, into)
	return cmp.Or(err, errors.Join(unknown...))
}

// readAssignment reads an assignment in either form. If it is valid in both, it is not flat: IDs of needs are hashes.
func (r *Record) readAssignment(data json.RawMessage) (plan.Assignment, error) {
	var assignment plan.Assignment
	if len(data) == 0 {
		return assignment, nil
	}
	err := unmarshalStrict(data, &assignment)
	if err == nil {
		return assignment, nil
	}
	var flat map[string]int32
	if unmarshalStrict(data, &flat) != nil {
		return plan.Assignment{}, fmt.Errorf("must have either the fields pods, full, leaving and keeps, or only numbers by need: %w", err)
	}
	if r.flat == nil {
		r.flat = &flatRecord{rounds: map[string]int32{}}
	}
	return r.flat.assignment(flat)
}

// assignment converts a flat assignment, and records its rounds.
func (f *flatRecord) assignment(flat map[string]int32) (out plan.Assignment, err error) {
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
			return plan.Assignment{}, fmt.Errorf("key %q: must be <need>, <need>/full or <need>/round", key)
		}
	}
	slices.Sort(out.Full)
	return out, nil
}

// FlatSchedulingBackoffs reports whether a record was read from the flat form, and returns the scheduling back-offs that replace its rounds.
func FlatSchedulingBackoffs(r *Record) (schedulingBackoffs []plan.SchedulingBackoff, flat bool) {
	if r.flat == nil {
		return nil, false
	}
	for _, need := range slices.Sorted(maps.Keys(r.flat.rounds)) {
		schedulingBackoffs = append(schedulingBackoffs, plan.SchedulingBackoff{Need: need, Closed: r.flat.rounds[need] >= lastRound})
	}
	return schedulingBackoffs, true
}
