package inputs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/drover-sh/drover/internal/base/decoding"
)

// wrongValues returns the mistakes in the values of an object of a known kind.
func (k *Kinds) wrongValues(o *decoding.Object) field.ErrorList {
	if o.Kind == "HorizontalPodAutoscaler" && k.used.Has(o.Kind) {
		return k.checkScaleTarget(o)
	}
	rules := valueRules[o.APIVersion+" "+o.Kind]
	if rules == nil {
		return nil
	}
	object, err := o.Unstructured()
	if err != nil {
		return nil // the command reports it
	}
	var errs field.ErrorList
	for _, path := range slices.Sorted(maps.Keys(rules)) {
		errs = append(errs, rules[path].apply(field.NewPath("spec"), object.Object["spec"], strings.Split(path, "."))...)
	}
	return errs
}

// checkScaleTarget checks only the kind. The controller ignores the version, so working clusters have references with removed ones.
func (k *Kinds) checkScaleTarget(o *decoding.Object) field.ErrorList {
	var hpa struct {
		Spec struct {
			ScaleTargetRef *autoscalingv2.CrossVersionObjectReference
		}
	}
	if json.Unmarshal(o.JSON, &hpa) != nil || hpa.Spec.ScaleTargetRef == nil {
		return nil // the command reports it
	}
	ref := hpa.Spec.ScaleTargetRef
	apiVersion := cmp.Or(ref.APIVersion, "v1")
	if _, err := k.find(apiVersion, ref.Kind); err == nil {
		return nil
	}
	path := field.NewPath("spec", "scaleTargetRef", "kind")
	switch spelling, _ := k.similarTo(ref.Kind); spelling {
	case "":
		return field.ErrorList{field.Invalid(path, ref.Kind, apiVersion+" has no such kind")}
	case ref.Kind:
		return nil
	default:
		return field.ErrorList{field.Invalid(path, ref.Kind, "check its capital letters; the kind is "+spelling)}
	}
}

// rule checks a value that is set.
type rule func(path *field.Path, value any) field.ErrorList

// apply checks the values to which the steps lead. The step "*" leads to each item of a list.
func (r rule) apply(path *field.Path, value any, steps []string) (errs field.ErrorList) {
	switch {
	case value == nil:
		return nil
	case len(steps) == 0:
		return r(path, value)
	case steps[0] == "*":
		items, _ := value.([]any)
		for i, item := range items {
			errs = append(errs, r.apply(path.Index(i), item, steps[1:])...)
		}
		return errs
	default:
		fields, _ := value.(map[string]any)
		return r.apply(path.Child(steps[0]), fields[steps[0]], steps[1:])
	}
}

func matches(pattern, advice string) rule {
	compiled := regexp.MustCompile("^(" + pattern + ")$")
	return func(path *field.Path, value any) field.ErrorList {
		if compiled.MatchString(fmt.Sprint(value)) {
			return nil
		}
		return field.ErrorList{field.Invalid(path, value, advice)}
	}
}

func oneOf(values ...string) rule {
	return matches(strings.Join(values, "|"), "must be one of "+strings.Join(values, ", "))
}

func between(least, most int64) rule {
	return func(path *field.Path, value any) field.ErrorList {
		if n, is := value.(int64); is && n >= least && n <= most {
			return nil
		}
		return field.ErrorList{field.Invalid(path, value, fmt.Sprintf("must be a whole number from %d to %d", least, most))}
	}
}
