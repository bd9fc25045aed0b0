package delta

import (
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// A delta has each of the other fields of a roll-up completely or not at all. This file finds them by reflection, so a new one needs no code.

var rollUpFields = (*fleetpb.ClusterCapacityNeeds)(nil).ProtoReflect().Descriptor().Fields()

// mayBeLeftOut reports whether a field may be in RollUpDelta.UnchangedFields.
func mayBeLeftOut(field protoreflect.FieldDescriptor) bool {
	switch field.Name() {
	case "cluster_id", "needs", "session", "sequence", "standing":
		return false
	default:
		return true
	}
}

// changedFields returns the fields that may be left out, but differ between two roll-ups.
func changedFields(before, after protoreflect.Message) (changed []protoreflect.FieldNumber) {
	for i := range rollUpFields.Len() {
		field := rollUpFields.Get(i)
		if mayBeLeftOut(field) && (before.Has(field) != after.Has(field) || !before.Get(field).Equal(after.Get(field))) {
			changed = append(changed, field.Number())
		}
	}
	return changed
}

// leaveOutFields clears the fields of rest that have not changed, and returns their numbers.
func leaveOutFields(rest protoreflect.Message, changed func(protoreflect.FieldNumber) bool) (unchanged []int32) {
	for i := range rollUpFields.Len() {
		field := rollUpFields.Get(i)
		if mayBeLeftOut(field) && rest.Has(field) && !changed(field.Number()) {
			rest.Clear(field)
			unchanged = append(unchanged, int32(field.Number()))
		}
	}
	return unchanged
}

// keepFields gives next the values that the unchanged fields have in last.
func keepFields(last, next protoreflect.Message, unchanged []int32) error {
	for i, number := range unchanged {
		field := rollUpFields.ByNumber(protoreflect.FieldNumber(number))
		switch {
		case field == nil: // the sender is of a later version
		case !mayBeLeftOut(field):
			return fmt.Errorf("delta.unchanged_fields[%d]: %d: must not be the number of %s", i, number, field.Name())
		case next.Has(field):
			return fmt.Errorf("delta.unchanged_fields[%d]: %d: must not be listed twice, or be set in rest", i, number)
		case last.Has(field):
			next.Set(field, last.Get(field))
		}
	}
	return nil
}
