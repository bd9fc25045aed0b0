package flavors

import (
	"slices"
	"strings"
)

// AnnotationAllowed restricts a Workload to the listed flavors, in all resource groups. Kueue ignores it without its feature gate
// ConcurrentAdmission.
const AnnotationAllowed = "kueue.x-k8s.io/workload-allowed-resource-flavors"

// Allowed returns the value of AnnotationAllowed that leads Kueue to the choice.
func (c Choice) Allowed() string { return AnyOf(c) }

// AnyOf returns the value of AnnotationAllowed that allows the flavors of all the choices.
func AnyOf(choices ...Choice) string {
	var names []string
	for _, c := range choices {
		names = slices.Concat(names, c.Flavors, c.others)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ",")
}

// Parse reads a list of flavors that are separated by commas. The result is never nil: as in Kueue, an empty list allows nothing.
func Parse(list string) []string {
	names := []string{}
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// Permits reports whether all the flavors are allowed; nil allows all.
func Permits(allowed []string, flavors ...string) bool {
	return allowed == nil || !slices.ContainsFunc(flavors, func(name string) bool { return !slices.Contains(allowed, name) })
}
