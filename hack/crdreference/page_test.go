package main

import (
	"testing"

	"sigs.k8s.io/yaml"
)

func TestEachFieldHasARow(t *testing.T) {
	for name, c := range map[string]struct{ schema, want string }{
		"a required field with limits": {
			`{required: [size], properties: {size: {type: integer, description: "A | B,\nor <C>.", minimum: 1, default: 2}}}`,
			"| `size` | integer, required | A \\| B, or &lt;C>.<br>Default: `2`. Minimum: 1. |\n",
		},
		"the values of a list's items": {
			`properties: {modes: {type: array, maxItems: 2, items: {type: string, enum: [A, ""]}}}`,
			"| `modes` | list of string | Values: `A`, `\"\"`. Maximum items: 2. |\n",
		},
		"the fields in a map of lists": {
			`properties: {zones: {type: object, additionalProperties: {type: array, items: {type: object, properties: {at: {type: string, format: date-time}}}}}}`,
			"| `zones` | map of list of object |  |\n| `zones.*[].at` | time |  |\n",
		},
		"a rule for another field": {
			`properties: {spec: {type: object, x-kubernetes-validations: [{rule: "true", fieldPath: .count, message: is immutable}]}}`,
			"| `spec` | object | Rule: count is immutable. |\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var object schema
			if err := yaml.UnmarshalStrict([]byte(c.schema), &object); err != nil {
				t.Fatal(err)
			}
			if got := rows("", object); got != c.want {
				t.Errorf("got:\n%swant:\n%s", got, c.want)
			}
		})
	}
}
