package kubectl

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/nodetaints"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// stock is the number of nodes of each instance type: in effect unlimited.
const stock = 100_000

// pool is a set of nodes with the same taints, and the same values of labels that pods require. The plan can have nodes in each pool.
type pool struct {
	labels map[string]string
	taints []corev1.Taint
	// every has the smallest amount of each resource in its nodes, and some the largest. Only some counts the devices of DRA drivers.
	every, some capacity.Resources
}

// hardwareLabels are prefixes of labels that depend on the instance type.
var hardwareLabels = []string{
	corev1.LabelArchStable, "beta.kubernetes.io/arch",
	"karpenter.k8s.aws/instance-", "karpenter.azure.com/sku-", "cloud.google.com/gke-accelerator", "cloud.google.com/machine-family",
	"feature.node.kubernetes.io/", "nvidia.com/", "amd.com/",
}

func hasPrefix(prefixes []string) func(string) bool {
	return func(s string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
	}
}

// offerings returns those of the NodePools, or else each instance type of the price list for each pool of the example nodes.
func (pb *planBuilder) offerings(demand *podneeds.Snapshot) []capacity.Offering {
	if pb.prices.nodePools != nil {
		return pb.nodePoolOfferings()
	}
	var nodes []*corev1.Node
	examples := map[string]*corev1.Node{}
	for _, node := range pb.nodes {
		if pb.isExample(node) {
			nodes = append(nodes, node)
			examples[node.Labels[corev1.LabelInstanceTypeStable]] = node
		}
	}
	pools := poolsOf(nodes, keysOf(demand), pb.devices)
	zones := domainsOf(nodes)
	devices := pb.prices.devices()
	var out []capacity.Offering
	for i := range pb.prices.types {
		t := &pb.prices.types[i]
		name := pb.prices.uniqueName(i)
		for _, p := range pools {
			if t.priced || !pb.architectures.allows(t) || !p.accepts(t, devices, pools) {
				continue
			}
			o := t.Offering
			o.Name = name + p.suffix(len(pools))
			o.Labels, o.Allocatable = p.complete(t, examples[t.name], pb.prices)
			o.Labels = t.withPrepaidLabel(o.Labels)
			o.Taints = slices.Concat(t.Taints, p.taints)
			if len(zones) > 0 {
				o.Domains = t.zonesAmong(zones)
			}
			o.Domains = slices.Clone(o.Domains)
			for j := range o.Domains {
				o.Domains[j].Available = stock
			}
			out = append(out, o)
		}
	}
	return out
}

// uniqueName returns the instance type of an entry. If an earlier entry has that type, as for another capacity type, it adds the entry's name.
func (p *prices) uniqueName(entry int) string {
	t := &p.types[entry]
	if slices.ContainsFunc(p.types[:entry], func(earlier instanceType) bool { return earlier.name == t.name }) {
		return fmt.Sprintf("%s (%s)", t.name, t.Name)
	}
	return t.name
}

// keysOf returns the keys of labels that pods and DaemonSets require.
func keysOf(demand *podneeds.Snapshot) map[string]bool {
	keys := map[string]bool{}
	add := func(sets [][]capacity.Requirement) {
		for _, r := range slices.Concat(sets...) {
			keys[r.Key] = true
		}
	}
	for i := range demand.Needs {
		add(demand.Needs[i].Profile.Sets())
		add(demand.Needs[i].Profile.AllPreferences())
	}
	for _, d := range demand.Daemons {
		add(d.NodeAffinity)
	}
	return keys
}

// poolsOf groups nodes by taints, and by the labels with the keys. Without nodes it returns one pool without labels and taints.
func poolsOf(nodes []*corev1.Node, keys map[string]bool, published *clusterDevices) []*pool {
	byKey := map[string]*pool{}
	for _, node := range nodes {
		p := &pool{labels: map[string]string{}}
		for key := range keys {
			value, has := node.Labels[key]
			place := value != "" && (value == node.Labels[corev1.LabelTopologyZone] || value == node.Labels[corev1.LabelTopologyRegion])
			if has && !place && !hasPrefix(hardwareLabels)(key) && !strings.Contains(key, "kubernetes.io/instance-type") &&
				key != corev1.LabelHostname && key != corev1.LabelOSStable {
				p.labels[key] = value
			}
		}
		for _, t := range node.Spec.Taints {
			if !nodetaints.IsTemporary(t) {
				p.taints = append(p.taints, corev1.Taint{Key: t.Key, Value: t.Value, Effect: t.Effect})
			}
		}
		slices.SortFunc(p.taints, func(a, b corev1.Taint) int { return strings.Compare(a.ToString(), b.ToString()) })
		has := capacity.ResourcesOf(node.Status.Allocatable)
		key := p.suffix(0)
		if byKey[key] == nil {
			p.every = has.Clone()
			p.some = capacity.Resources{}
			byKey[key] = p
		}
		p = byKey[key]
		for name, amount := range p.every {
			p.every[name] = min(amount, has[name])
		}
		for name, amount := range capacity.ResourcesOf(published.addTo(node).Status.Allocatable) {
			p.some[name] = max(p.some[name], amount)
		}
	}
	if len(byKey) == 0 {
		return []*pool{{}}
	}
	pools := make([]*pool, 0, len(byKey))
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		pools = append(pools, byKey[key])
	}
	return pools
}

// suffix distinguishes the offerings of several pools by their names. It is empty for a single pool.
func (p *pool) suffix(pools int) string {
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(p.labels)) {
		parts = append(parts, key+"="+p.labels[key])
	}
	for _, t := range p.taints {
		parts = append(parts, t.ToString())
	}
	if pools == 1 || len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf(" (%s)", strings.Join(parts, ", "))
}

// domainsOf returns the zones of the nodes.
func domainsOf(nodes []*corev1.Node) (domains []capacity.Domain) {
	for _, node := range nodes {
		zone := node.Labels[corev1.LabelTopologyZone]
		region := node.Labels[corev1.LabelTopologyRegion]
		if zone == "" || slices.ContainsFunc(domains, func(d capacity.Domain) bool { return d.Name == zone }) {
			continue
		}
		// Volume drivers have their own labels for the same zone.
		labels := maps.Clone(node.Labels)
		maps.DeleteFunc(labels, func(_, value string) bool { return value == "" || (value != zone && value != region) })
		domains = append(domains, capacity.Domain{Name: zone, Labels: labels})
	}
	return domains
}

// devices returns the devices of all instance types.
func (p *prices) devices() (names []corev1.ResourceName) {
	for _, t := range p.types {
		for name := range t.Allocatable {
			if strings.Contains(string(name), "/") && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// accepts reports whether the plan may have nodes of the type in the pool. If all nodes of the pool have a device, the type needs it, too. A type with
// a device is used only in pools with this device, if there are any.
func (p *pool) accepts(t *instanceType, devices []corev1.ResourceName, pools []*pool) bool {
	for _, name := range devices {
		if (t.Allocatable[name] == 0 && p.every[name] > 0) ||
			(t.Allocatable[name] > 0 && p.some[name] == 0 && slices.ContainsFunc(pools, func(other *pool) bool { return other.some[name] > 0 })) {
			return false
		}
	}
	return true
}

// complete returns labels and resources of a type, from the price list and from the cluster's nodes. The example is a node of the type, or nil.
func (p *pool) complete(t *instanceType, example *corev1.Node, list *prices) (map[string]string, capacity.Resources) {
	labels := map[string]string{}
	allocatable := t.Allocatable.Clone()
	maps.Copy(labels, p.labels)
	maps.Copy(labels, t.Labels)
	for _, stable := range []string{corev1.LabelArchStable, corev1.LabelOSStable, corev1.LabelInstanceTypeStable} {
		_, name, _ := strings.Cut(stable, "/")
		labels["beta.kubernetes.io/"+name] = labels[stable]
	}
	for name, amount := range p.every {
		if amount > 0 && !list.lists(name) { // such as disk space
			allocatable[name] = amount
		}
	}
	if most := p.some[corev1.ResourcePods]; most > 0 && list.samePods() {
		allocatable[corev1.ResourcePods] = most
	}
	if example == nil {
		return labels, allocatable
	}
	for key, value := range example.Labels {
		if hasPrefix(hardwareLabels)(key) {
			labels[key] = value
		}
	}
	has := capacity.ResourcesOf(example.Status.Allocatable)
	for name, amount := range t.Allocatable {
		allocatable[name] = cmp.Or(has[name], amount)
	}
	return labels, allocatable
}

// samePods reports whether all types have the same limit of pods. If so, it is a setting of the node pool, as in GKE and AKS.
func (p *prices) samePods() bool {
	return !slices.ContainsFunc(p.types, func(t instanceType) bool {
		return t.Allocatable[corev1.ResourcePods] != p.types[0].Allocatable[corev1.ResourcePods]
	})
}

// lists reports whether an instance type has the resource.
func (p *prices) lists(name corev1.ResourceName) bool {
	return slices.ContainsFunc(p.types, func(t instanceType) bool { return t.Allocatable[name] > 0 })
}
