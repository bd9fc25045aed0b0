package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
)

func compareChart(released, current *tree) ([]change, error) {
	before, now, err := both(released, current, readChart)
	if err != nil {
		return nil, err
	}
	return compareSchemas(".Values", before, now), nil
}

// readChart returns the schema of the chart's values, with values.yaml as its defaults.
func readChart(t *tree) (schema, error) {
	var root schema
	var values map[string]any
	if err := readYAML(filepath.Join(t.dir, "manifests/chart/values.schema.json"), &root); err != nil {
		return nil, err
	}
	if err := readYAML(filepath.Join(t.dir, "manifests/chart/values.yaml"), &values); err != nil {
		return nil, err
	}
	return expand(root, root, values, 0)
}

// maxDepth ends the expansion of a schema that refers to itself.
const maxDepth = 32

// expand returns a copy of s without references, and with value as its default.
func expand(root, s schema, value any, depth int) (_ schema, err error) {
	out := schema{}
	if depth > maxDepth {
		return out, nil
	}
	maps.Copy(out, s)
	if ref, ok := s["$ref"].(string); ok {
		target := root
		for _, key := range strings.Split(ref, "/")[1:] {
			target = object(target[key])
		}
		if target == nil || !strings.HasPrefix(ref, "#") {
			return nil, fmt.Errorf("values.schema.json: $ref: %q: not found in this file", ref)
		}
		delete(out, "$ref")
		merged := maps.Clone(target)
		maps.Copy(merged, out)
		return expand(root, merged, value, depth+1)
	}
	if s["additionalProperties"] == nil {
		out["additionalProperties"] = true // unlike in a CRD, unknown fields are kept
	}
	for _, keyword := range []string{"items", "additionalProperties"} {
		if inner := object(s[keyword]); inner != nil {
			if out[keyword], err = expand(root, inner, nil, depth+1); err != nil {
				return nil, err
			}
		}
	}
	out["default"] = value
	if declared := object(s["properties"]); declared != nil {
		properties := map[string]any{}
		maps.Copy(properties, object(value))
		maps.Copy(properties, declared)
		for field := range properties {
			if properties[field], err = expand(root, object(declared[field]), object(value)[field], depth+1); err != nil {
				return nil, err
			}
		}
		out["properties"] = properties
		if value != nil {
			out["default"] = map[string]any{} // the fields have the defaults
		}
	}
	return out, nil
}
