package main

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
)

// crdFiles have one CustomResourceDefinition each, as controller-gen writes them.
var crdFiles = []string{"manifests/chart/crd/*.yaml", "examples/*/crd/*.yaml"}

type crd struct {
	Metadata struct{ Name string }
	Spec     struct {
		Scope    string
		Names    map[string]any
		Versions []crdVersion
	}
}

type crdVersion struct {
	Name             string
	Served           bool
	Subresources     map[string]any
	SelectableFields []any
	Schema           struct{ OpenAPIV3Schema schema }
}

func readCRDs(t *tree) (map[string]crd, error) {
	crds := map[string]crd{}
	for _, pattern := range crdFiles {
		files, err := filepath.Glob(filepath.Join(t.dir, pattern))
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			var c crd
			if err := readYAML(file, &c); err != nil {
				return nil, err
			}
			crds[c.Metadata.Name] = c
		}
	}
	return crds, nil
}

func compareCRDs(released, current *tree) ([]change, error) {
	before, now, err := both(released, current, readCRDs)
	if err != nil {
		return nil, err
	}
	if len(before) == 0 {
		return nil, fmt.Errorf("the release has no CRD in %v", crdFiles)
	}
	var changes []change
	for name, was := range before {
		if is, ok := now[name]; ok {
			changes = append(changes, compareCRD(name, was, is)...)
		} else {
			changes = append(changes, change{name: name, what: "removed"})
		}
	}
	return changes, nil
}

func compareCRD(name string, before, now crd) (changes []change) {
	if before.Spec.Scope != now.Spec.Scope {
		changes = append(changes, change{name: name, what: "scope " + changed(before.Spec.Scope, now.Spec.Scope)})
	}
	for key, was := range before.Spec.Names {
		if is := now.Spec.Names[key]; len(missing(was, is)) > 0 {
			changes = append(changes, change{name: name, what: key + " " + changed(was, is)})
		}
	}
	for _, was := range before.Spec.Versions {
		name := name + "/" + was.Name
		i := slices.IndexFunc(now.Spec.Versions, func(v crdVersion) bool { return v.Name == was.Name })
		if i < 0 || (was.Served && !now.Spec.Versions[i].Served) {
			changes = append(changes, change{name: name, what: "version no longer served"})
			continue
		}
		is := now.Spec.Versions[i]
		// A new status subresource is a break, too: updates of the object no longer write the status.
		for _, key := range []string{"status", "scale"} {
			a := was.Subresources[key]
			b := is.Subresources[key]
			if !reflect.DeepEqual(a, b) && (a != nil || key == "status") {
				changes = append(changes, change{name: name, what: "subresource " + key + " " + changed(a, b)})
			}
		}
		for _, field := range missing(was.SelectableFields, is.SelectableFields) {
			changes = append(changes, change{name: name, what: "selectable field " + show(object(field)["jsonPath"]) + " removed"})
		}
		changes = append(changes, compareSchemas(name+" ", was.Schema.OpenAPIV3Schema, is.Schema.OpenAPIV3Schema)...)
	}
	return changes
}
