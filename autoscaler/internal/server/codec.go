package server

import (
	"fmt"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// maxElements bounds the rows, map entries and list items of a message at all depths. It is above what the limits of a
// roll-up and a report allow. An element of two bytes takes a hundred times as much memory when decoded, so without this
// limit one message could exhaust the memory of the process.
const maxElements = 250_000

// boundedCodec rejects messages with more than maxElements before decoding them.
type boundedCodec struct{ encoding.CodecV2 }

// Unmarshal implements encoding.CodecV2.
func (c boundedCodec) Unmarshal(data mem.BufferSlice, v any) error {
	if m, is := v.(proto.Message); is && data.Len() > maxElements {
		raw := data.MaterializeToBuffer(mem.DefaultBufferPool())
		defer raw.Free()
		if n := elements(m.ProtoReflect().Descriptor(), raw.ReadOnlyData()); n > maxElements {
			return fmt.Errorf("%s: %d rows, map entries and list items: must be at most %d", m.ProtoReflect().Descriptor().Name(), n,
				maxElements)
		}
		return c.CodecV2.Unmarshal(mem.BufferSlice{raw}, v)
	}
	return c.CodecV2.Unmarshal(data, v)
}

// elements counts the elements of an encoded message. It ignores malformed parts, which the decoder rejects.
func elements(message protoreflect.MessageDescriptor, data []byte) (n int) {
	for len(data) > 0 {
		number, kind, tag := protowire.ConsumeTag(data)
		if tag < 0 {
			return n
		}
		size := protowire.ConsumeFieldValue(number, kind, data[tag:])
		if size < 0 {
			return n
		}
		if field := message.Fields().ByNumber(number); field != nil && kind == protowire.BytesType {
			if field.Cardinality() == protoreflect.Repeated {
				n++
			}
			if field.Message() != nil {
				value, _ := protowire.ConsumeBytes(data[tag:])
				n += elements(field.Message(), value)
			}
		}
		data = data[tag+size:]
	}
	return n
}
