package decoding

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"
)

// Strict decodes JSON into a pointer. It rejects unknown and duplicate fields; names are case-sensitive, as in the API server. The
// error for a value that cannot be decoded is a *field.Error.
func Strict(data []byte, into any) error {
	unknown, err := kjson.UnmarshalStrict(data, into)
	if err == nil {
		return errors.Join(unknown...)
	}
	var content any
	return cmp.Or(kjson.UnmarshalCaseSensitivePreserveInts(data, &content), wrongValue(nil, content, func(value any) error {
		data, err := json.Marshal(value)
		return cmp.Or(err, kjson.UnmarshalCaseSensitivePreserveInts(data, reflect.New(reflect.TypeOf(into).Elem()).Interface()))
	}), err)
}

// wrongValue returns an error with the path of the value that decode rejects, as errors about durations and quantities do not include it.
func wrongValue(path *field.Path, value any, decode func(any) error) error {
	err := decode(value)
	if err == nil {
		return nil
	}
	switch v := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			alone := func(value any) error { return decode(map[string]any{key: value}) }
			if decode(map[string]any{}) == nil && alone(v[key]) != nil {
				return wrongValue(path.Child(key), v[key], alone)
			}
		}
	case []any:
		for i := range v {
			alone := func(value any) error { return decode([]any{value}) }
			if decode([]any{}) == nil && alone(v[i]) != nil {
				return wrongValue(path.Index(i), v[i], alone)
			}
		}
	}
	return field.Invalid(path, value, err.Error())
}
