package v1alpha1

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
)

var _ Configuration = &OfferingList{}

// Kind implements Configuration.
func (*OfferingList) Kind() string { return "OfferingList" }

// Default implements Configuration.
func (l *OfferingList) Default() {
	for i := range l.Offerings {
		o := &l.Offerings[i]
		setDefault(&o.InstanceType, o.Name)
		setDefault(&o.Availability, "High")
		if _, set := o.Allocatable["pods"]; !set && o.Allocatable != nil {
			o.Allocatable["pods"] = "110"
		}
		for j := range o.Domains {
			o.Domains[j].defaultLabels()
		}
	}
}

func (d *OfferingDomain) defaultLabels() {
	if d.Labels != nil || d.Name == "" {
		return
	}
	zone, rack, hasRack := strings.Cut(d.Name, "/")
	d.Labels = map[string]string{corev1.LabelTopologyZone: zone}
	if hasRack {
		d.Labels[fleetv1alpha1.LabelRack] = rack
	}
}

// Validate implements Configuration.
func (l *OfferingList) Validate() (errs field.ErrorList) {
	seen := map[string]bool{}
	for i := range l.Offerings {
		path := field.NewPath("offerings").Index(i)
		name := l.Offerings[i].Name
		if seen[name] {
			errs = append(errs, field.Duplicate(path.Child("name"), name))
		}
		seen[name] = true
		errs = append(errs, l.Offerings[i].Validate(path)...)
	}
	return errs
}

var (
	availabilities = []string{"High", "Medium", "Low", "None"}
	taintEffects   = []corev1.TaintEffect{corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute}
)

// Validate returns the errors of the offering at path.
func (o *Offering) Validate(path *field.Path) field.ErrorList {
	errs := slices.Concat(
		check(path.Child("name"), o.Name, validation.IsDNS1123Label),
		checkLabels(path.Child("labels"), o.Labels),
		checkEach(path.Child("clusters"), o.Clusters, validation.IsDNS1123Subdomain),
		check(path.Child("instanceType"), o.InstanceType, validation.IsValidLabelValue),
		notNegative(path, map[string]float64{"cost": o.Cost}),
		atLeast(path.Child("provisioningTime"), o.ProvisioningTime, 0),
		atLeast(path.Child("keepIdleFor"), o.KeepIdleFor, 0),
		ValidateDevices(path.Child("devices"), o.Devices))
	if len(o.Allocatable) == 0 {
		errs = append(errs, field.Required(path.Child("allocatable"), "the resources of one node"))
	}
	for _, name := range slices.Sorted(maps.Keys(o.Allocatable)) {
		key := path.Child("allocatable").Key(name)
		text := o.Allocatable[name]
		if quantity, err := decoding.ParseQuantity(text); err != nil {
			errs = append(errs, field.Invalid(key, text, "must be a quantity: "+err.Error()))
		} else if quantity.Sign() <= 0 {
			errs = append(errs, field.Invalid(key, text, "must be positive"))
		}
	}
	for i, taint := range o.Taints {
		at := path.Child("taints").Index(i)
		errs = append(errs, check(at.Child("key"), taint.Key, validation.IsQualifiedName)...)
		errs = append(errs, check(at.Child("value"), taint.Value, validation.IsValidLabelValue)...)
		if !slices.Contains(taintEffects, taint.Effect) {
			errs = append(errs, field.NotSupported(at.Child("effect"), taint.Effect, taintEffects))
		}
	}
	if !slices.Contains(availabilities, o.Availability) {
		errs = append(errs, field.NotSupported(path.Child("availability"), o.Availability, availabilities))
	}
	if len(o.Domains) == 0 {
		errs = append(errs, field.Required(path.Child("domains"), "at least one domain"))
	}
	seen := map[string]bool{}
	for i, d := range o.Domains {
		at := path.Child("domains").Index(i)
		if d.Name != "" && seen[d.Name] {
			errs = append(errs, field.Duplicate(at.Child("name"), d.Name))
		}
		seen[d.Name] = true
		errs = append(errs, required(at.Child("name"), d.Name, "a zone, or zone/rack")...)
		errs = append(errs, checkLabels(at.Child("labels"), d.Labels)...)
		errs = append(errs, notNegative(at, map[string]float64{"stock": float64(d.Stock)})...)
		if d.HiddenStock != nil {
			errs = append(errs, notNegative(at, map[string]float64{"hiddenStock": float64(*d.HiddenStock)})...)
			if !o.StockUnknown {
				errs = append(errs, field.Invalid(at.Child("hiddenStock"), *d.HiddenStock, "requires stockUnknown"))
			}
		}
	}
	return errs
}
