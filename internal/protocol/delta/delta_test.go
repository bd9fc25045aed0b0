package delta

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol"
)

var accepted = &fleetpb.Acknowledgement{Acknowledged: true, AcceptsChanges: true, AcceptsDeltas: true}

// rollUp has one row, and a machine with one of its pods for each name.
func rollUp(sequence uint64, machines ...string) *fleetpb.ClusterCapacityNeeds {
	m := &fleetpb.ClusterCapacityNeeds{ClusterId: "east", Session: "s", Sequence: sequence, Needs: []*fleetpb.CapacityNeed{{Id: "web", Count: 9}}}
	for _, machine := range machines {
		m.Standing = append(m.Standing, &fleetpb.MachinePods{Machine: machine, Pods: map[string]int32{"web": 1}})
	}
	return m
}

func received(t *testing.T, m *fleetpb.ClusterCapacityNeeds) Received {
	t.Helper()
	r, err := Received{}.Replace(m)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// after returns an encoder whose base is m.
func after(m *fleetpb.ClusterCapacityNeeds) *Encoder {
	e := &Encoder{}
	e.Encode(m)
	e.Answered(accepted)
	return e
}

func TestAChangeAppliesToEachRollUpSinceItsBase(t *testing.T) {
	sent := []*fleetpb.ClusterCapacityNeeds{rollUp(5, "a", "b", "z"), rollUp(6, "a", "c", "z"), rollUp(7, "a", "b", "d", "z")}
	e := after(sent[0])
	e.Encode(sent[1]) // no answer arrives
	c := e.Encode(sent[2])
	if len(c.GetChanged()) != 2 || len(c.GetRemoved()) != 1 {
		t.Errorf("changed %v and removed %v, want b and d, and c", c.GetChanged(), c.GetRemoved())
	}
	for _, held := range sent {
		got, err := received(t, held).Apply(c)
		if err != nil || !proto.Equal(got.Message, sent[2]) {
			t.Errorf("after roll-up %d: got %v, %v", held.GetSequence(), got.Message, err)
		}
	}
}

func TestAChangeWithoutItsBaseIsAGap(t *testing.T) {
	c := after(rollUp(5, "a")).Encode(rollUp(7, "a", "b"))
	other := rollUp(5, "a")
	other.Session = "other"
	for name, held := range map[string]Received{
		"nothing": {}, "an earlier one": received(t, rollUp(4, "a")), "a later one": received(t, rollUp(8, "a")),
		"another session": received(t, other), "an unsorted survey": received(t, rollUp(5, "b", "a")),
	} {
		got, err := held.Apply(c)
		if !errors.Is(err, ErrGap) || got.Message != nil {
			t.Errorf("%s: got %v, %v", name, got.Message, err)
		}
	}
}

func TestARollUpIsCompleteUnlessTheReceiverAcceptsChanges(t *testing.T) {
	for name, answer := range map[string]*fleetpb.Acknowledgement{"error": nil, "released": {Acknowledged: true}, "refused": {AcceptsChanges: true}} {
		e := after(rollUp(1, "a"))
		e.Encode(rollUp(2, "a"))
		e.Answered(answer)
		if e.Encode(rollUp(3, "a")) != nil {
			t.Errorf("%s: got a change", name)
		}
	}
}

func TestACompleteRollUpWithoutAnAnswerIsTheNextBase(t *testing.T) {
	for want, e := range map[uint64]*Encoder{2: after(rollUp(1, "a")), 0: {}} { // the second has not heard that changes are accepted
		e.Encode(rollUp(2, "a"))
		e.Answered(nil)
		e.AssumeArrival()
		if got := e.Encode(rollUp(3, "a")).GetBase(); got != want {
			t.Errorf("the base is %d, want %d", got, want)
		}
	}
}

// A new field of MachinePods has to be added to sameEntry and keep.
func TestEachFieldOfAMachineIsAChange(t *testing.T) {
	fields := (&fleetpb.MachinePods{}).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		next := rollUp(2, "a")
		entry := next.Standing[0].ProtoReflect()
		switch field.Kind() {
		case protoreflect.StringKind:
			entry.Set(field, protoreflect.ValueOfString("b"))
		case protoreflect.DoubleKind:
			entry.Set(field, protoreflect.ValueOfFloat64(0))
		case protoreflect.Int32Kind:
			entry.Set(field, protoreflect.ValueOfInt32(1))
		case protoreflect.Int64Kind:
			entry.Set(field, protoreflect.ValueOfInt64(1))
		default:
			entry.Clear(field)
		}
		if field.Name() == "replicas" {
			next.Standing[0].Replicas = map[uint64]string{1: "a"}
		}
		last := received(t, rollUp(1, "a"))
		got, err := last.Apply(after(rollUp(1, "a")).Encode(next))
		if err != nil || !proto.Equal(got.Message, next) || got.Repeats(last) {
			t.Errorf("%s: got %v, %v", field.Name(), got.Message, err)
		}
	}
}

// Where pods run and what quotas allow may change without a change of the needs. Such a roll-up is not a repetition.
func TestOnlyARollUpWithTheSameContentIsARepetition(t *testing.T) {
	type needs = fleetpb.ClusterCapacityNeeds
	for name, test := range map[string]struct {
		edit    func(*needs)
		repeats bool
	}{
		"sequence and time": {func(m *needs) { m.Timestamp = &timestamppb.Timestamp{Seconds: 1} }, true},
		"session":           {func(m *needs) { m.Session = "other" }, false},
		"count":             {func(m *needs) { m.Needs[0].Count++ }, false},
		"no rows":           {func(m *needs) { m.Needs = nil }, false},
		"pods":              {func(m *needs) { m.Standing[0].Pods["web"]++ }, false},
		"no survey":         {func(m *needs) { m.Standing = nil }, false},
		"quota":             {func(m *needs) { m.Quotas = []*fleetpb.CapacityQuota{{Name: "q"}} }, false},
	} {
		last := received(t, rollUp(1, "a"))
		m := rollUp(2, "a")
		test.edit(m)
		next, err := last.Replace(m)
		if err != nil || next.Repeats(last) != test.repeats {
			t.Errorf("%s: Repeats is %t, error %v", name, next.Repeats(last), err)
		}
	}
}

func TestAnInvalidChangeIsRefusedWithItsField(t *testing.T) {
	type change = fleetpb.RollUpChange
	for want, edit := range map[string]func(*change){
		`rest.session: ""`:                func(c *change) { c.Rest = nil },
		"base: 2: ":                       func(c *change) { c.Base = 2 },
		"rest.needs: 1 ":                  func(c *change) { c.Rest.Needs = rollUp(1).Needs },
		"rest.standing: 1 ":               func(c *change) { c.Rest.Standing = rollUp(1, "a").Standing },
		"needs: 10241 ":                   func(c *change) { c.Needs = make([][]byte, protocol.MaxRows+1) },
		`needs[0]: "\xff"`:                func(c *change) { c.Needs = [][]byte{{0xff}} },
		`needs[0].id: "web"`:              func(c *change) { c.Needs, _ = encodeRows(rollUp(1).Needs) },
		"delta.unchanged_fields[0]: 9: ":  func(c *change) { c.Delta.UnchangedFields = []int32{9} },
		"delta.unchanged_fields[1]: 10: ": func(c *change) { c.Delta.UnchangedFields = []int32{999, 10}; c.Rest.IgnoresPlans = true },
		`changed[1].machine: "b"`:         func(c *change) { c.Changed = rollUp(1, "b", "b").Standing },
		`removed[1]: "x"`:                 func(c *change) { c.Removed = []string{"y", "x"} },
		`changed[0].machine: "b": `:       func(c *change) { c.Removed = []string{"b"} },
	} {
		c := after(rollUp(1, "a")).Encode(rollUp(2, "a", "b"))
		edit(c)
		_, err := received(t, rollUp(1, "a")).Apply(c)
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestChangesCannotAddUpToMoreThanTheLimits(t *testing.T) {
	const perChange = 1 << 20
	r := received(t, rollUp(1))
	add := func(i int, removed ...string) error {
		next, err := r.Apply(&fleetpb.RollUpChange{ClusterId: "east", Rest: &fleetpb.ClusterCapacityNeeds{Session: "s", Sequence: 1}, Removed: removed,
			Changed: []*fleetpb.MachinePods{{Machine: fmt.Sprintf("%02d", i), Pods: map[string]int32{strings.Repeat("x", perChange-2): 1}}}})
		if err == nil {
			r = next
		}
		return err
	}
	for i := range protocol.MaxIDBytes / perChange {
		err := add(i)
		if err != nil {
			t.Fatal(err)
		}
	}
	err := add(99)
	if err == nil || !strings.HasPrefix(err.Error(), "standing: ids of 17825792 bytes") {
		t.Errorf("got %v, want an error with the field and the value", err)
	}
	err = errors.Join(add(0), add(99, "01"))
	if err != nil {
		t.Errorf("a machine that replaces another: %v", err)
	}
}

func TestRowsAndFieldsCannotAddUpToMoreThanAMessage(t *testing.T) {
	values := []*fleetpb.NodeSelectorRequirement{{Values: make([]string, protocol.MaxElements/2)}}
	text := []*fleetpb.NodeSelectorRequirement{{Values: slices.Repeat([]string{strings.Repeat("x", protocol.MaxText)}, protocol.MaxMessage/protocol.MaxText/2)}}
	var manyRows []*fleetpb.CapacityNeed
	for i := range protocol.MaxRows {
		manyRows = append(manyRows, &fleetpb.CapacityNeed{Id: fmt.Sprintf("a%05d", i)})
	}
	type needs = fleetpb.ClusterCapacityNeeds
	for _, test := range []struct {
		first *needs
		added []*fleetpb.NodeSelectorRequirement
		want  string
	}{
		{&needs{Needs: manyRows}, nil, "needs: 10241 entries"},
		{&needs{Needs: []*fleetpb.CapacityNeed{{Id: "a", Requirements: values}}}, values, "needs: 500002 list items"},
		{&needs{Quotas: []*fleetpb.CapacityQuota{{Requirements: values}}}, values, "needs: 500003 list items"},
		{&needs{Needs: []*fleetpb.CapacityNeed{{Id: "a", Requirements: text}}}, text, "bytes with the other fields"},
	} {
		test.first.Session = "s"
		next := ShallowCopy(test.first)
		next.Sequence = 1
		next.Needs = append(slices.Clip(next.Needs), &fleetpb.CapacityNeed{Id: "b", Requirements: test.added})
		c := after(test.first).Encode(next)
		if _, err := received(t, test.first).Apply(c); len(c.GetNeeds()) != 1 || err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v for a change of %d rows, want %s", err, len(c.GetNeeds()), test.want)
		}
	}
}

// fill sets all fields of a message.
func fill(m protoreflect.Message) {
	for i := range m.Descriptor().Fields().Len() {
		field := m.Descriptor().Fields().Get(i)
		switch {
		case field.IsMap():
			m.Mutable(field).Map().Set(valueOf(field.MapKey(), protoreflect.Value{}).MapKey(), valueOf(field.MapValue(), m.NewField(field).Map().NewValue()))
		case field.IsList():
			m.Mutable(field).List().Append(valueOf(field, m.NewField(field).List().NewElement()))
		default:
			m.Set(field, valueOf(field, m.NewField(field)))
		}
	}
}

// valueOf returns a value that is not the default. A message stays empty.
func valueOf(field protoreflect.FieldDescriptor, empty protoreflect.Value) protoreflect.Value {
	values := map[protoreflect.Kind]any{protoreflect.StringKind: "a", protoreflect.BoolKind: true, protoreflect.Int32Kind: int32(1),
		protoreflect.Int64Kind: int64(1), protoreflect.Uint64Kind: uint64(1), protoreflect.Fixed64Kind: uint64(1), protoreflect.DoubleKind: 1.0}
	if field.Message() != nil {
		return empty
	}
	return protoreflect.ValueOf(values[field.Kind()])
}

// filled has a value in each field, and in each field of its row.
func filled(sequence uint64) *fleetpb.ClusterCapacityNeeds {
	m := &fleetpb.ClusterCapacityNeeds{}
	fill(m.ProtoReflect())
	fill(m.Needs[0].ProtoReflect())
	m.Sequence = sequence
	return m
}

func TestEachFieldOfARollUpAndOfARowIsAChange(t *testing.T) {
	type needs = fleetpb.ClusterCapacityNeeds
	for _, part := range []func(*needs) proto.Message{func(m *needs) proto.Message { return m }, func(m *needs) proto.Message { return m.Needs[0] }} {
		part(filled(1)).ProtoReflect().Range(func(field protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
			if name := field.Name(); name == "cluster_id" || name == "session" || name == "sequence" {
				return true
			}
			sent := []*needs{filled(1), filled(2), filled(3)}
			part(sent[1]).ProtoReflect().Clear(field)
			for i, next := range sent[1:] {
				got, err := received(t, sent[i]).Apply(after(sent[i]).Encode(next))
				if err != nil || !proto.Equal(got.Message, next) {
					t.Errorf("%s, roll-up %d: got %v, %v", field.FullName(), next.GetSequence(), got.Message, err)
				}
			}
			return true
		})
	}
}

func TestAnUnchangedRollUpIsAnEmptyDelta(t *testing.T) {
	c := after(filled(1)).Encode(filled(2))
	if !proto.Equal(c.GetRest(), &fleetpb.ClusterCapacityNeeds{Session: "a", Sequence: 2}) || len(c.GetNeeds())+len(c.GetChanged()) > 0 {
		t.Errorf("got %v", c)
	}
	last := received(t, filled(1))
	if got, err := last.Apply(c); err != nil || !got.Repeats(last) {
		t.Errorf("got %v, %v, want a repetition", got.Message, err)
	}
}

func TestAReceiverWithoutDeltasGetsAllRowsAndFields(t *testing.T) {
	e := after(filled(1))
	e.Encode(filled(2))
	e.Answered(&fleetpb.Acknowledgement{Acknowledged: true, AcceptsChanges: true})
	if c := e.Encode(filled(3)); c.GetDelta() != nil || len(c.GetNeeds()) != 1 || len(c.GetRest().GetDaemons()) != 1 {
		t.Errorf("got %v", c)
	}
}

// A program may call the server directly, and use its message again.
func TestAReceivedRollUpSharesNothingWithTheCompleteMessage(t *testing.T) {
	m := rollUp(1, "a")
	m.Nodes = &fleetpb.NodeStates{}
	m.Standing[0].EvictionWeight = new(2.0)
	want := proto.CloneOf(m)
	got := received(t, m)
	m.Needs[0].Count++
	m.Nodes.Managed++
	m.Standing[0].Pods["web"]++
	*m.Standing[0].EvictionWeight++
	if !proto.Equal(got.Message, want) {
		t.Errorf("got %v, want %v", got.Message, want)
	}
}
