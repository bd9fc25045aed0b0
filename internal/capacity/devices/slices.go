package devices

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"

	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/utils/ptr"
)

// Slices returns the ResourceSlices that drivers would publish for a node with these pools. They share memory with the pools.
func Slices(pools []Pool, node string) (out []*resourcev1.ResourceSlice) {
	published := 0
	for i := range pools {
		var specs []resourcev1.ResourceSliceSpec
		for part := range slices.Chunk(pools[i].SharedCounters, resourcev1.ResourceSliceMaxCounterSets) {
			specs = append(specs, resourcev1.ResourceSliceSpec{SharedCounters: part})
		}
		for part := range slices.Chunk(pools[i].Devices, resourcev1.ResourceSliceMaxDevicesWithAdvancedFeatures) {
			specs = append(specs, resourcev1.ResourceSliceSpec{Devices: part})
		}
		for range max(pools[i].Count, 1) {
			// The allocator tries pools and slices in the order of their names.
			name := fmt.Sprintf("%s-%04d", node, published)
			published++
			for j, spec := range specs {
				slice := &resourcev1.ResourceSlice{Spec: spec}
				slice.Name = fmt.Sprintf("%s-%03d", name, j)
				slice.Spec.Driver = pools[i].Driver
				slice.Spec.NodeName = &node
				slice.Spec.Pool = resourcev1.ResourcePool{Name: name, Generation: 1, ResourceSliceCount: int64(len(specs))}
				out = append(out, slice)
			}
		}
	}
	return out
}

// Current returns those of a node's slices that the allocator uses, sorted: all slices of a pool's newest generation, once they are complete.
func Current(all []*resourcev1.ResourceSlice) []*resourcev1.ResourceSlice {
	type pool struct{ driver, name string }
	newest := map[pool]int64{}
	published := map[pool]int64{}
	for _, s := range all {
		p := pool{driver: s.Spec.Driver, name: s.Spec.Pool.Name}
		if s.Spec.Pool.Generation > newest[p] {
			newest[p] = s.Spec.Pool.Generation
			published[p] = 0
		}
		if s.Spec.Pool.Generation == newest[p] {
			published[p]++
		}
	}
	current := slices.DeleteFunc(slices.Clone(all), func(s *resourcev1.ResourceSlice) bool {
		p := pool{driver: s.Spec.Driver, name: s.Spec.Pool.Name}
		return s.Spec.Pool.Generation < newest[p] || published[p] < s.Spec.Pool.ResourceSliceCount
	})
	slices.SortFunc(current, func(a, b *resourcev1.ResourceSlice) int {
		return cmp.Or(cmp.Compare(a.Spec.Driver, b.Spec.Driver), cmp.Compare(a.Spec.Pool.Name, b.Spec.Pool.Name), cmp.Compare(a.Name, b.Name))
	})
	return current
}

// PoolsOf returns the pools of a node's slices, with numbers for the names that other nodes may not have. It leaves out taints, as other
// nodes will not have them, and the pods that hold a tainted device keep it.
func PoolsOf(published []*resourcev1.ResourceSlice) (pools []Pool) {
	var last *resourcev1.ResourceSlice
	var counterSets numbering
	for _, s := range Current(published) {
		if last == nil || last.Spec.Driver != s.Spec.Driver || last.Spec.Pool.Name != s.Spec.Pool.Name {
			pools = append(pools, Pool{Driver: strings.ToLower(s.Spec.Driver)})
			counterSets = numbering{}
		}
		last = s
		pool := &pools[len(pools)-1]
		for _, set := range s.Spec.SharedCounters {
			pool.SharedCounters = append(pool.SharedCounters, resourcev1.CounterSet{Name: counterSets.of("set", set.Name), Counters: set.Counters})
		}
		for i := range s.Spec.Devices {
			d := &s.Spec.Devices[i]
			device := resourcev1.Device{Name: d.Name, Attributes: d.Attributes, Capacity: d.Capacity,
				AllowMultipleAllocations: d.AllowMultipleAllocations}
			for _, use := range d.ConsumesCounters {
				use.CounterSet = counterSets.of("set", use.CounterSet)
				device.ConsumesCounters = append(device.ConsumesCounters, use)
			}
			pool.Devices = append(pool.Devices, device)
		}
	}
	for _, pool := range pools {
		if !haveCommonNames(pool.Devices, ptr.Deref(last.Spec.NodeName, "")) {
			numberDevices(pool.Devices)
		}
	}
	return slices.DeleteFunc(pools, func(p Pool) bool { return len(p.Devices) == 0 })
}

// haveCommonNames reports whether other nodes are likely to give their devices the same names, such as gpu-0. A DeviceTaintRule for such a name
// also applies to new nodes.
func haveCommonNames(all []resourcev1.Device, node string) bool {
	seen := map[string]bool{}
	for i := range all {
		name := all[i].Name
		if seen[name] || serialNumber.MatchString(name) || strings.Contains("-"+name+"-", "-"+node+"-") {
			return false
		}
		seen[name] = true
	}
	return true
}

func numberDevices(all []resourcev1.Device) {
	for i := range all {
		all[i].Name = fmt.Sprint("device-", i)
	}
}

// numbering replaces texts by numbers, in the order in which it gets them.
type numbering map[string]string

func (n numbering) of(prefix, text string) string {
	if n[text] == "" {
		n[text] = fmt.Sprint(prefix, "-", len(n))
	}
	return n[text]
}

// Anonymize replaces the names and attributes that identify a single device, so that nodes with the same hardware have equal pools. Equal values stay
// equal, as constraints compare them. It also returns the names of these attributes.
func Anonymize(pools []Pool) (anonymous []Pool, names []string) {
	identifiers := numbering{}
	anonymous = slices.Clone(pools)
	for i := range anonymous {
		anonymous[i].Devices = slices.Clone(anonymous[i].Devices)
		numberDevices(anonymous[i].Devices)
		for j := range anonymous[i].Devices {
			d := &anonymous[i].Devices[j]
			d.Attributes = maps.Clone(d.Attributes)
			for _, name := range slices.Sorted(maps.Keys(d.Attributes)) {
				if value := d.Attributes[name].StringValue; value != nil && identifies(string(name), *value) {
					d.Attributes[name] = resourcev1.DeviceAttribute{StringValue: new(identifiers.of("id", *value))}
					names = append(names, string(name))
				}
			}
		}
	}
	slices.Sort(names)
	return anonymous, slices.Compact(names)
}

var (
	identifierName = regexp.MustCompile(`(?i)uuid|guid|serial`)
	serialNumber   = regexp.MustCompile(`[0-9a-f]{6}`)
	uuidValue      = regexp.MustCompile(`(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
)

func identifies(attribute, value string) bool {
	address, _, _ := strings.Cut(value, "/")
	_, notMAC := net.ParseMAC(value)
	return identifierName.MatchString(attribute) || uuidValue.MatchString(value) || notMAC == nil || net.ParseIP(address) != nil
}
