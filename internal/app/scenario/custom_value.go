package scenario

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"

	"github.com/drover-sh/drover/internal/base/decoding"
)

// value is a part of a custom resource. Its methods record mistakes, and then return a default.
type value struct {
	path *field.Path
	// content is nil if the object lacks the part.
	content  json.RawMessage
	mistakes *mistakes
}

// mistakes are those of one object.
type mistakes struct {
	first error
	// unknown has the unknown fields of its templates, and the misspelt ones elsewhere.
	unknown []string
}

func (v value) exists() bool { return v.content != nil && string(v.content) != "null" }

func (v value) fail(err error) { v.mistakes.first = cmp.Or(v.mistakes.first, err) }

// at follows a path with dots.
func (v value) at(path string) value {
	for name := range strings.SplitSeq(path, ".") {
		v = v.child(name)
	}
	return v
}

// child records the keys that look like a misspelt name. It cannot tell other unknown keys from those that are not read.
func (v value) child(name string) value {
	fields := v.fields()
	singular := func(key string) string { return strings.TrimSuffix(strings.ToLower(key), "s") }
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		unknown := fmt.Sprintf("unknown field %q", v.path.Child(key))
		if fields[name] == nil && singular(key) == singular(name) && !slices.Contains(v.mistakes.unknown, unknown) {
			v.mistakes.unknown = append(v.mistakes.unknown, unknown)
		}
	}
	return value{path: v.path.Child(name), content: fields[name], mistakes: v.mistakes}
}

func (v value) keys() []string { return slices.Sorted(maps.Keys(v.fields())) }

func (v value) fields() (fields map[string]json.RawMessage) {
	v.decode(&fields)
	return fields
}

func (v value) items() (items []value) {
	var list []json.RawMessage
	v.decode(&list)
	for i, content := range list {
		items = append(items, value{path: v.path.Index(i), content: content, mistakes: v.mistakes})
	}
	return items
}

// decode leaves its argument unchanged if the value does not exist.
func (v value) decode(into any) {
	if !v.exists() {
		return
	}
	unknown, err := kjson.UnmarshalStrict(v.content, into, kjson.DisallowUnknownFields)
	for _, ignored := range unknown {
		v.mistakes.unknown = append(v.mistakes.unknown, fmt.Sprintf("%v in %s", ignored, v.path))
	}
	if err == nil {
		return
	}
	if invalid, is := errors.AsType[*field.Error](decoding.Strict(v.content, into)); is {
		inner := strings.TrimPrefix(invalid.Field, (*field.Path)(nil).String())
		invalid.Field = strings.TrimSuffix(v.path.String()+"."+inner, ".")
		err = withoutSecrets(invalid)
	}
	v.fail(err)
}

func (v value) count(otherwise int64) int64 {
	if !v.exists() {
		return otherwise
	}
	var n int32
	v.decode(&n)
	if n < 0 {
		v.fail(field.Invalid(v.path, n, "must not be negative"))
	}
	return int64(max(n, 0))
}

func (v value) text() (text string) {
	v.decode(&text)
	return text
}

func (v value) isTrue() (is bool) {
	v.decode(&is)
	return is
}
