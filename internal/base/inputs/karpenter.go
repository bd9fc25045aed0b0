package inputs

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/robfig/cron/v3"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// valueRules has the rules for the paths below spec, by "apiVersion kind". Most are those of Karpenter's CRDs.
var valueRules = map[string]map[string]rule{
	"karpenter.sh/v1 NodePool": {
		"disruption.budgets.*":                   checkSchedule,
		"disruption.budgets.*.duration":          matches(`([0-9]+[hm]|[0-9]+h[0-9]+m)(0s)?`, "must be hours and minutes, such as 1h30m"),
		"disruption.budgets.*.nodes":             matches(`(100|[0-9]{1,2})%|[0-9]+`, "must be a number, or a percentage up to 100%"),
		"disruption.budgets.*.reasons.*":         oneOf("Underutilized", "Empty", "Drifted", "Unhealthy"),
		"disruption.consolidateAfter":            durationOrNever,
		"disruption.consolidationPolicy":         oneOf("WhenEmpty", "WhenEmptyOrUnderutilized", "Balanced"),
		"limits":                                 checkLimits,
		"replicas":                               between(0, math.MaxInt64),
		"template.spec.expireAfter":              durationOrNever,
		"template.spec.requirements.*":           checkRequirement,
		"template.spec.requirements.*.minValues": between(1, 50),
		"template.spec.requirements.*.values.*":  labelValue,
		"template.spec.startupTaints.*.effect":   taintEffect,
		"template.spec.taints.*.effect":          taintEffect,
		"template.spec.terminationGracePeriod":   matches(`([0-9]+[smh])+`, "must be a duration in h, m and s, such as 48h"),
		"weight":                                 between(1, 100),
	},
	"karpenter.sh/v1alpha1 NodeOverlay": {
		"price":                   matches(`\d+(\.\d+)?`, "must be a number such as 0.25"),
		"priceAdjustment":         matches(`[+-]\d*\.?\d+|\+\d*\.?\d+%|-\d{1,2}(\.\d+)?%|-100%`, "must be a text with a sign, such as +0.25 or -10%"),
		"requirements.*":          checkRequirement,
		"requirements.*.values.*": labelValue,
		"weight":                  between(1, 10_000),
	},
}

var (
	durationOrNever = matches(`([0-9]+[smh])+|Never`, "must be Never or a duration in h, m and s, such as 720h")
	labelValue      = matches(`(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?`, "must be the value of a label")
	taintEffect     = oneOf("NoSchedule", "PreferNoSchedule", "NoExecute")
	limitName       = matches(`cpu|memory|ephemeral-storage|pods|nodes|hugepages-.+|.+/.+`,
		"must be cpu, memory, ephemeral-storage, pods, nodes, hugepages-SIZE, or a name with a domain, such as nvidia.com/gpu")
)

// checkLimits is stricter than the CRD, which admits a limit on a resource that no node has.
func checkLimits(path *field.Path, value any) (errs field.ErrorList) {
	limits, _ := value.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		if name == fleetv1alpha1.AnnotationTakenOver { // the autoscaler has written it, and the file is a dump
			continue
		}
		errs = append(errs, limitName(path.Key(name), name)...)
		if strings.HasPrefix(fmt.Sprint(limits[name]), "-") {
			errs = append(errs, field.Invalid(path.Key(name), limits[name], "must not be negative"))
		}
	}
	return errs
}

func checkSchedule(path *field.Path, value any) field.ErrorList {
	budget, _ := value.(map[string]any)
	schedule := budget["schedule"]
	if (schedule == nil) != (budget["duration"] == nil) {
		return field.ErrorList{field.Required(path, "schedule and duration must be set together")}
	}
	if _, err := cron.ParseStandard(fmt.Sprint(schedule)); schedule != nil && err != nil {
		return field.ErrorList{field.Invalid(path.Child("schedule"), schedule, err.Error())}
	}
	return nil
}

func checkRequirement(path *field.Path, value any) field.ErrorList {
	requirement, _ := value.(map[string]any)
	key, _ := requirement["key"].(string)
	errs := metav1validation.ValidateLabelName(key, path.Child("key"))
	if values, _ := requirement["values"].([]any); requirement["operator"] == "In" && len(values) == 0 {
		errs = append(errs, field.Required(path.Child("values"), "the operator In needs a value"))
	}
	return errs
}
