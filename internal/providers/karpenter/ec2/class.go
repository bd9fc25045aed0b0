package ec2

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/capacity"
)

// nodeClass has the fields of an EC2NodeClass that decide what its nodes look like.
type nodeClass struct {
	Spec struct {
		AMIFamily              string                                `json:"amiFamily"`
		AMISelectorTerms       []struct{ Alias string }              `json:"amiSelectorTerms"`
		Kubelet                kubelet                               `json:"kubelet"`
		BlockDeviceMappings    []blockDevice                         `json:"blockDeviceMappings"`
		InstanceStorePolicy    string                                `json:"instanceStorePolicy"`
		NetworkInterfaces      []networkInterface                    `json:"networkInterfaces"`
		ConnectionTracking     *struct{}                             `json:"connectionTracking"`
		PlacementGroupSelector *struct{ Name, ID string }            `json:"placementGroupSelector"`
		CPUOptions             struct{ NestedVirtualization string } `json:"cpuOptions"`
		EnclaveOptions         struct{ Enabled bool }                `json:"enclaveOptions"`
	} `json:"spec"`
	Status struct {
		Subnets              []struct{ Zone, ZoneID string } `json:"subnets"`
		AMIs                 []image                         `json:"amis"`
		CapacityReservations []reservation                   `json:"capacityReservations"`
	} `json:"status"`

	// family is the AMI family in lower case, as in an alias.
	family string
	// unknown are the fields of the spec that a later Karpenter has added.
	unknown []string
}

type networkInterface struct {
	NetworkCardIndex, DeviceIndex int64
	InterfaceType                 string
}

type image struct{ Requirements []capacity.Requirement }

type reservation struct {
	ID, InstanceType, AvailabilityZone, ReservationType, State string
	Interruptible                                              bool
	EndTime                                                    time.Time
}

// blockEndsEarly is how long before the end of a Capacity Block EC2 begins to terminate its instances.
const blockEndsEarly = 30 * time.Minute

// endsAt returns Offering.EndsAt. The instances of other reservations go on after the end, on demand.
func (r reservation) endsAt() time.Time {
	if r.ReservationType != "capacity-block" || r.EndTime.IsZero() {
		return time.Time{}
	}
	return r.EndTime.UTC().Add(-blockEndsEarly)
}

// Ends returns Offering.EndsAt for the reservations of a node class, by their ID.
func Ends(class *unstructured.Unstructured) map[string]time.Time {
	var status struct{ CapacityReservations []reservation }
	data, _ := json.Marshal(class.Object["status"]) // cannot fail: it was decoded from JSON
	_ = json.Unmarshal(data, &status)               // the API server has validated it
	ends := map[string]time.Time{}
	for _, r := range status.CapacityReservations {
		ends[r.ID] = r.endsAt()
	}
	return ends
}

// family is what differs between AMI families.
type family struct {
	// device holds the ephemeral storage, and volumeSize is its default size.
	device     string
	volumeSize int64
	// windowsBuild is empty for Linux.
	windowsBuild string
}

const (
	al2023       = "al2023"
	bottlerocket = "bottlerocket"
	custom       = "custom"
)

var families = map[string]family{
	"al2":         {device: "/dev/xvda", volumeSize: 20 * gi, windowsBuild: ""},
	al2023:        {device: "/dev/xvda", volumeSize: 20 * gi, windowsBuild: ""},
	bottlerocket:  {device: "/dev/xvdb", volumeSize: 20 * gi, windowsBuild: ""},
	custom:        {device: "", volumeSize: 20 * gi, windowsBuild: ""},
	"windows2019": {device: "/dev/sda1", volumeSize: 50 * gi, windowsBuild: "10.0.17763"},
	"windows2022": {device: "/dev/sda1", volumeSize: 50 * gi, windowsBuild: "10.0.20348"},
	"windows2025": {device: "/dev/sda1", volumeSize: 50 * gi, windowsBuild: "10.0.26100"},
}

func parseClass(object *unstructured.Unstructured) (*nodeClass, error) {
	c := &nodeClass{unknown: unknownFields(object)}
	data, err := json.Marshal(object.Object)
	if err == nil {
		err = json.Unmarshal(data, c)
	}
	if err != nil {
		return nil, err
	}
	field := "spec.amiFamily"
	name := c.Spec.AMIFamily
	for i, term := range c.Spec.AMISelectorTerms {
		if name == "" {
			field = fmt.Sprintf("spec.amiSelectorTerms[%d].alias", i)
			name, _, _ = strings.Cut(term.Alias, "@")
		}
	}
	c.family = cmp.Or(strings.ToLower(name), custom)
	if _, known := families[c.family]; !known {
		return nil, fmt.Errorf("%s: %q: this AMI family is unknown", field, name)
	}
	return c, nil
}

// Assume returns a copy of a class whose status Karpenter may not have written, such as one from a file. If it has no subnets, it gets one in each
// of the zones. If it has no images, it gets one for all instance types.
func Assume(class *unstructured.Unstructured, zones []string) *unstructured.Unstructured {
	class = class.DeepCopy()
	var subnets []any
	for _, zone := range zones {
		subnets = append(subnets, map[string]any{"zone": zone})
	}
	status, _ := class.Object["status"].(map[string]any)
	if status == nil {
		status = map[string]any{}
		class.Object["status"] = status
	}
	for field, assumed := range map[string][]any{"subnets": subnets, "amis": {map[string]any{}}} {
		if status[field] == nil {
			status[field] = assumed
		}
	}
	return class
}

func (c *nodeClass) windows() bool { return families[c.family].windowsBuild != "" }

// zones returns a domain for each zone with a subnet, sorted.
func (c *nodeClass) zones() (zones []capacity.Domain) {
	for _, s := range c.Status.Subnets {
		if s.Zone == "" || slices.ContainsFunc(zones, func(d capacity.Domain) bool { return d.Name == s.Zone }) {
			continue
		}
		labels := map[string]string{corev1.LabelTopologyZone: s.Zone, corev1.LabelFailureDomainBetaZone: s.Zone, "topology.ebs.csi.aws.com/zone": s.Zone}
		if s.ZoneID != "" {
			labels["topology.k8s.aws/zone-id"] = s.ZoneID
		}
		zones = append(zones, capacity.Domain{Name: s.Zone, Labels: labels})
	}
	slices.SortFunc(zones, func(a, b capacity.Domain) int { return cmp.Compare(a.Name, b.Name) })
	return zones
}

// regionOfZone matches us-west-2 in us-west-2a, and in the local zone us-west-2-lax-1a.
var regionOfZone = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-\d+`)

// labels returns the labels of the class's nodes of a type, except those of the zone and the capacity type.
func (c *nodeClass) labels(t *instanceType, region string) map[string]string {
	labels := t.labels()
	labels[corev1.LabelOSStable] = string(corev1.Linux)
	labels[labelTenancy] = "default"
	if c.windows() {
		labels[corev1.LabelOSStable] = string(corev1.Windows)
		labels[corev1.LabelWindowsBuild] = families[c.family].windowsBuild
	}
	if region != "" {
		labels[corev1.LabelTopologyRegion] = region
		labels[corev1.LabelFailureDomainBetaRegion] = region
	}
	if group := c.Spec.PlacementGroupSelector; group != nil && group.ID != "" {
		labels[prefix+"placement-group-id"] = group.ID
	}
	labels["beta.kubernetes.io/os"] = labels[corev1.LabelOSStable]
	labels["beta.kubernetes.io/arch"] = t.arch
	labels[corev1.LabelInstanceType] = t.name
	return labels
}

// supports reports whether the class can launch a type. The metrics do not tell: there, a type is available if it is for any class.
func (c *nodeClass) supports(t *instanceType, labels map[string]string) bool {
	efas, _ := c.efaInterfaces()
	lacksSlot := func(n networkInterface) bool {
		if n.NetworkCardIndex == 0 {
			return n.DeviceIndex >= t.interfaces
		}
		return t.cards > 0 && (n.NetworkCardIndex >= t.cards || n.DeviceIndex >= t.otherInterfaces)
	}
	switch {
	case c.windows() && t.arch != "amd64",
		c.family == al2023 && strings.HasPrefix(t.name, "a1."),
		c.Spec.ConnectionTracking != nil && t.hardware[labelHypervisor] != "nitro",
		efas > t.devices[resourceEFA],
		slices.ContainsFunc(c.Spec.NetworkInterfaces, lacksSlot):
		return false
	}
	return slices.ContainsFunc(c.Status.AMIs, func(i image) bool { return capacity.MatchesAll(i.Requirements, labels) })
}

// efaInterfaces counts the interfaces that the class configures for EFA only.
func (c *nodeClass) efaInterfaces() (all, onFirstCard int64) {
	for _, n := range c.Spec.NetworkInterfaces {
		if n.InterfaceType == "efa-only" {
			all++
			if n.NetworkCardIndex == 0 {
				onFirstCard++
			}
		}
	}
	return all, onFirstCard
}

// notes names the fields whose effect Drover does not know.
func (c *nodeClass) notes() (notes []string) {
	const tried = "only a launch shows whether an instance type supports it"
	if group := c.Spec.PlacementGroupSelector; group != nil {
		notes = append(notes, fmt.Sprintf("spec.placementGroupSelector: %q: %s, and Karpenter keeps the NodePools if it has partitions", cmp.Or(group.ID, group.Name), tried))
	}
	if c.Spec.CPUOptions.NestedVirtualization == "enabled" {
		notes = append(notes, `spec.cpuOptions.nestedVirtualization: "enabled": `+tried)
	}
	if c.Spec.EnclaveOptions.Enabled {
		notes = append(notes, enclavesNote)
	}
	for _, field := range c.unknown {
		notes = append(notes, fmt.Sprintf("unknown field %q: Drover plans without it", "spec."+field))
	}
	return notes
}
