package reference

import (
	"os"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// schema is the part of a JSON schema that names the values.
type schema struct {
	Ref        string            `json:"$ref"`
	Defs       map[string]schema `json:"$defs"`
	Properties map[string]schema `json:"properties"`
}

// chartDefaults has each value that is in values.yaml or in the chart's schema.
func chartDefaults(t *testing.T) defaults {
	t.Helper()
	var values map[string]any
	decodeFile(t, "../../../manifests/chart/values.yaml", &values)
	var root schema
	decodeFile(t, "../../../manifests/chart/values.schema.json", &root)

	all := defaults{}
	all.addValues("", values, root, root.Defs)
	return all
}

// addValues adds the values of a group, such as `image`. An empty map such as `resources`, or one with free keys such as `labels`, is a
// single value.
func (all defaults) addValues(prefix string, values map[string]any, group schema, defs map[string]schema) {
	for name := range group.Properties {
		_, hasDefault := values[name]
		if !hasDefault {
			all[prefix+name] = nil
		}
	}
	for name, value := range values {
		property := group.Properties[name]
		if property.Ref != "" {
			property = defs[strings.TrimPrefix(property.Ref, "#/$defs/")]
		}
		members, _ := value.(map[string]any)
		if len(members) > 0 && len(property.Properties) > 0 {
			all.addValues(prefix+name+".", members, property, defs)
		} else {
			all[prefix+name] = shortened(value)
		}
	}
}

// shortened replaces a list of named objects by their names, as the objects are too long for a table.
func shortened(value any) any {
	list, _ := value.([]any)
	var names []any
	for _, entry := range list {
		object, _ := entry.(map[string]any)
		name, named := object["name"]
		if named {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return value
	}
	return names
}

func decodeFile(t *testing.T, file string, into any) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	err = yaml.Unmarshal(data, into)
	if err != nil {
		t.Fatalf("decoding %s: %v", file, err)
	}
}
