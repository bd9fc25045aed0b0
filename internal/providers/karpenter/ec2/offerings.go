// Package ec2 describes the nodes that Karpenter launches on AWS. It makes offerings from an EC2NodeClass, the prices in Karpenter's metrics, and an
// embedded table of instance types. It does no I/O and needs no credentials. The rules for labels and resources are those of
// github.com/aws/karpenter-provider-aws, and test/aws compares the results. Start reading at Offerings.
package ec2

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/pricing"
)

// Settings are Karpenter's settings with these names.
type Settings struct {
	// VMMemoryOverheadPercent is a share, such as 0.075.
	VMMemoryOverheadPercent float64
	ReservedENIs            int32
}

// DefaultSettings returns Karpenter's defaults.
func DefaultSettings() Settings { return Settings{VMMemoryOverheadPercent: 0.075} }

// NoLimit is the stock of an available zone: EC2 does not tell the real one.
const NoLimit = 1_000_000

// Offerings returns what an EC2NodeClass can launch, sorted by name: one offering for each instance type and capacity type, and one for each
// reservation. They share maps, so callers must copy what they change. The notes name fields and instance types that are not honoured in full.
func Offerings(class *unstructured.Unstructured, market *Market, s Settings) (offerings []provider.Offering, notes []string, err error) {
	subject := "EC2NodeClass " + class.GetName()
	c, err := newCatalogue(class, market, s)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", subject, err)
	}
	offerings = c.collect(onDemand, spot)
	for _, note := range c.notes() {
		notes = append(notes, subject+": "+note)
	}
	return offerings, notes, nil
}

// DefaultOfferings is like Offerings for a class that is not known. It assumes Linux, default settings, and all zones and reservations of
// the market. The reservations of an instance type are one offering, without their IDs. Types with unknown accelerators are included,
// so that a user can add these to an offerings file.
func DefaultOfferings(market *Market) (offerings []provider.Offering, notes []string) {
	class := &unstructured.Unstructured{Object: map[string]any{}}
	c, err := newCatalogue(Assume(class, market.Zones()), market, DefaultSettings())
	if err != nil {
		return nil, []string{"no instance type is available in any zone"}
	}
	c.withUnknownAccelerators = true
	return c.collect(onDemand, spot, reserved), c.notes()
}

// catalogue collects the offerings of a class.
type catalogue struct {
	class  *nodeClass
	market *Market
	sizer  *sizer
	zones  []capacity.Domain
	// withUnknownAccelerators: such types are offered as if they had none.
	withUnknownAccelerators bool

	offerings []provider.Offering
	// estimated and omitted are instance types that the table lacks.
	estimated, omitted []string
}

func newCatalogue(object *unstructured.Unstructured, market *Market, s Settings) (*catalogue, error) {
	class, err := parseClass(object)
	if err != nil {
		return nil, err
	}
	c := &catalogue{class: class, market: market, zones: class.zones()}
	switch {
	case market == nil:
		return nil, ErrNoPrices
	case len(c.zones) == 0:
		return nil, errors.New("status.subnets: Karpenter has found none")
	case len(class.Status.AMIs) == 0:
		return nil, errors.New("status.amis: Karpenter has found none")
	}
	c.sizer, err = newSizer(class, s)
	return c, err
}

func (c *catalogue) collect(capacityTypes ...string) []provider.Offering {
	for _, name := range slices.Sorted(maps.Keys(c.market.sizes)) {
		c.addType(name, capacityTypes)
	}
	slices.SortStableFunc(c.offerings, func(a, b provider.Offering) int { return cmp.Compare(a.Name, b.Name) })
	unique := slices.CompactFunc(c.offerings, func(a, b provider.Offering) bool { return a.Name == b.Name })
	return slices.Clone(unique) // the list is kept, so drop the spare capacity that append has left
}

func (c *catalogue) addType(name string, capacityTypes []string) {
	t, inTable := lookUp(name, c.market.sizes[name])
	if !inTable && ((t.accelerated() && !c.withUnknownAccelerators) || t.cpus == 0 || t.memoryMi == 0) {
		c.omitted = append(c.omitted, name)
		return
	}
	node, usable := c.node(&t)
	if !usable {
		return
	}
	if !inTable {
		c.estimated = append(c.estimated, name)
	}
	for _, capacityType := range capacityTypes {
		c.addSold(node, &t, capacityType)
	}
	for _, r := range c.class.Status.CapacityReservations {
		if r.InstanceType == name {
			c.addReserved(node, &t, r)
		}
	}
}

// node returns what the offerings of a type have in common. It is not usable if the class cannot launch it, or if it has no room for any pod.
func (c *catalogue) node(t *instanceType) (o provider.Offering, usable bool) {
	o = provider.Offering{InstanceType: t.name, StockUnknown: true, Availability: "High"}
	o.Labels = c.class.labels(t, regionOfZone.FindString(c.zones[0].Name))
	o.Choices = []capacity.Requirement{{Key: labelTenancy, Operator: capacity.OperatorIn, Values: []string{"dedicated", "default"}}}
	o.Capacity, o.Allocatable = c.sizer.resources(t)
	o.ProvisioningTime = c.provisioningTime(t)
	o.OnRequest, o.AlsoUnrequested = OnRequest(o.Allocatable)
	if c.class.Spec.NetworkInterfaces != nil {
		o.OnRequest = slices.DeleteFunc(o.OnRequest, func(name corev1.ResourceName) bool { return name == resourceEFA })
	}
	hasRoom := min(o.Allocatable[corev1.ResourceCPU], o.Allocatable[corev1.ResourceMemory], o.Allocatable[corev1.ResourcePods]) > 0
	return o, hasRoom && c.class.supports(t, o.Labels)
}

// OnRequest returns the resources for which a new node is awaited only if a pod requests them. Karpenter attaches EFA only then, and Nodes
// report pod ENIs only in clusters with security groups for pods. There they need no request.
func OnRequest(allocatable capacity.Resources) (names, alsoUnrequested []corev1.ResourceName) {
	if allocatable[resourceEFA] > 0 {
		names = append(names, resourceEFA)
	}
	if allocatable[resourcePodENI] > 0 {
		return append(names, resourcePodENI), []corev1.ResourceName{resourcePodENI}
	}
	return names, nil
}

// provisioningTime is an estimate. It has not been measured on AWS.
func (c *catalogue) provisioningTime(t *instanceType) time.Duration {
	switch {
	case t.metal():
		return 10 * time.Minute
	case c.class.windows():
		return 6 * time.Minute
	case t.accelerated():
		return 3 * time.Minute
	}
	return time.Minute
}

// addSold adds the offering of a capacity type, if it has a price in any zone.
func (c *catalogue) addSold(o provider.Offering, t *instanceType, capacityType string) {
	o.Domains = slices.Grow(o.Domains, len(c.zones))
	for _, zone := range c.zones {
		p := pool{instanceType: t.name, capacityType: capacityType, zone: zone.Name}
		zone.Cost = c.market.prices[p]
		if zone.Cost > 0 && c.market.available[p] {
			zone.Available = NoLimit
		}
		o.Domains = append(o.Domains, zone)
		o.Cost = max(o.Cost, zone.Cost)
	}
	if o.Cost == 0 {
		return
	}
	o.Name = Name(t.name, capacityType)
	o.Spot = capacityType == spot
	o.Prepaid = capacityType == reserved
	o.Labels = maps.Clone(o.Labels)
	o.Labels[labelCapacityType] = capacityType
	if o.Spot || (t.accelerated() && !o.Prepaid) {
		o.Availability = "Medium"
	}
	c.offerings = append(c.offerings, o)
}

func (c *catalogue) addReserved(o provider.Offering, t *instanceType, r reservation) {
	at := slices.IndexFunc(c.zones, func(d capacity.Domain) bool { return d.Name == r.AvailabilityZone })
	available, reported := c.market.available[pool{instanceType: t.name, capacityType: reserved, zone: r.AvailabilityZone}]
	if at < 0 || !reported {
		return
	}
	zone := c.zones[at]
	// Some types are sold only in capacity blocks, and have no price.
	zone.Cost = cmp.Or(c.market.prices[pool{instanceType: t.name, capacityType: onDemand, zone: zone.Name}], t.listPrice, 1) / pricing.Discount
	if available && r.State != "expiring" {
		zone.Available = NoLimit
	}
	o.Name = Name(t.name, r.ID)
	o.Prepaid = true
	o.Cost = zone.Cost
	o.Domains = []capacity.Domain{zone}
	o.Labels = maps.Clone(o.Labels)
	o.EndsAt = r.endsAt()
	o.Labels[labelCapacityType] = reserved
	o.Labels[prefix+"capacity-reservation-id"] = r.ID
	o.Labels[prefix+"capacity-reservation-type"] = cmp.Or(r.ReservationType, "default")
	o.Labels[prefix+"capacity-reservation-interruptible"] = strconv.FormatBool(r.Interruptible)
	c.offerings = append(c.offerings, o)
}

func (c *catalogue) notes() []string {
	notes := c.class.notes()
	for i, r := range c.class.Status.CapacityReservations {
		name := Name(r.InstanceType, r.ID)
		if !slices.ContainsFunc(c.offerings, func(o provider.Offering) bool { return o.Name == name }) {
			notes = append(notes, fmt.Sprintf("status.capacityReservations[%d]: %q is not used: it needs an image for %s, a subnet in %s, and "+
				"reserved capacity in Karpenter's metrics", i, r.ID, r.InstanceType, r.AvailabilityZone))
		}
	}
	if len(c.estimated) > 0 {
		notes = append(notes, "instance types that this release does not know have no devices, fewer labels and an estimated number of pods: "+some(c.estimated))
	}
	if len(c.omitted) > 0 {
		notes = append(notes, omittedNote+some(c.omitted))
	}
	return notes
}

// some lists few enough names for an Event.
func some(names []string) string {
	const shown = 5
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}

var notInNames = regexp.MustCompile(`[^a-z0-9-]+`)

// Name returns a DNS label for an instance type with a capacity type or the ID of a reservation. One that would be too long ends with a hash.
func Name(instanceType, soldAs string) string {
	name := strings.Trim(notInNames.ReplaceAllString(strings.ToLower(instanceType+"-"+soldAs), "-"), "-")
	if len(name) > validation.DNS1123LabelMaxLength {
		return fmt.Sprintf("%.52s-%.5x", name, sha256.Sum256([]byte(name)))
	}
	return name
}
