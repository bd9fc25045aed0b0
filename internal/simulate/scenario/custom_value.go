package scenario

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/drover-sh/drover/internal/base/decoding"
)

// value is a part of a custom resource. Its methods record mistakes, and then return a default.
type value struct {
	path *field.Path
	// content is nil if the object lacks the part.
	content json.RawMessage
	// mistake is the first one in the object.
	mistake *error
}

func (v value) exists() bool { return v.content != nil && string(v.content) != "null" }

func (v value) fail(err error) { *v.mistake = cmp.Or(*v.mistake, err) }

// at follows a path with dots.
func (v value) at(path string) value {
	for name := range strings.SplitSeq(path, ".") {
		v = v.child(name)
	}
	return v
}

func (v value) child(name string) value {
	return value{path: v.path.Child(name), content: v.fields()[name], mistake: v.mistake}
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
		items = append(items, value{path: v.path.Index(i), content: content, mistake: v.mistake})
	}
	return items
}

// decode leaves its argument unchanged if the value does not exist.
func (v value) decode(into any) {
	if !v.exists() {
		return
	}
	_, err := decoding.Unmarshal(v.content, into) // package inputs has found the unknown fields
	if invalid, is := errors.AsType[*field.Error](err); is {
		inner := strings.TrimPrefix(invalid.Field, (*field.Path)(nil).String())
		invalid.Field = strings.TrimSuffix(v.path.String()+"."+inner, ".")
		err = decoding.WithoutSecrets(invalid)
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
