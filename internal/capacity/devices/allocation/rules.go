package allocation

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	resourcev1 "k8s.io/api/resource/v1"
	resourcev1beta2 "k8s.io/api/resource/v1beta2"
	"k8s.io/dynamic-resource-allocation/resourceclaim"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// This file applies DeviceTaintRules to existing and to new nodes. The allocator then treats their taints like those of a driver.

// TaintRule is a DeviceTaintRule of any version. The libraries of Kubernetes 1.36 lack v1, whose fields are the same.
type TaintRule = resourcev1beta2.DeviceTaintRule

// rule is a TaintRule that keeps claims away.
type rule struct {
	resourcev1beta2.DeviceTaintSelector
	taint resourcev1.DeviceTaint
}

// deviceID names a device. The pool is empty on a node that does not exist yet, so a rule for a pool never selects it.
type deviceID struct{ driver, pool, name string }

func (r rule) selects(d deviceID) bool {
	return ptr.Deref(r.Driver, d.driver) == d.driver && ptr.Deref(r.Pool, d.pool) == d.pool && ptr.Deref(r.Device, d.name) == d.name
}

// WithRules returns the classes of a cluster that has these rules; nil if c is nil.
func (c *Classes) WithRules(all []*TaintRule) *Classes {
	if c == nil || len(all) == 0 {
		return c
	}
	out := *c
	out.rules = nil
	for _, r := range slices.SortedFunc(slices.Values(all), func(a, b *TaintRule) int { return strings.Compare(a.Name, b.Name) }) {
		taint := resourcev1.DeviceTaint{Key: r.Spec.Taint.Key, Value: r.Spec.Taint.Value, Effect: resourcev1.DeviceTaintEffect(r.Spec.Taint.Effect)}
		if r.Spec.DeviceSelector != nil && repels(taint, nil) { // without a selector, a rule selects nothing
			out.rules = append(out.rules, rule{DeviceTaintSelector: *r.Spec.DeviceSelector, taint: taint})
		}
	}
	return &out
}

// MayTaintNewNodes reports whether a rule is not limited to one pool.
func (c *Classes) MayTaintNewNodes() bool {
	return c != nil && slices.ContainsFunc(c.rules, func(r rule) bool { return r.Pool == nil })
}

// Tainted returns the slices with the taints of the rules. It copies those that it changes.
func (c *Classes) Tainted(published []*resourcev1.ResourceSlice) []*resourcev1.ResourceSlice {
	if c == nil || len(c.rules) == 0 {
		return published
	}
	var taints addedTaints
	for _, id := range idsOf(published) {
		taints = append(taints, c.taintsOf(id))
	}
	return taints.addTo(published)
}

func (c *Classes) taintsOf(d deviceID) (taints []resourcev1.DeviceTaint) {
	for _, r := range c.rules {
		if r.selects(d) {
			taints = append(taints, r.taint)
		}
	}
	return taints
}

func idsOf(published []*resourcev1.ResourceSlice) (ids []deviceID) {
	for _, s := range published {
		for i := range s.Spec.Devices {
			ids = append(ids, deviceID{driver: s.Spec.Driver, pool: s.Spec.Pool.Name, name: s.Spec.Devices[i].Name})
		}
	}
	return ids
}

// addedTaints has the taints of the rules for each device of a node, in the order of its slices.
type addedTaints [][]resourcev1.DeviceTaint

func (t addedTaints) empty() bool {
	return !slices.ContainsFunc(t, func(own []resourcev1.DeviceTaint) bool { return len(own) > 0 })
}

func (t addedTaints) addTo(published []*resourcev1.ResourceSlice) []*resourcev1.ResourceSlice {
	out := slices.Clone(published)
	for i, slice := range published {
		own := t[:len(slice.Spec.Devices)]
		t = t[len(own):]
		if own.empty() {
			continue
		}
		out[i] = slice.DeepCopy()
		for j, taints := range own {
			d := &out[i].Spec.Devices[j]
			d.Taints = append(d.Taints, taints...)
		}
	}
	return out
}

// with returns inv itself if there are no taints.
func (inv *inventory) with(taints addedTaints) *inventory {
	if taints.empty() {
		return inv
	}
	type key string
	return cached(key(digest(inv.id, fmt.Sprint(taints))), func() *inventory { return newInventory(taints.addTo(inv.slices)) })
}

// ofNewNode returns the devices of a template with the taints that each new node gets. A description may repeat a device "gpu" by a
// count. Its copies also stand for "gpu-0", "gpu-1" and so on.
func (c *Classes) ofNewNode(template *inventory) *inventory {
	if !c.MayTaintNewNodes() {
		return template
	}
	var taints addedTaints
	copies := map[deviceID]int{}
	for _, d := range template.devices {
		id := deviceID{driver: d.driver, name: d.Name}
		numbered := deviceID{driver: d.driver, name: fmt.Sprintf("%s-%d", d.Name, copies[id])}
		copies[id]++
		taints = append(taints, slices.Concat(c.taintsOf(id), c.taintsOf(numbered)))
	}
	return template.with(taints)
}

// refuses reports whether the rules leave no device for one of the claims' requests, whichever devices a node has. own may be nil.
func (c *Classes) refuses(own *podneeds.DeviceClaims) bool {
	if own == nil || !c.MayTaintNewNodes() {
		return false
	}
	claims, _ := decode(own) // no node serves invalid claims
	return slices.ContainsFunc(requestsOf(claims), func(r request) bool { return !slices.ContainsFunc(r.alternatives, c.mayServe) })
}

// driverTest matches the usual way in which a class selects its driver.
var driverTest = regexp.MustCompile(`device\.driver\s*==\s*["']([^"']+)["']`)

// mayServe reports whether a request tolerates the taints that all devices of one of its class's drivers have.
func (c *Classes) mayServe(r resourcev1.DeviceSubRequest) bool {
	tolerates := func(d deviceID) bool { return !anyRepels(c.taintsOf(d), r.Tolerations) }
	var drivers []deviceID
	if class := c.byName[r.DeviceClassName]; class != nil {
		for _, match := range driverTest.FindAllStringSubmatch(expressionsOf(class.Spec.Selectors), -1) {
			drivers = append(drivers, deviceID{driver: match[1]})
		}
	}
	if len(drivers) == 0 {
		return tolerates(deviceID{})
	}
	return slices.ContainsFunc(drivers, tolerates)
}

// repels reports whether a taint keeps a request away. An unknown effect is like None.
func repels(taint resourcev1.DeviceTaint, tolerations []resourcev1.DeviceToleration) bool {
	if taint.Effect != resourcev1.DeviceTaintEffectNoSchedule && taint.Effect != resourcev1.DeviceTaintEffectNoExecute {
		return false
	}
	return !slices.ContainsFunc(tolerations, func(t resourcev1.DeviceToleration) bool { return resourceclaim.ToleratesTaint(t, taint) })
}

func anyRepels(taints []resourcev1.DeviceTaint, tolerations []resourcev1.DeviceToleration) bool {
	return slices.ContainsFunc(taints, func(t resourcev1.DeviceTaint) bool { return repels(t, tolerations) })
}
