package scenario

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/model/aliases"
)

const (
	// assumedDisk is the ephemeral storage of a node. The built-in lists have none, as a user chooses the disk.
	assumedDisk       = "100Gi"
	labelCapacityType = "karpenter.sh/capacity-type"
)

// Prices is a price list.
type Prices struct {
	Title     string
	Offerings []configv1alpha1.Offering
	// BuiltIn lists are adapted to the zones and architectures of the input. A user's own list is taken as it is.
	BuiltIn bool
}

func (c *converter) offerings(prices Prices, workloads []*workload) (offerings []configv1alpha1.Offering) {
	if !prices.BuiltIn {
		return prices.Offerings
	}
	named := c.namedLabels(workloads)
	domains := c.domains(named, prices.Offerings[0].Domains)
	// An image may not run on arm64, and these types would win by their price.
	arm := named[corev1.LabelArchStable].Has("arm64")
	if arm {
		c.remarks.add("The input uses arm64, so pods that select no architecture may run on it, too")
	}
	common := labels.Set{}
	if regions := sets.List(named[corev1.LabelTopologyRegion]); len(regions) > 0 {
		common[corev1.LabelTopologyRegion] = regions[0]
	}
	if named[labelCapacityType] != nil {
		common[labelCapacityType] = "on-demand"
	}
	for _, o := range prices.Offerings {
		if o.Availability == "None" || o.Labels[corev1.LabelArchStable] == "arm64" && !arm {
			continue
		}
		allocatable := map[string]string{string(corev1.ResourceEphemeralStorage): assumedDisk}
		maps.Copy(allocatable, o.Allocatable)
		o.Allocatable = allocatable
		o.Labels = labels.Merge(common, o.Labels)
		o.Domains = domains
		offerings = append(offerings, o)
	}
	return offerings
}

// domains returns the zones that the input names. Unless its Nodes show all zones, those of the list fill them up.
func (c *converter) domains(named labelValues, listed []configv1alpha1.OfferingDomain) (domains []configv1alpha1.OfferingDomain) {
	zones := sets.New[string]()
	for _, node := range c.Nodes() {
		zones.Insert(node.Labels[corev1.LabelTopologyZone])
	}
	zones.Delete("")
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

// labelValues has values of node labels, by their standard key.
type labelValues map[string]sets.Set[string]

func (l labelValues) add(key string, values ...string) {
	key = aliases.Standard(key)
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
	named := labelValues{}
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
	for _, w := range workloads {
		if w.Kind != kindDaemonSet { // no node is launched for one
			named.addRequired(&w.Template.Spec)
		}
	}
	return named
}

func (l labelValues) addRequired(pod *corev1.PodSpec) {
	for key, value := range pod.NodeSelector {
		l.add(key, value)
	}
	a := pod.Affinity
	if a == nil || a.NodeAffinity == nil || a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return
	}
	for _, term := range a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
		for _, e := range term.MatchExpressions {
			if e.Operator == corev1.NodeSelectorOpIn {
				l.add(e.Key, e.Values...)
			}
		}
	}
}
