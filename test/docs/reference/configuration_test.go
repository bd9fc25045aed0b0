package reference

import (
	"reflect"
	"slices"
	"strings"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

var kinds = []reflect.Type{
	reflect.TypeFor[configv1alpha1.CapacityRequestArgs](),
	reflect.TypeFor[configv1alpha1.PlannedNodesArgs](),
	reflect.TypeFor[configv1alpha1.VNAffinityArgs](),
	reflect.TypeFor[configv1alpha1.ManagerConfiguration](),
	reflect.TypeFor[configv1alpha1.AutoscalerConfiguration](),
	reflect.TypeFor[configv1alpha1.CoordinatorConfiguration](),
}

// configurationDefaults has paths such as AutoscalerConfiguration.policy.limits[].cores.
func configurationDefaults() defaults {
	all := defaults{}
	for _, kind := range kinds {
		for _, f := range fieldsOf(kind, field{path: kind.Name()}) {
			all[f.path] = f.defaultIn(kind)
		}
	}
	return all
}

// field is a field of a configuration, at any depth.
type field struct {
	path    string
	indexes []int // of the field in each struct on the way to it
}

// fieldsOf returns the fields below parent that hold a value or a list. A struct of the configuration only groups other fields.
func fieldsOf(parentType reflect.Type, parent field) (fields []field) {
	for member := range parentType.Fields() {
		name, _, _ := strings.Cut(member.Tag.Get("json"), ",")
		f := field{path: parent.path + "." + name, indexes: slices.Concat(parent.indexes, member.Index)}
		switch t := member.Type; {
		case member.Name == "TypeMeta":
		case member.Anonymous:
			f.path = parent.path
			fields = append(fields, fieldsOf(t, f)...)
		case isOwnStruct(t):
			fields = append(fields, fieldsOf(t, f)...)
		case t.Kind() == reflect.Pointer && isOwnStruct(t.Elem()):
			fields = append(fields, fieldsOf(t.Elem(), f)...)
		case t.Kind() == reflect.Slice && isOwnStruct(t.Elem()):
			fields = append(fields, f)
			f.path += "[]"
			fields = append(fields, fieldsOf(t.Elem(), f)...)
		default:
			fields = append(fields, f)
		}
	}
	return fields
}

func isOwnStruct(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.PkgPath() == kinds[0].PkgPath()
}

// defaultIn returns the field's value in a file that has only the structs on the way to it, such as `provider: {kwok: {}}`.
func (f field) defaultIn(kind reflect.Type) any {
	file := reflect.New(kind)
	f.reach(file)
	file.Interface().(configv1alpha1.Configuration).Default()
	return f.reach(file).Interface()
}

// reach returns the field of a file. It creates each missing struct on the way, and takes the first entry of a list.
func (f field) reach(v reflect.Value) reflect.Value {
	for _, index := range f.indexes {
		switch v.Kind() {
		case reflect.Pointer:
			if v.IsNil() {
				v.Set(reflect.New(v.Type().Elem()))
			}
			v = v.Elem()
		case reflect.Slice:
			if v.Len() == 0 {
				v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			}
			v = v.Index(0)
		}
		v = v.Field(index)
	}
	return v
}
