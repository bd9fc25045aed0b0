package kubectl

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/pricelist"
)

var clouds = pricelist.Clouds

// prices are the instance types of a price list, or of NodePools.
type prices struct {
	// title is the first line of the file, with cloud, region and date.
	title string
	types []instanceType
	// offerings are the entries of the file, also in a plan with NodePools.
	offerings []provider.Offering
	// onDemandOnly: the types for spot have the price of on-demand.
	onDemandOnly bool
	// spotAsOnDemand: the plan takes that price for the real one of a spot node.
	spotAsOnDemand bool

	// nodePools has the rules of the NodePools that have offerings, by name. It is nil in a plan without NodePools.
	nodePools map[string]*provider.NodeGroup
	// parsed has the same NodePools, for their requirements.
	parsed map[string]*nodepool.Pool
	// karpenter has the objects from which nodePools were read.
	karpenter *karpenterObjects
	// replacesAll: nodes outside of the NodePools are replaced, too.
	replacesAll bool
	// editedClasses: node classes are from files, so new nodes may differ from the running ones.
	editedClasses bool
	// elsewhere has the prices of the nodes that are in another cloud than the list, by node.
	elsewhere map[string]float64
	// warnings are about the parts of the user's file that are ignored.
	warnings []string
}

type instanceType struct {
	capacity.Offering
	name string // value of the label node.kubernetes.io/instance-type
	// priced: the type is in the list only for its price, not for new nodes.
	priced bool
}

func isCloud(name string) bool { return pricelist.IsCloud(name) }

func readPrices(name string, reader inputs.Reader) (*prices, error) {
	data, err := priceList(name)
	if err != nil {
		return nil, err
	}
	return parsePrices(name, data, reader)
}

func priceList(name string) ([]byte, error) { return pricelist.Text(name) }

func parsePrices(name string, data []byte, reader inputs.Reader) (*prices, error) {
	list, err := pricelist.Parse(name, data, reader)
	if err != nil {
		return nil, err
	}
	p := &prices{title: list.Title, warnings: list.Warnings}
	for i := range list.Offerings {
		o, err := provider.OfferingFrom(&list.Offerings[i])
		if err != nil {
			return nil, fmt.Errorf("price list %s: offerings[%d]: %w", name, i, err)
		}
		p.offerings = append(p.offerings, o)
	}
	p.add(p.offerings)
	return p, nil
}

// leastMemory is less than any node has. A smaller number lacks its unit.
const leastMemory = 16 << 20

// doubts names the entries of a file that are valid, but probably wrong.
func (p *prices) doubts() (notes []string) {
	notes = slices.Clone(p.warnings)
	first := map[string]int{}
	for i := range p.offerings {
		o := &p.offerings[i]
		if memory := o.Allocatable[corev1.ResourceMemory]; memory > 0 && memory < leastMemory {
			notes = append(notes, fmt.Sprintf("In the price list, offerings[%d].allocatable.memory is %d bytes. Add a unit, such as Mi.", i, memory))
		}
		key := o.InstanceType + " " + labels.Set(o.Labels).String()
		if at, known := first[key]; !known {
			first[key] = i
		} else if earlier := &p.offerings[at]; earlier.Cost != o.Cost {
			notes = append(notes, fmt.Sprintf("In the price list, offerings[%d] and offerings[%d] are both for %s. Present nodes have the price of the first, %v.",
				at, i, o.InstanceType, earlier.Cost))
		}
	}
	return notes
}

func (p *prices) add(offerings []provider.Offering) {
	for _, o := range offerings {
		p.types = append(p.types, instanceType{Offering: o.Offering, name: o.InstanceType, priced: o.Availability == "None"})
	}
}

func cloudOf(nodes []*corev1.Node) string { return pricelist.CloudOf(nodes) }

// typesOf returns the list with only the instance types of the nodes, which can all be used for new nodes.
func (p *prices) typesOf(nodes []*corev1.Node) *prices {
	own := *p
	running := map[string]bool{}
	own.types = nil
	for _, node := range nodes {
		running[node.Labels[corev1.LabelInstanceTypeStable]] = true
	}
	for _, t := range p.types {
		if running[t.name] {
			t.priced = false
			own.types = append(own.types, t)
		}
	}
	return &own
}

// find returns the entry for a node, or nil. If there are several for its instance type, such as spot and on-demand, it prefers one with the node's
// labels, and then one with its capacity type. A reserved entry is only for a reserved node, as it is free.
func (p *prices) find(node *corev1.Node) *instanceType {
	name := node.Labels[corev1.LabelInstanceTypeStable]
	sold := capacityTypeOf(node)
	var byLabels, byCapacityType, first *instanceType
	for i := range p.types {
		t := &p.types[i]
		if t.name != name || (wellknown.IsReserved(t.Labels) && !wellknown.IsReserved(node.Labels)) {
			continue
		}
		sameLabels := labels.ValidatedSetSelector(t.Labels).Matches(labels.Set(node.Labels))
		sameCapacityType := t.Labels[nodepool.LabelCapacityType] == sold
		switch {
		case sameLabels && sameCapacityType:
			return t
		case sameLabels:
			byLabels = cmp.Or(byLabels, t)
		case sameCapacityType:
			byCapacityType = t
		default:
			first = cmp.Or(first, t)
		}
	}
	return cmp.Or(byLabels, byCapacityType, first)
}

// lacksSpotPrice reports whether a spot node has the on-demand price of a list. A node that seems cheaper may cost more.
func (p *prices) lacksSpotPrice(node *corev1.Node) bool {
	if p.spotAsOnDemand || !wellknown.IsSpot(node.Labels) {
		return false
	}
	t := p.find(node)
	return t != nil && (p.onDemandOnly || !t.Spot)
}

// lacksReservation reports whether a reserved node has the price of another capacity type. Its removal would not save that.
func (p *prices) lacksReservation(node *corev1.Node) bool {
	if !wellknown.IsReserved(node.Labels) {
		return false
	}
	t := p.find(node)
	return t != nil && !wellknown.IsReserved(t.Labels)
}

func capacityTypeOf(node *corev1.Node) string {
	if wellknown.IsSpot(node.Labels) {
		return "spot"
	}
	return cmp.Or(node.Labels[nodepool.LabelCapacityType], "on-demand")
}

// domainOf returns a domain of an offering with its price. If there is none of that name, it has only the offering's price.
func domainOf(o *capacity.Offering, name string) (domain capacity.Domain) {
	if at := slices.IndexFunc(o.Domains, func(d capacity.Domain) bool { return d.Name == name }); at >= 0 {
		domain = o.Domains[at]
	}
	domain.Cost = cmp.Or(domain.Cost, o.Cost)
	return domain
}
