package flavors

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// AnnotationAllowed restricts a Workload to the listed flavors, in all resource groups. Kueue ignores it without its feature gate
// ConcurrentAdmission.
const AnnotationAllowed = "kueue.x-k8s.io/workload-allowed-resource-flavors"

// ReasonMoving is the reason of the condition CapacityChosen while a workload is led to other flavors.
const ReasonMoving = "MovingToFlavor"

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
		name = strings.TrimSpace(name)
		if name != "" {
			names = append(names, name)
		}
	}
	return names
}

// Permits reports whether all the flavors are allowed; nil allows all.
func Permits(allowed []string, flavors ...string) bool {
	return allowed == nil || !slices.ContainsFunc(flavors, func(name string) bool { return !slices.Contains(allowed, name) })
}

// Compatible returns the first choice, and the other choices that can be allowed together with it: they all replace the same one of its flavors.
// Otherwise Kueue could combine their flavors to a choice that is not among them.
func Compatible(choices []Choice) []Choice {
	out := slices.Clone(choices[:1])
	replaced := ""
	for _, c := range choices[1:] {
		missing := slices.DeleteFunc(slices.Clone(out[0].Flavors), func(name string) bool { return slices.Contains(c.Flavors, name) })
		if len(c.Flavors) == len(out[0].Flavors) && len(missing) == 1 && (replaced == "" || replaced == missing[0]) {
			out = append(out, c)
			replaced = missing[0]
		}
	}
	return out
}

// Narrow returns the allowed flavors without the alternatives to the wanted ones: a resource group with a wanted flavor keeps only those.
func (q Queue) Narrow(allowed, wanted []string) []string {
	out := []string{}
	for _, g := range q.Groups {
		var all, some []string
		for _, f := range g.Flavors {
			all = append(all, string(f.Name))
			if slices.Contains(wanted, string(f.Name)) {
				some = append(some, string(f.Name))
			}
		}
		if len(some) == 0 {
			some = all
		}
		out = append(out, slices.DeleteFunc(some, func(name string) bool { return !Permits(allowed, name) })...)
	}
	return out
}

// Parent returns the workload of which wl is a variant; nil if it is none. With a concurrent admission policy, Kueue makes a variant for
// each flavor, and all of them may have quota at the same time.
func Parent(wl *kueue.Workload) *metav1.OwnerReference {
	if owner := metav1.GetControllerOfNoCopy(wl); owner != nil && owner.Kind == "Workload" && owner.APIVersion == kueue.SchemeGroupVersion.String() {
		return owner
	}
	return nil
}
