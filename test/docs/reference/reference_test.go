// Package reference compares the pages on the configuration and on the chart's values with their sources. It starts no program.
// Start reading at readPage, which describes the form of the tables.
package reference

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"
)

// defaults maps the path of each setting, which is a field of a configuration or a value of the chart, to its default.
type defaults map[string]any

func forEachPage(t *testing.T, check func(t *testing.T, documented page, source defaults)) {
	t.Run("configuration", func(t *testing.T) {
		check(t, readPage(t, "../../../docs/configuration.md"), configurationDefaults())
	})
	t.Run("chart-values", func(t *testing.T) {
		check(t, readPage(t, "../../../docs/chart-values.md"), chartDefaults(t))
	})
}

func TestEachSettingIsOnItsPage(t *testing.T) {
	forEachPage(t, func(t *testing.T, documented page, source defaults) {
		for _, path := range slices.Sorted(maps.Keys(source)) {
			_, found := documented[path]
			if !found {
				t.Errorf("the page has no row for %s", path)
			}
		}
	})
}

func TestEachSettingOnAPageExists(t *testing.T) {
	forEachPage(t, func(t *testing.T, documented page, source defaults) {
		for _, path := range slices.Sorted(maps.Keys(documented)) {
			_, found := source[path]
			if !found {
				t.Errorf("the page names %s, which does not exist", path)
			}
		}
	})
}

func TestEachDefaultOnAPageIsTheRealOne(t *testing.T) {
	forEachPage(t, func(t *testing.T, documented page, source defaults) {
		for _, path := range slices.Sorted(maps.Keys(documented)) {
			want, exists := source[path]
			if !exists || states(documented[path], want) {
				continue
			}
			text, err := json.Marshal(want)
			if err != nil {
				t.Fatal(err)
			}
			t.Errorf("the default of %s is %s, but the page has %q", path, text, documented[path])
		}
	})
}

// states reports whether the text of a cell is that value. Text in code format is YAML. Other text, such as "all" or "required",
// explains what an empty value means.
func states(text string, value any) bool {
	if !isCode(text) {
		return isEmpty(value)
	}
	if value == nil {
		return false
	}
	stated := reflect.New(reflect.TypeOf(value))
	err := yaml.UnmarshalStrict([]byte(codeIn(text)[0]), stated.Interface())
	return err == nil && reflect.DeepEqual(stated.Elem().Interface(), value)
}

func isEmpty(value any) bool {
	v := reflect.ValueOf(value)
	switch v.Kind() {
	case reflect.Invalid:
		return true
	case reflect.Map, reflect.Slice:
		return v.Len() == 0
	default:
		return v.IsZero()
	}
}
