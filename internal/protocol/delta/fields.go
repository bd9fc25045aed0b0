package delta

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// omissible are the fields of a message that a delta has completely or not at all. They are found by reflection, so a new one needs no code.
type omissible struct {
	all protoreflect.FieldDescriptors
	// except are the other fields.
	except []protoreflect.Name
}

var (
	rollUpFields = fieldsOf(&fleetpb.ClusterCapacityNeeds{}, "cluster_id", "session", "sequence", "needs", "standing")
	feedFields   = fieldsOf(&fleetpb.FeedState{}, "cluster_id", "session", "sequence", "delta")
)

func fieldsOf(m proto.Message, except ...protoreflect.Name) omissible {
	return omissible{all: m.ProtoReflect().Descriptor().Fields(), except: except}
}

func (o omissible) has(field protoreflect.FieldDescriptor) bool {
	return !slices.Contains(o.except, field.Name())
}

// changed returns the numbers of the fields that differ between two messages.
func (o omissible) changed(before, after protoreflect.Message) (numbers []int32) {
	for i := range o.all.Len() {
		field := o.all.Get(i)
		if o.has(field) && (before.Has(field) != after.Has(field) || !sameValue(field, before.Get(field), after.Get(field))) {
			numbers = append(numbers, int32(field.Number()))
		}
	}
	return numbers
}

// sameValue is Value.Equal. That would read all messages of two lists, also if the lists share them.
func sameValue(field protoreflect.FieldDescriptor, a, b protoreflect.Value) bool {
	if !field.IsList() || field.Message() == nil || a.List().Len() != b.List().Len() {
		return a.Equal(b)
	}
	for i := range a.List().Len() {
		if !proto.Equal(a.List().Get(i).Message().Interface(), b.List().Get(i).Message().Interface()) {
			return false
		}
	}
	return true
}

// leaveOut clears the fields of m that have not changed, and returns their numbers.
func (o omissible) leaveOut(m protoreflect.Message, changed sets.Set[int32]) (unchanged []int32) {
	for i := range o.all.Len() {
		field := o.all.Get(i)
		if number := int32(field.Number()); o.has(field) && m.Has(field) && !changed.Has(number) {
			m.Clear(field)
			unchanged = append(unchanged, number)
		}
	}
	return unchanged
}

// restore gives next the values that the unchanged fields have in last.
func (o omissible) restore(last, next protoreflect.Message, unchanged []int32) error {
	for i, number := range unchanged {
		field := o.all.ByNumber(protoreflect.FieldNumber(number))
		switch {
		case field == nil: // the sender is of a later version
		case !o.has(field):
			return fmt.Errorf("delta.unchanged_fields[%d]: %d: must not be the number of %s", i, number, field.Name())
		case next.Has(field):
			return fmt.Errorf("delta.unchanged_fields[%d]: %d: must not be listed twice, or have a value", i, number)
		case last.Has(field):
			next.Set(field, last.Get(field))
		}
	}
	return nil
}
