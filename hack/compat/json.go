package main

import (
	"cmp"
	"fmt"
	"go/types"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// These are the Go types whose JSON form users write or read, as PACKAGE.TYPE with today's path of the package. A type that is a field of
// another one is compared as a part of it. The release has to have a type for each pattern, so that a wrong path fails the gate.
var (
	fileTypes   = patterns(`^api/config/[^.]+\.[A-Z]`, `^internal/simulate\.Scenario$`)
	outputTypes = patterns(`^internal/kubectl\.`, `^internal/simulate\.`, `^internal/sharding/history\.`, `^examples/parentchild/recording\.`)
)

// programTypes are output, too. A release may have none.
var programTypes = regexp.MustCompile(`^cmd/`)

// movedPackages maps the path of a package in the release to its path today, so that its types are compared field by field.
var movedPackages = map[string]string{
	"autoscaler/simulate":  "internal/simulate",
	"internal/app/kubectl": "internal/kubectl",
	"sharding/history":     "internal/sharding/history",
}

func patterns(texts ...string) (compiled []*regexp.Regexp) {
	for _, text := range texts {
		compiled = append(compiled, regexp.MustCompile(text))
	}
	return compiled
}

func matchesAny(patterns []*regexp.Regexp, name string) bool {
	return slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool { return p.MatchString(name) })
}

// alwaysPrinted is a keyword in the schema of an output field that has neither omitempty nor omitzero.
const alwaysPrinted = "always printed"

// compareFiles compares the fields of configuration, offerings and scenario files.
func compareFiles(released, current *tree) ([]change, error) {
	return compareForms(released, current, false)
}

// compareOutput compares the fields of what programs print as JSON or YAML.
func compareOutput(released, current *tree) ([]change, error) {
	return compareForms(released, current, true)
}

func compareForms(released, current *tree, printed bool) ([]change, error) {
	before, now, err := both(released, current, func(t *tree) (forms, error) { return readForms(t, printed) })
	if err != nil {
		return nil, err
	}
	required := fileTypes
	if printed {
		required = outputTypes
	}
	names := slices.Collect(maps.Keys(before.schemas))
	for _, pattern := range required {
		if !slices.ContainsFunc(names, pattern.MatchString) {
			return nil, fmt.Errorf("the release has no type that matches %s: correct the pattern or movedPackages in hack/compat/json.go", pattern)
		}
	}
	var changes []change
	for name, was := range before.schemas {
		// A type that was a part of another one is compared by itself if it stands alone today.
		if !slices.Contains(before.roots, name) && !slices.Contains(now.roots, name) {
			continue
		}
		if is, ok := now.schemas[name]; ok {
			changes = append(changes, compareSchemas(name, was, is)...)
			continue
		}
		// Users do not see the name of the Go type, so a new type may have taken its place.
		replaced := slices.ContainsFunc(now.roots, func(other string) bool {
			return before.schemas[other] == nil && len(compareSchemas(name, was, now.schemas[other])) == 0
		})
		if !replaced {
			changes = append(changes, change{name: name, what: "removed, and no new type has all of its fields"})
		}
	}
	return changes, nil
}

// forms are the JSON forms of a tree's Go types.
type forms struct {
	schemas map[string]schema
	roots   []string // the types that are not part of another one
}

func readForms(t *tree, printed bool) (forms, error) {
	all, err := t.packages()
	if err != nil {
		return forms{}, err
	}
	f := forms{schemas: map[string]schema{}}
	d := describer{printed: printed, nested: map[types.Type]bool{}}
	found := map[string]types.Type{}
	for path, p := range all {
		if t.commit != "" {
			path = cmp.Or(movedPackages[path], path)
		}
		for _, name := range p.Types.Scope().Names() {
			object, ok := p.Types.Scope().Lookup(name).(*types.TypeName)
			name = path + "." + name
			if !ok || !hasJSONTags(object.Type()) {
				continue
			}
			isFile := matchesAny(fileTypes, name)
			isOutput := matchesAny(outputTypes, name) || programTypes.MatchString(name)
			if isFile || (printed && isOutput) {
				s := d.describe(object.Type(), nil) // also marks the parts of a file, which are no output
				if isFile != printed || name == printedFile {
					f.schemas[name] = s
					found[name] = types.Unalias(object.Type())
				}
			}
		}
	}
	f.roots = slices.DeleteFunc(slices.Sorted(maps.Keys(found)), func(name string) bool { return d.nested[found[name]] })
	return f, nil
}

// printedFile is both a file and the output of `drover-autoscaler offerings`.
const printedFile = "api/config/v1alpha1.OfferingList"

func hasJSONTags(t types.Type) bool {
	s, ok := t.Underlying().(*types.Struct)
	for i := 0; ok && i < s.NumFields(); i++ {
		if _, tagged := reflect.StructTag(s.Tag(i)).Lookup("json"); tagged {
			return true
		}
	}
	return false
}

// describer makes schemas of Go types, by the rules of encoding/json.
type describer struct {
	printed bool
	nested  map[types.Type]bool // the types that were seen in a field of another type
}

// describe returns the schema of t, which is part of the types in outer.
func (d describer) describe(t types.Type, outer []types.Type) schema {
	t = pointee(t)
	if slices.Contains(outer, t) {
		return schema{"type": "object"}
	}
	if named, ok := t.(*types.Named); ok && !hasJSONTags(t) {
		if hasMethod(t, "MarshalJSON") {
			return schema{"type": types.TypeString(named, (*types.Package).Name)}
		}
		if hasMethod(t, "MarshalText") {
			return schema{"type": "string"}
		}
	}
	outer = append(slices.Clip(outer), t)
	switch u := t.Underlying().(type) {
	case *types.Basic:
		return d.basic(u)
	case *types.Map:
		return schema{"type": "object", "additionalProperties": d.part(u.Elem(), outer)}
	case *types.Struct:
		return schema{"type": "object", "properties": d.fields(u, outer)}
	case interface{ Elem() types.Type }: // a slice or an array
		if types.Identical(t.Underlying(), types.NewSlice(types.Typ[types.Byte])) {
			return schema{"type": "base64"}
		}
		return schema{"type": "array", "items": d.part(u.Elem(), outer)}
	default:
		return schema{"type": "any"}
	}
}

func (d describer) part(t types.Type, outer []types.Type) schema {
	if !slices.Contains(outer, pointee(t)) {
		d.nested[pointee(t)] = true
	}
	return d.describe(t, outer)
}

func (d describer) basic(t *types.Basic) schema {
	switch info := t.Info(); {
	case info&types.IsBoolean != 0:
		return schema{"type": "boolean"}
	case info&types.IsString != 0:
		return schema{"type": "string"}
	case info&types.IsInteger == 0 && d.printed:
		return schema{"type": "number"}
	case info&types.IsInteger == 0:
		return schema{"type": []any{"integer", "number"}}
	case d.printed:
		return schema{"type": "integer"}
	default:
		values := float64(uint64(1)<<(8*types.SizesFor("gc", "amd64").Sizeof(t)-1)) * 2
		if info&types.IsUnsigned != 0 {
			return schema{"type": "integer", "minimum": 0.0, "maximum": values - 1}
		}
		return schema{"type": "integer", "minimum": -values / 2, "maximum": values/2 - 1}
	}
}

func (d describer) fields(s *types.Struct, outer []types.Type) map[string]any {
	own := map[string]any{}
	promoted := map[string]any{}
	for i := range s.NumFields() {
		field := s.Field(i)
		tag := reflect.StructTag(s.Tag(i)).Get("json")
		options := strings.Split(tag, ",")
		name := options[0]
		options = options[1:]
		_, isStruct := pointee(field.Type()).Underlying().(*types.Struct)
		switch {
		case tag == "-":
		case field.Embedded() && name == "" && isStruct:
			maps.Copy(promoted, object(d.part(field.Type(), outer)["properties"]))
		case field.Exported():
			value := d.part(field.Type(), outer)
			if slices.Contains(options, "string") {
				value = schema{"type": "string"}
			}
			if d.printed {
				value[alwaysPrinted] = !slices.Contains(options, "omitempty") && !slices.Contains(options, "omitzero")
			}
			own[cmp.Or(name, field.Name())] = value
		}
	}
	maps.Copy(promoted, own)
	return promoted
}

func hasMethod(t types.Type, name string) bool {
	return types.NewMethodSet(types.NewPointer(t)).Lookup(nil, name) != nil
}
