package bounds

import (
	"fmt"
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// ownLimits has the fields that do not count towards MaxElements: those with large elements, and those of the survey.
var ownLimits = []struct {
	field protoreflect.FullName
	// path names the field in errors.
	path  string
	limit int
}{
	{"fleet.lucy.sh.v1alpha1.ClusterCapacityNeeds.needs", "needs", MaxRows},
	{"fleet.lucy.sh.v1alpha1.ClusterCapacityNeeds.daemons", "daemons", MaxDaemons},
	{"fleet.lucy.sh.v1alpha1.ClusterCapacityNeeds.standing", "standing", MaxMachines},
	{"fleet.lucy.sh.v1alpha1.MachinePods.pods", "standing.pods", MaxCounts},
	{encodedRows, "needs", MaxRows},
	{"fleet.lucy.sh.v1alpha1.RollUpChange.changed", "changed", MaxMachines},
}

// encodedRows is a field of bytes that the receiver decodes later.
const encodedRows protoreflect.FullName = "fleet.lucy.sh.v1alpha1.RollUpChange.needs"

// MaxUnchecked is the size up to which a message needs no CheckEncoded. An element has two bytes or more, so such a message cannot take
// more memory than one within the limits.
const MaxUnchecked = 512 << 10

// CheckEncoded returns an error with the field and the value if an encoded message has too many elements. An element of two bytes takes a
// hundred times as much memory when it is decoded. Malformed parts are ignored, as the decoder rejects them.
func CheckEncoded(message protoreflect.MessageDescriptor, data []byte) error {
	c := counts{}
	byField := make([]int, message.Fields().Len())
	for field, value := range fieldsOf(message, data) {
		byField[field.Index()] += c.add(field, value)
	}
	for _, own := range ownLimits {
		if c[own.field] > own.limit {
			return tooMany(own.path, c[own.field], own.limit)
		}
	}
	total, largest := 0, 0
	for i, n := range byField {
		total += n
		if n > byField[largest] {
			largest = i
		}
	}
	if total > MaxElements {
		return fmt.Errorf("%s: %d of the %d list items and map entries of the %s: must be at most %d together",
			message.Fields().Get(largest).Name(), byField[largest], total, message.Name(), MaxElements)
	}
	return nil
}

// counts has the elements of the fields in ownLimits.
type counts map[protoreflect.FullName]int

// add counts one value of a field with all that it contains. It returns how many elements count towards MaxElements.
func (c counts) add(field protoreflect.FieldDescriptor, value []byte) (elements int) {
	if hasOwnLimit(field) {
		c[field.FullName()]++
	} else if field.Cardinality() == protoreflect.Repeated {
		elements++
	}
	content := field.Message()
	if field.FullName() == encodedRows {
		content = (*fleetpb.CapacityNeed)(nil).ProtoReflect().Descriptor()
	}
	if content == nil || field.IsMap() && field.MapValue().Message() == nil {
		return elements
	}
	for inner, value := range fieldsOf(content, value) {
		elements += c.add(inner, value)
	}
	return elements
}

func hasOwnLimit(field protoreflect.FieldDescriptor) bool {
	name := field.FullName()
	for i := range ownLimits {
		if ownLimits[i].field == name {
			return true
		}
	}
	return false
}

// fieldsOf returns the known fields of an encoded message that have a length: messages, map entries, strings and bytes.
func fieldsOf(message protoreflect.MessageDescriptor, data []byte) iter.Seq2[protoreflect.FieldDescriptor, []byte] {
	return func(yield func(protoreflect.FieldDescriptor, []byte) bool) {
		for len(data) > 0 {
			number, kind, tag := protowire.ConsumeTag(data)
			if tag < 0 {
				return
			}
			size := protowire.ConsumeFieldValue(number, kind, data[tag:])
			if size < 0 {
				return
			}
			field := message.Fields().ByNumber(number)
			if field != nil && kind == protowire.BytesType {
				value, _ := protowire.ConsumeBytes(data[tag:])
				if !yield(field, value) {
					return
				}
			}
			data = data[tag+size:]
		}
	}
}
