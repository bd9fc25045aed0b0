package main

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
	"strings"

	schedulerv1 "k8s.io/kube-scheduler/config/v1"
)

// schema is a JSON schema. Helm 3.14 knows only the keywords of draft 7, and ignores those beside a $ref.
type schema = map[string]any

// definitions are the entries of $defs.
type definitions map[string]schema

func ref(name string) schema { return schema{"$ref": "#/$defs/" + name} }

// orNull allows null, because the decoder takes that for a field that is not set. Users delete the chart's defaults with it.
func orNull(types ...string) []string { return append(types, "null") }

// schemaOf returns the schema of what the decoder accepts for a type, and defines the structs in it. It panics if it cannot know that.
func (d definitions) schemaOf(t reflect.Type) schema {
	if s, found := specialTypes[t]; found {
		return s
	}
	if decodesItself(t) {
		panic(fmt.Sprintf("%s has its own decoder: add it to specialTypes", t))
	}
	switch t.Kind() {
	case reflect.Bool:
		return schema{"type": orNull("boolean")}
	case reflect.String:
		return schema{"type": orNull("string")}
	case reflect.Int32:
		return ref("Int32")
	case reflect.Int, reflect.Int64:
		return schema{"type": orNull("integer")}
	case reflect.Float32, reflect.Float64:
		return schema{"type": orNull("number")}
	case reflect.Pointer:
		return d.schemaOf(t.Elem())
	case reflect.Slice:
		return schema{"type": orNull("array"), "items": d.schemaOf(t.Elem())}
	case reflect.Map:
		return schema{"type": orNull("object"), "additionalProperties": d.schemaOf(t.Elem())}
	case reflect.Struct:
		return d.define(t)
	}
	panic(fmt.Sprintf("%s has no schema: add it to specialTypes", t))
}

func decodesItself(t reflect.Type) bool {
	switch reflect.New(t).Interface().(type) {
	case json.Unmarshaler, encoding.TextUnmarshaler:
		return true
	}
	return false
}

// define returns a reference to a struct. No field is required, as the chart merges the values into its own files.
func (d definitions) define(t reflect.Type) schema {
	name := nameOf(t)
	if d[name] != nil {
		return ref(name)
	}
	d[name] = schema{"type": orNull("object"), "additionalProperties": false}
	properties := schema{}
	for _, field := range fieldsOfOtherVersions[t] {
		properties[field] = schema{}
	}
	maps.Copy(properties, d.fieldsOf(t))
	maps.Copy(properties, typeFields(t))
	maps.Copy(properties, specialFields[t])
	d[name]["properties"] = properties
	if t == reflect.TypeFor[schedulerv1.PluginConfig]() {
		d[name]["allOf"] = d.argsByPlugin()
	}
	return ref(name)
}

// nameOf returns a name such as api.core.v1.PodSpec.
func nameOf(t reflect.Type) string {
	parts := strings.Split(path.Join(t.PkgPath(), t.Name()), "/")
	return strings.Join(parts[max(0, len(parts)-4):], ".")
}

func (d definitions) fieldsOf(t reflect.Type) schema {
	fields := schema{}
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case field.Anonymous && name == "":
			maps.Copy(fields, d.fieldsOf(field.Type))
		case field.IsExported() && name != "-":
			fields[cmp.Or(name, field.Name)] = d.schemaOf(field.Type)
		}
	}
	return fields
}
