package v1alpha1

import (
	"maps"
	"slices"
	"strings"

	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apimachinery/pkg/util/version"
)

// maxDevices bounds the devices of one node.
const maxDevices = 8192

// ValidateDevices returns the errors of the pools at path, as far as they would make Kubernetes' allocator fail.
func ValidateDevices(path *field.Path, pools []DevicePool) (errs field.ErrorList) {
	total := int64(0)
	for i := range pools {
		errs = append(errs, pools[i].validate(path.Index(i))...)
		total += int64(max(pools[i].Count, 1)) * int64(len(pools[i].Devices))
	}
	if total > maxDevices {
		errs = append(errs, field.TooMany(path, int(total), maxDevices))
	}
	return errs
}

func (p *DevicePool) validate(path *field.Path) field.ErrorList {
	errs := slices.Concat(
		check(path.Child("driver"), p.Driver, validation.IsDNS1123Subdomain),
		notNegative(path, map[string]float64{"count": float64(p.Count)}))
	if len(p.Devices) == 0 {
		errs = append(errs, field.Required(path.Child("devices"), "at least one device"))
	}
	counters := map[string]map[string]resourcev1.Counter{}
	for i, set := range p.SharedCounters {
		at := path.Child("sharedCounters").Index(i).Child("name")
		errs = append(errs, check(at, set.Name, validation.IsDNS1123Label)...)
		if _, seen := counters[set.Name]; seen {
			errs = append(errs, field.Duplicate(at, set.Name))
		}
		counters[set.Name] = set.Counters
	}
	names := sets.New[string]()
	for i := range p.Devices {
		device := &p.Devices[i]
		at := path.Child("devices").Index(i)
		if names.Has(device.Name) {
			errs = append(errs, field.Duplicate(at.Child("name"), device.Name))
		}
		names.Insert(device.Name)
		errs = append(errs, validateDevice(at, device, counters)...)
	}
	return errs
}

func validateDevice(path *field.Path, d *resourcev1.Device, counters map[string]map[string]resourcev1.Counter) field.ErrorList {
	errs := check(path.Child("name"), d.Name, validation.IsDNS1123Label)
	for _, name := range slices.Sorted(maps.Keys(d.Attributes)) {
		if a := d.Attributes[name]; valuesOf(&a) != 1 {
			errs = append(errs, field.Invalid(path.Child("attributes").Key(string(name)), a, "must have exactly one of string, int, bool and version"))
		} else if a.VersionValue != nil && !isSemantic(*a.VersionValue) {
			errs = append(errs, field.Invalid(path.Child("attributes").Key(string(name)).Child("version"), *a.VersionValue, "must be like 1.2.3"))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Capacity)) {
		if value := d.Capacity[name].Value; value.Sign() < 0 {
			errs = append(errs, field.Invalid(path.Child("capacity").Key(string(name)).Child("value"), value.String(), "must not be negative"))
		}
	}
	for i, use := range d.ConsumesCounters {
		at := path.Child("consumesCounters").Index(i)
		set, found := counters[use.CounterSet]
		if !found {
			errs = append(errs, field.NotFound(at.Child("counterSet"), use.CounterSet))
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(use.Counters)) {
			if _, found := set[name]; !found {
				errs = append(errs, field.NotFound(at.Child("counters"), name))
			}
		}
	}
	return errs
}

func isSemantic(text string) bool {
	_, err := version.ParseSemantic(text)
	return err == nil && !strings.HasPrefix(text, "v")
}

// valuesOf counts the fields of an attribute that are set.
func valuesOf(a *resourcev1.DeviceAttribute) (n int) {
	for _, set := range []bool{a.StringValue != nil, a.IntValue != nil, a.BoolValue != nil, a.VersionValue != nil,
		a.StringValues != nil, a.IntValues != nil, a.BoolValues != nil, a.VersionValues != nil} {
		if set {
			n++
		}
	}
	return n
}
