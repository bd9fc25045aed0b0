// Command chartschema writes the definitions of Go types into the chart's values.schema.json, so that Helm refuses what a program could
// not decode. It never changes the part of the file above the marker. Start reading at roots, and then at definitions.schemaOf.
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	schedulerv1 "k8s.io/kube-scheduler/config/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// marker is the last entry of $defs that is not generated.
const marker = `"generated": {"$comment": "Do not edit below this line: run make generate."}`

// roots are the types to which the part above the marker refers.
var roots = []reflect.Type{
	reflect.TypeFor[configv1alpha1.AutoscalerConfiguration](),
	reflect.TypeFor[configv1alpha1.CoordinatorConfiguration](),
	reflect.TypeFor[configv1alpha1.ManagerConfiguration](),
	reflect.TypeFor[configv1alpha1.Offering](),
	reflect.TypeFor[schedulerv1.KubeSchedulerConfiguration](),
	reflect.TypeFor[corev1.PodSpec](),
	reflect.TypeFor[corev1.ResourceRequirements](),
}

func main() {
	file := flag.String("file", "manifests/chart/values.schema.json", "the schema to update")
	flag.Parse()
	if err := update(*file); err != nil {
		fmt.Fprintf(os.Stderr, "chartschema: updating %s: %v\n", *file, err)
		os.Exit(1)
	}
}

// update writes one line for each definition: the file is part of Helm's release Secret, whose size is limited.
func update(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	text, _, found := bytes.Cut(text, []byte(marker))
	if !found {
		return fmt.Errorf("$defs lacks the entry %s", marker)
	}
	text = append(text, marker...)

	all := maps.Clone(scalars)
	for _, root := range roots {
		all.schemaOf(root)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		definition, err := json.Marshal(all[name])
		if err != nil {
			return fmt.Errorf("encoding %s: %w", name, err)
		}
		text = fmt.Appendf(text, ",\n    %q: %s", name, definition)
	}
	return os.WriteFile(file, append(text, "\n  }\n}\n"...), 0o644)
}
