package scenario

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

const (
	// assumedDisk is the ephemeral storage of a node. The built-in lists have none, as a user chooses the disk.
	assumedDisk = "100Gi"

	labelGPUProduct     = "nvidia.com/gpu.product"
	labelGKEAccelerator = "cloud.google.com/gke-accelerator"
	labelGKEFamily      = "cloud.google.com/machine-family"
	prefixEC2           = "karpenter.k8s.aws/instance-"
)

var (
	// ec2Name matches the family, category, generation and size of a type such as m6a.large.
	ec2Name = regexp.MustCompile(`^(([a-z]+)(\d+)[^.]*)\.(.+)`)
	// gkeAccelerators has GKE's names for the GPUs in the lists.
	gkeAccelerators = map[string]string{"Tesla-T4": "nvidia-tesla-t4", "NVIDIA-L4": "nvidia-l4",
		"NVIDIA-A100-SXM4-40GB": "nvidia-tesla-a100", "NVIDIA-H100-80GB-HBM3": "nvidia-h100-80gb"}
)

// Prices is a price list.
type Prices struct {
	Title     string
	Offerings []configv1alpha1.Offering
	// Cloud names a built-in list, which is adapted to the zones, architectures and node pools of the input. It is empty for a user's own list,
	// which is taken as it is.
	Cloud string
}

// remarkOnOfferings names the offerings of a user's list that the price leaves out.
func (c *converter) remarkOnOfferings(offerings []configv1alpha1.Offering) {
	hasStock := func(d configv1alpha1.OfferingDomain) bool { return d.Stock > 0 }
	for i := range offerings {
		o := &offerings[i]
		if !o.StockUnknown && !slices.ContainsFunc(o.Domains, hasStock) {
			c.remarks.add("Warning: no node is launched from offerings that have neither a stock nor stockUnknown", o.Name)
		}
		if o.Prepaid {
			c.remarks.add("The nodes of prepaid offerings are not in the price", o.Name)
		}
	}
}

func (c *converter) offerings(prices Prices, workloads []*workload) (offerings []configv1alpha1.Offering) {
	if prices.Cloud == "" {
		return prices.Offerings
	}
	required := requiredLabels(workloads)
	named := c.namedLabels(workloads)
	domains := c.domains(named, prices.Offerings[0].Domains)
	// An image may not run on arm64, and these types would win by their price.
	arm := named[corev1.LabelArchStable].Has("arm64")
	if arm {
		c.remarks.add("The input uses arm64, so pods that select no architecture may run on it, too")
	}
	common := c.daemonLabels(workloads)
	if regions := sets.List(named[corev1.LabelTopologyRegion]); len(regions) > 0 {
		common[corev1.LabelTopologyRegion] = regions[0]
	}
	for _, o := range prices.Offerings {
		hardware := hardwareLabels(&o)
		maps.DeleteFunc(hardware, func(key, value string) bool { return required[key] == nil || value == "" })
		if o.Availability == "None" && required.namesType(hardware) {
			c.remarks.add("Pods select earlier or burstable instance types, so other pods may run on them, too", o.Name)
			o.Availability = ""
		}
		if o.Availability == "None" || (o.Labels[corev1.LabelArchStable] == "arm64" && !arm) {
			continue
		}
		allocatable := map[string]string{string(corev1.ResourceEphemeralStorage): assumedDisk}
		maps.Copy(allocatable, o.Allocatable)
		o.Allocatable = allocatable
		o.Labels = labels.Merge(labels.Merge(common, hardware), o.Labels)
		o.Domains = domains
		offerings = append(offerings, o)
	}
	return c.withPools(offerings, workloads)
}

// hardwareLabels returns the labels with which Karpenter and GKE describe an instance type, as far as a list shows them.
func hardwareLabels(o *configv1alpha1.Offering) labels.Set {
	name := cmp.Or(o.InstanceType, o.Name)
	set := labels.Set{corev1.LabelInstanceTypeStable: name, labelGKEAccelerator: gkeAccelerators[o.Labels[labelGPUProduct]]}
	if parts := ec2Name.FindStringSubmatch(name); parts != nil {
		for i, key := range []string{"family", "category", "generation", "size"} {
			set[prefixEC2+key] = parts[i+1]
		}
	} else if family, _, found := strings.Cut(name, "-"); found {
		set[labelGKEFamily] = family
	}
	return set
}

// domains returns the zones that the input names. Unless its Nodes show all zones, those of the list fill them up.
func (c *converter) domains(named labelValues, listed []configv1alpha1.OfferingDomain) (domains []configv1alpha1.OfferingDomain) {
	zones := c.nodeZones()
	if len(zones) == 0 {
		zones = named[corev1.LabelTopologyZone].Clone().Delete("")
		for _, d := range listed {
			if len(zones) < len(listed) {
				zones.Insert(d.Name)
			}
		}
	}
	for _, zone := range sets.List(zones) {
		if !slices.ContainsFunc(listed, func(d configv1alpha1.OfferingDomain) bool { return d.Name == zone }) {
			c.remarks.add("The zones of the input are assumed to have the prices of the list", zone)
		}
		domains = append(domains, configv1alpha1.OfferingDomain{Name: zone, Stock: listed[0].Stock})
	}
	return domains
}

func (c *converter) nodeZones() sets.Set[string] {
	zones := sets.New[string]()
	for _, node := range c.Nodes() {
		zones.Insert(node.Labels[corev1.LabelTopologyZone])
	}
	return zones.Delete("")
}

// labelValues has values of node labels, by their standard key.
type labelValues map[string]sets.Set[string]

func (l labelValues) add(key string, values ...string) {
	key = wellknown.Standard(key)
	if key == corev1.LabelArchStable && slices.Contains(values, "amd64") {
		return // a pod that allows both does not need arm64
	}
	if l[key] == nil {
		l[key] = sets.New[string]()
	}
	l[key].Insert(values...)
}

// namedLabels returns the labels that Nodes have, and that workloads and StorageClasses require.
func (c *converter) namedLabels(workloads []*workload) labelValues {
	named := requiredLabels(workloads)
	for _, node := range c.Nodes() {
		for key, value := range node.Labels {
			named.add(key, value)
		}
	}
	for _, class := range all[*storagev1.StorageClass](c.Objects) {
		for _, term := range class.AllowedTopologies {
			for _, e := range term.MatchLabelExpressions {
				named.add(e.Key, e.Values...)
			}
		}
	}
	return named
}

// requiredLabels returns the keys in the workloads' requirements, with the values that they ask for.
func requiredLabels(workloads []*workload) labelValues {
	required := labelValues{}
	for _, w := range workloads {
		for _, r := range slices.Concat(w.nodeTerms()...) {
			required.add(r.Key)
			if r.Operator == capacity.OperatorIn {
				required.add(r.Key, r.Values...)
			}
		}
	}
	return required
}

// namesType reports whether an instance type or its family is among the values.
func (l labelValues) namesType(hardware labels.Set) bool {
	keys := []string{corev1.LabelInstanceTypeStable, prefixEC2 + "family", labelGKEFamily}
	return slices.ContainsFunc(keys, func(key string) bool { return l[key].Has(hardware[key]) })
}
