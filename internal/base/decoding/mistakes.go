package decoding

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"
)

// Mistake is an unknown or a repeated field. The other fields of its object can still be decoded.
type Mistake struct {
	// Path is like spec.containers[0].name.
	Path    string
	message string
}

func (m Mistake) Error() string { return m.message }

// mistakesOf adds the values in a document to the errors of the strict decoder.
func mistakesOf(strictErrors []error, document any) (mistakes []Mistake) {
	for _, err := range strictErrors {
		m := Mistake{message: err.Error()}
		if inField, is := errors.AsType[kjson.FieldError](err); is {
			m.Path = inField.FieldPath()
			m.message += withValue(m.Path, valueAt(document, m.Path))
		}
		mistakes = append(mistakes, m)
	}
	return mistakes
}

// valueAt returns nil if there is no such value, or if a key in the path has a dot.
func valueAt(value any, path string) any {
	for step := range strings.FieldsFuncSeq(path, func(r rune) bool { return strings.ContainsRune(".[]", r) }) {
		switch parent := value.(type) {
		case map[string]any:
			value = parent[step]
		case []any:
			i, err := strconv.Atoi(step)
			if err != nil || i < 0 || i >= len(parent) {
				return nil
			}
			value = parent[i]
		default:
			return nil
		}
	}
	return value
}

// withValue returns the end of a message about a field. It is empty if the value must not be shown.
func withValue(path string, value any) string {
	if value == nil || isPrivate(path, value) {
		return ""
	}
	if text, is := shortened(value).(string); is {
		return fmt.Sprintf(" with the value %q", text)
	}
	return fmt.Sprintf(" with the value %v", shortened(value))
}

// shortened cuts a long text or number.
func shortened(value any) any {
	const most = 200
	switch value.(type) {
	case string, json.Number:
		if text := fmt.Sprint(value); len(text) > most {
			return text[:most] + "..."
		}
	}
	return value
}

// privateFields may have secrets in a single value.
var privateFields = regexp.MustCompile(
	`\b(env|args|command|annotations|httpHeaders|parameters|volumeAttributes|data|stringData|userData)\b|(?i:password|token|apikey)`)

// isPrivate is also true for a list or a map, which may contain a private value.
func isPrivate(path string, value any) bool {
	kind := reflect.ValueOf(value).Kind()
	return kind == reflect.Map || kind == reflect.Slice || privateFields.MatchString(path)
}

// WithoutSecrets removes the value from an error of Unmarshal if it may be a secret.
func WithoutSecrets(err error) error {
	if invalid, is := errors.AsType[*field.Error](err); is && isPrivate(invalid.Field, invalid.BadValue) {
		invalid.BadValue = field.OmitValueType{}
	}
	return err
}
