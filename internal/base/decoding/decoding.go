package decoding

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"
)

// Strict is Unmarshal, except that unknown and repeated fields are errors.
func Strict(data []byte, into any) error {
	mistakes, err := Unmarshal(data, into)
	errs := []error{err}
	for _, mistake := range mistakes {
		errs = append(errs, mistake)
	}
	return errors.Join(errs...)
}

// Unmarshal decodes JSON into a pointer, and returns the unknown and repeated fields. Names are case-sensitive, as in the API server. The
// error for a value that cannot be decoded is a *field.Error.
func Unmarshal(data []byte, into any) ([]Mistake, error) {
	strictErrors, err := unmarshal(data, into)
	if err == nil && len(strictErrors) == 0 {
		return nil, nil
	}
	var content any
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&content); err != nil {
		return nil, err
	}
	if err == nil {
		return mistakesOf(strictErrors, content), nil
	}
	return nil, cmp.Or(wrongValue(nil, content, func(value any) error {
		part, err := json.Marshal(value)
		if err == nil {
			_, err = unmarshal(part, emptyLike(into))
		}
		return err
	}), err)
}

func unmarshal(data []byte, into any) (strictErrors []error, _ error) {
	if err := checkQuantities(data, into); err != nil {
		return nil, err
	}
	return kjson.UnmarshalStrict(data, into)
}

// emptyLike returns a pointer to a new value of the same type.
func emptyLike(pointer any) any { return reflect.New(reflect.TypeOf(pointer).Elem()).Interface() }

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
	return field.Invalid(path, shortened(value), err.Error())
}
