package scenario

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
)

const (
	groupKarpenter = "karpenter.sh"
	groupEC2       = "karpenter.k8s.aws"

	kindNodePool = "NodePool"
	kindEC2Class = "EC2NodeClass"

	defaultRegion = "us-east-1"
	// assumedZones is the number of zones that a region is assumed to have.
	assumedZones = 3
)

// karpenterFields has the kinds of Karpenter that are read, and the fields that decide on their nodes. A class's user data may have secrets.
var karpenterFields = map[schema.GroupVersionKind][]string{
	{Group: groupKarpenter, Version: "v1", Kind: kindNodePool}: {"spec.template.metadata.labels", "spec.template.spec", "spec.disruption",
		"spec.limits", "spec.weight", "spec.replicas"},
	{Group: groupKarpenter, Version: "v1alpha1", Kind: "NodeOverlay"}: {"spec", "status.conditions"},
	{Group: groupEC2, Version: "v1", Kind: kindEC2Class}: {"spec.amiFamily", "spec.amiSelectorTerms", "spec.kubelet", "spec.blockDeviceMappings",
		"spec.instanceStorePolicy", "spec.networkInterfaces", "spec.connectionTracking", "spec.placementGroupSelector", "spec.cpuOptions",
		"spec.enclaveOptions", "status.subnets", "status.amis", "status.capacityReservations"},
}

// karpenterObject is a NodePool, an EC2NodeClass or a NodeOverlay. The simulator interprets it.
type karpenterObject struct {
	// kept goes into the scenario.
	kept fields
	// Spec and Status have what the conversion needs of any of the three kinds.
	Spec struct {
		Price                            string `json:"price"`
		PriceAdjustment                  string `json:"priceAdjustment"`
		CapacityReservationSelectorTerms []any  `json:"capacityReservationSelectorTerms"`

		Template struct {
			Metadata struct {
				Labels map[string]string `json:"labels"`
			} `json:"metadata"`
			Spec struct {
				NodeClassRef configv1alpha1.NodeClassReference `json:"nodeClassRef"`
				Requirements []corev1.NodeSelectorRequirement  `json:"requirements"`
			} `json:"spec"`
		} `json:"template"`
	} `json:"spec"`
	Status struct {
		Subnets []struct {
			Zone string `json:"zone"`
		} `json:"subnets"`
	} `json:"status"`
}

func (in *Objects) decodeKarpenter(d decoding.Object) error {
	whole, err := d.Unstructured()
	if err != nil {
		return err
	}
	if whole.GetName() == "" {
		return errors.New("metadata.name: Required value")
	}
	o := &karpenterObject{kept: fields{"apiVersion": d.APIVersion, "kind": d.Kind, "metadata": fields{"name": whole.GetName()}}}
	if _, err := decoding.Unmarshal(d.JSON, o); err != nil { // package inputs has looked for unknown fields
		return err
	}
	if d.Kind == kindNodePool && o.Spec.Template.Spec.NodeClassRef.Name == "" {
		return errors.New("spec.template.spec.nodeClassRef.name: Required value")
	}
	for _, path := range karpenterFields[d.GroupVersionKind()] {
		steps := strings.Split(path, ".")
		if value, _, _ := unstructured.NestedFieldNoCopy(whole.Object, steps...); value != nil {
			err = errors.Join(err, unstructured.SetNestedField(o.kept, value, steps...))
		}
	}
	k := key{kind: d.Kind, name: whole.GetName()}
	in.place(k, d.Position)
	in.karpenter[k] = o
	return err
}

// nodePools returns the field karpenter of the scenario. It returns nil if the input has no NodePool whose instance types are known.
func (c *converter) nodePools(prices Prices, workloads []*workload, origins map[string]string) fields {
	pools := c.karpenterObjects(kindNodePool)
	if !c.knowsTypesOf(pools, prices) {
		return nil
	}
	c.assumeClasses(pools)
	c.addDaemonLabels(pools, workloads)
	c.remarkOnPrices()
	var objects []fields
	for i, k := range sortedKeys(c.karpenter) {
		origins[fmt.Sprintf("karpenter.objects[%d]", i)] = c.origin(k)
		objects = append(objects, c.karpenter[k].kept)
	}
	return fields{"zones": c.zonesOf(pools, workloads), "objects": objects}
}

// remarkOnPrices names the objects that would change the prices in an installation.
func (c *converter) remarkOnPrices() {
	for k, o := range c.karpenter {
		if o.Spec.Price != "" || o.Spec.PriceAdjustment != "" {
			c.remarks.add("The prices of NodeOverlays are not simulated", k.name)
		}
		if len(o.Spec.CapacityReservationSelectorTerms) > 0 {
			c.remarks.add("The capacity reservations of EC2NodeClasses are not simulated", k.name)
		}
	}
}

// karpenterObjects returns those of a kind, sorted by name.
func (c *converter) karpenterObjects(kind string) (objects []*karpenterObject) {
	for _, k := range sortedKeys(c.karpenter) {
		if k.kind == kind {
			objects = append(objects, c.karpenter[k])
		}
	}
	return objects
}

func (c *converter) nodePoolNames() (names []string) {
	for _, k := range sortedKeys(c.karpenter) {
		if k.kind == kindNodePool {
			names = append(names, k.name)
		}
	}
	return names
}

func (o *karpenterObject) isOnEC2() bool { return o.Spec.Template.Spec.NodeClassRef.Group == groupEC2 }

// knowsTypesOf reports whether the instance types of one of the NodePools are known. If not, it says why.
func (c *converter) knowsTypesOf(pools []*karpenterObject, prices Prices) bool {
	switch {
	case len(c.karpenter) == 0:
	case len(pools) == 0:
		c.remarks.add("Node classes and NodeOverlays are ignored, because the input has no NodePool")
	case prices.Cloud == "":
		return true
	case !slices.ContainsFunc(pools, (*karpenterObject).isOnEC2):
		c.remarks.add("Warning: the NodePools are ignored, because none has an EC2NodeClass. For other classes, --prices has to name a file")
	case prices.Cloud != "aws":
		c.remarks.add("Warning: the NodePools are ignored, because the prices are those of " + prices.Cloud)
	default:
		return true
	}
	return false
}

// assumeClasses adds the EC2NodeClasses that the input lacks.
func (c *converter) assumeClasses(pools []*karpenterObject) {
	for _, pool := range pools {
		k := key{kind: kindEC2Class, name: pool.Spec.Template.Spec.NodeClassRef.Name}
		if !pool.isOnEC2() || c.karpenter[k] != nil {
			continue
		}
		c.unresolved.add("Missing EC2NodeClasses are assumed to have AL2023, a disk of "+assumedDisk+" and default settings", k.name)
		disk := fields{"deviceName": "/dev/xvda", "ebs": fields{"volumeSize": assumedDisk}}
		c.karpenter[k] = &karpenterObject{kept: fields{"apiVersion": groupEC2 + "/v1", "kind": k.kind, "metadata": fields{"name": k.name},
			"spec": fields{"amiFamily": "AL2023", "blockDeviceMappings": []fields{disk}}}}
	}
}

// addDaemonLabels gives the NodePools those of daemonLabels that are not from Karpenter. An installation learns them from its nodes.
func (c *converter) addDaemonLabels(pools []*karpenterObject, workloads []*workload) {
	shared := c.daemonLabels(workloads)
	maps.DeleteFunc(shared, func(key, _ string) bool {
		domain, _, _ := strings.Cut(key, "/")
		setsIt := func(pool *karpenterObject) bool { return pool.names(key) }
		return domain == groupKarpenter || domain == groupEC2 || slices.ContainsFunc(pools, setsIt)
	})
	if len(shared) == 0 {
		return
	}
	for _, pool := range pools {
		all := labels.Merge(shared, pool.Spec.Template.Metadata.Labels)
		_ = unstructured.SetNestedStringMap(pool.kept, all, "spec", "template", "metadata", "labels") // decodeKarpenter has made this path of maps
	}
}

// names reports whether a NodePool has a label or a requirement with the key.
func (o *karpenterObject) names(key string) bool {
	_, isLabel := o.Spec.Template.Metadata.Labels[key]
	return isLabel || slices.ContainsFunc(o.Spec.Template.Spec.Requirements, func(r corev1.NodeSelectorRequirement) bool { return r.Key == key })
}

// regionOfZone matches eu-west-1 in eu-west-1a.
var regionOfZone = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-\d+`)

// zonesOf returns the zones of the Nodes, the subnets and the NodePools. Without Nodes and subnets, it adds those that the workloads name, and
// fills them up from their region.
func (c *converter) zonesOf(pools []*karpenterObject, workloads []*workload) []string {
	zones := c.nodeZones()
	for _, class := range c.karpenterObjects(kindEC2Class) {
		for _, subnet := range class.Status.Subnets {
			zones.Insert(subnet.Zone)
		}
	}
	if zones.Delete("").Len() > 0 {
		ofPools := labelValues{}
		ofPools.addNodePools(pools)
		return sets.List(zones.Union(ofPools[corev1.LabelTopologyZone]).Delete(""))
	}
	named := c.namedLabels(workloads)
	named.addNodePools(pools)
	zones = named[corev1.LabelTopologyZone].Clone().Delete("")
	region := regionOf(named)
	for letter := 'a'; len(zones) < assumedZones; letter++ {
		zones.Insert(region + string(letter))
	}
	return sets.List(zones)
}

// addNodePools adds the values that NodePools set or require.
func (l labelValues) addNodePools(pools []*karpenterObject) {
	for _, pool := range pools {
		for key, value := range pool.Spec.Template.Metadata.Labels {
			l.add(key, value)
		}
		for _, r := range pool.Spec.Template.Spec.Requirements {
			if r.Operator == corev1.NodeSelectorOpIn {
				l.add(r.Key, r.Values...)
			}
		}
	}
}

// regionOf returns the first region that is named by itself or in a zone.
func regionOf(named labelValues) string {
	for _, name := range slices.Concat(sets.List(named[corev1.LabelTopologyRegion]), sets.List(named[corev1.LabelTopologyZone])) {
		if region := regionOfZone.FindString(name); region != "" {
			return region
		}
	}
	return defaultRegion
}
