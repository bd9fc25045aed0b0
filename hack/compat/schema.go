package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// schema is a JSON schema, or an OpenAPI schema of a CRD.
type schema = map[string]any

// compareSchemas returns the changes by which now refuses, drops or defaults differently what before has accepted.
func compareSchemas(name string, before, now schema) []change {
	if !acceptsTypes(before, now) {
		return []change{{name: name, what: "type " + changed(before["type"], now["type"])}}
	}
	var changes []change
	keywords := maps.Clone(before)
	if keywords == nil {
		keywords = schema{}
	}
	maps.Copy(keywords, now)
	for keyword := range keywords {
		if !reflect.DeepEqual(before[keyword], now[keyword]) {
			changes = append(changes, compareKeyword(name, keyword, before, now)...)
		}
	}
	return changes
}

func compareKeyword(name, keyword string, before, now schema) []change {
	was := before[keyword]
	is := now[keyword]
	broken := false
	reviewable := false
	switch keyword {
	case "type", "description", "title", "example", "examples", "externalDocs", "deprecated", "$schema", "$comment", "$defs":
	case "properties":
		return compareProperties(name, before, now)
	case "required":
		return newlyRequired(name, before, now)
	case "x-kubernetes-validations":
		return compareRules(name, before, now)
	case "items":
		return compareSchemas(name+"[]", object(was), object(is))
	case "additionalProperties":
		// Without the keyword, a map has become an object with fixed fields.
		broken = is == false || (is == nil && object(was) != nil)
		if !broken && was != false {
			return compareSchemas(name+".*", object(was), object(is))
		}
	case "enum":
		broken = is != nil && (was == nil || len(missing(was, is)) > 0)
	case "minimum", "minLength", "minItems", "minProperties":
		broken = is != nil && (was == nil || number(is) > number(was))
	case "maximum", "maxLength", "maxItems", "maxProperties":
		broken = is != nil && (was == nil || number(is) < number(was))
	case "format":
		broken = is != nil && (was != "int32" || is != "int64")
	case "nullable", "x-kubernetes-preserve-unknown-fields", "x-kubernetes-int-or-string", alwaysPrinted:
		broken = was == true
	case "x-kubernetes-list-type":
		broken = (was != nil || is != "atomic") && (was != "atomic" || is != nil) // atomic is the default
	case "x-kubernetes-list-map-keys", "x-kubernetes-map-type", "x-kubernetes-embedded-resource":
		broken = true
	case "default":
		broken = true
		reviewable = true
	default: // pattern, anyOf and all others can only refuse values
		broken = is != nil
		reviewable = true
	}
	if !broken {
		return nil
	}
	return []change{{name: name, what: keyword + " " + changed(was, is), reviewable: reviewable}}
}

// acceptsTypes tells whether now allows all types that before allows.
func acceptsTypes(before, now schema) bool {
	if now["type"] == nil || before["type"] == nil {
		return now["type"] == nil || before["enum"] != nil // the values of an enum are compared
	}
	return len(missing(before["type"], now["type"])) == 0
}

func compareProperties(name string, before, now schema) (changes []change) {
	was := object(before["properties"])
	is := object(now["properties"])
	for field := range was {
		if _, ok := is[field]; ok {
			changes = append(changes, compareSchemas(name+"."+field, object(was[field]), object(is[field]))...)
		} else {
			changes = append(changes, change{name: name + "." + field, what: "removed"})
		}
	}
	// Where any field was allowed, users may have one with the name of a new field.
	if others := before["additionalProperties"]; (others != nil && others != false) || before["x-kubernetes-preserve-unknown-fields"] == true {
		for field := range is {
			if _, ok := was[field]; !ok {
				for _, c := range compareSchemas(name+"."+field, object(others), object(is[field])) {
					c.reviewable = true
					changes = append(changes, c)
				}
			}
		}
	}
	return changes
}

// newlyRequired ignores fields with a default, which is set before the validation.
func newlyRequired(name string, before, now schema) (changes []change) {
	for _, field := range missing(now["required"], before["required"]) {
		if field := fmt.Sprint(field); object(object(now["properties"])[field])["default"] == nil {
			changes = append(changes, change{name: name + "." + field, what: "is now required"})
		}
	}
	return changes
}

// missing returns the elements of all that are not in some.
func missing(all, some any) []any {
	return slices.DeleteFunc(slices.Clone(list(all)), func(a any) bool {
		return slices.ContainsFunc(list(some), func(b any) bool { return reflect.DeepEqual(a, b) })
	})
}

// list returns a JSON array, or any other value as the only element.
func list(value any) []any {
	if elements, ok := value.([]any); ok || value == nil {
		return elements
	}
	return []any{value}
}

// object returns a JSON object, or nil for any other value.
func object(value any) map[string]any {
	o, _ := value.(map[string]any)
	return o
}

func number(value any) float64 {
	n, _ := value.(float64)
	return n
}

func changed(was, is any) string { return "changed from " + show(was) + " to " + show(is) }

func show(value any) string {
	if value == nil {
		return "none"
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // cannot fail: it was decoded from JSON
	return strings.TrimSpace(text.String())
}
