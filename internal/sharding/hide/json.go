package hide

import (
	"bytes"
	"encoding/json"
	"strings"
)

// jsonFields is a JSON object whose values are not decoded, so that they keep their exact form.
type jsonFields map[string]json.RawMessage

// editJSON decodes data, lets edit change it, and encodes it again. It returns data unchanged if that is not a T.
func editJSON[T any](data []byte, edit func(T)) []byte {
	var decoded T
	if !mayHaveLabels(data) || json.Unmarshal(data, &decoded) != nil {
		return data
	}
	edit(decoded)
	var encoded bytes.Buffer
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false)
	if encoder.Encode(decoded) != nil {
		return data
	}
	return encoded.Bytes()
}

// edit replaces the value of a field, if the field exists.
func (f jsonFields) edit(name string, filter func([]byte) []byte) {
	if value, exists := f[name]; exists {
		f[name] = filter(value)
	}
}

func fromJSONEvent(data []byte) []byte {
	return editJSON(data, func(event jsonFields) { event.edit("object", fromJSON) })
}

// fromJSON filters an object or a list.
func fromJSON(data []byte) []byte {
	return editJSON(data, func(obj jsonFields) {
		obj.edit("metadata", fromJSONMetadata)
		if strings.HasSuffix(string(obj["kind"]), `List"`) {
			obj.edit("items", fromJSONItems)
		}
	})
}

func fromJSONItems(data []byte) []byte {
	return editJSON(data, func(items []json.RawMessage) {
		for i, item := range items {
			items[i] = fromJSON(item)
		}
	})
}

func fromJSONMetadata(data []byte) []byte {
	return editJSON(data, func(metadata jsonFields) {
		var labels map[string]string
		if json.Unmarshal(metadata["labels"], &labels) != nil {
			return
		}
		delete(metadata, "labels")
		if rest := without(labels); rest != nil {
			metadata["labels"], _ = json.Marshal(rest) // cannot fail for strings
		}
	})
}
