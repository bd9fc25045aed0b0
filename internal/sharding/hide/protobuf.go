package hide

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// These numbers are the same in the messages of all kinds.
const (
	metadataField protowire.Number = 1  // of an object
	itemsField    protowire.Number = 2  // of a list
	labelsField   protowire.Number = 11 // of ObjectMeta
)

const (
	// protobufPrefix starts each encoded object.
	protobufPrefix = "k8s\x00"
	// frameHeaderSize is the size of the length that precedes each event of a watch.
	frameHeaderSize = 4
)

// framesOf splits a watch into its events. Each keeps its header.
func framesOf(body io.Reader) func() ([]byte, error) {
	return func() ([]byte, error) {
		header := make([]byte, frameHeaderSize)
		if _, err := io.ReadFull(body, header); err != nil {
			return nil, err
		}
		frame := append(header, make([]byte, binary.BigEndian.Uint32(header))...)
		if _, err := io.ReadFull(body, frame[frameHeaderSize:]); err != nil {
			return nil, err
		}
		return frame, nil
	}
}

func fromProtobufFrame(frame []byte) []byte {
	var event metav1.WatchEvent
	if event.Unmarshal(frame[frameHeaderSize:]) != nil {
		return frame
	}
	event.Object.Raw = fromProtobuf(event.Object.Raw)
	encoded, err := event.Marshal()
	if err != nil {
		return frame
	}
	header := binary.BigEndian.AppendUint32(nil, uint32(len(encoded)))
	return append(header, encoded...)
}

// fromProtobuf filters an object or a list.
func fromProtobuf(data []byte) []byte {
	var envelope runtime.Unknown
	message, hasPrefix := bytes.CutPrefix(data, []byte(protobufPrefix))
	if !hasPrefix || envelope.Unmarshal(message) != nil {
		return data
	}
	if strings.HasSuffix(envelope.Kind, "List") {
		envelope.Raw = editField(envelope.Raw, itemsField, fromProtobufObject)
	} else {
		envelope.Raw, _ = fromProtobufObject(envelope.Raw)
	}
	encoded, err := envelope.Marshal()
	if err != nil {
		return data
	}
	return slices.Concat([]byte(protobufPrefix), encoded)
}

func fromProtobufObject(obj []byte) (edited []byte, keep bool) {
	return editField(obj, metadataField, fromProtobufMetadata), true
}

func fromProtobufMetadata(metadata []byte) (edited []byte, keep bool) {
	return editField(metadata, labelsField, dropHiddenLabel), true
}

// dropHiddenLabel filters one entry of a map. The key is its first field.
func dropHiddenLabel(entry []byte) (edited []byte, keep bool) {
	_, _, tagSize := protowire.ConsumeTag(entry)
	if tagSize < 0 {
		return entry, true
	}
	key, _ := protowire.ConsumeString(entry[tagSize:])
	return entry, !isHidden(key, "")
}

// editField replaces or drops each value of a field that holds messages. It returns message unchanged if it cannot parse it.
func editField(message []byte, field protowire.Number, edit func([]byte) (edited []byte, keep bool)) []byte {
	result := make([]byte, 0, len(message))
	for rest := message; len(rest) > 0; {
		number, wireType, size := protowire.ConsumeField(rest)
		if size < 0 {
			return message
		}
		encoded := rest[:size]
		rest = rest[size:]
		if number != field || wireType != protowire.BytesType {
			result = append(result, encoded...)
			continue
		}
		value, _ := protowire.ConsumeBytes(encoded[protowire.SizeTag(number):])
		if edited, keep := edit(value); keep {
			result = protowire.AppendTag(result, number, wireType)
			result = protowire.AppendBytes(result, edited)
		}
	}
	return result
}
