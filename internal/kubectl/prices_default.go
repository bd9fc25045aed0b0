package kubectl

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// defaultPrices returns the prices of a plan without --prices. New nodes are from the list of the nodes' cloud. The present nodes get their
// prices from all lists, and from the table of EC2's instance types.
func defaultPrices(nodes []*corev1.Node) (_ *prices, notes []string, _ error) {
	lists := map[string]*prices{}
	for _, cloud := range clouds {
		list, err := readPrices(cloud, inputs.Reader{})
		if err != nil {
			return nil, nil, err
		}
		lists[cloud] = list
	}
	lists["aws"].addEC2Types(nodes)
	cloud := cloudOf(nodes)
	if cloud == "" {
		cloud = cloudByTypes(lists, nodes)
		notes = append(notes, "No node's providerID names a cloud that has a price list here. The plan takes instance types of "+
			strings.ToUpper(cloud)+"; --prices takes others.")
	}
	chosen := lists[cloud]
	chosen.elsewhere = map[string]float64{}
	for _, node := range nodes {
		for _, list := range lists {
			if t := list.find(node); t != nil && chosen.find(node) == nil {
				chosen.elsewhere[node.Name] = t.Cost
			}
		}
	}
	return chosen, notes, nil
}

// cloudByTypes returns the cloud whose list has the prices of the most nodes, or else aws.
func cloudByTypes(lists map[string]*prices, nodes []*corev1.Node) string {
	priced := map[string]int{}
	for cloud, list := range lists {
		for _, node := range nodes {
			if list.find(node) != nil {
				priced[cloud]++
			}
		}
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(lists)), func(a, b string) int { return priced[a] - priced[b] })
}

// addEC2Types adds the instance types of the nodes that the list lacks, only for their prices.
func (p *prices) addEC2Types(nodes []*corev1.Node) {
	missing := map[string]bool{}
	for _, node := range nodes {
		if p.find(node) == nil {
			missing[instanceTypeOf(node.Labels)] = true
		}
	}
	if len(missing) == 0 {
		return
	}
	market, _ := ec2.ListPrices([]string{"us-east-1a"})
	offerings, _ := ec2.DefaultOfferings(market)
	for i := range offerings {
		o := &offerings[i]
		if missing[o.InstanceType] && o.Labels[nodepool.LabelCapacityType] == "on-demand" {
			p.types = append(p.types, p.likeListed(o.InstanceType, o.Offering))
		}
	}
}

// likeListed reduces an offering to the labels and resources that the entries of a list have. If one entry had a further resource, such as
// disk space, all others would seem to lack it.
func (p *prices) likeListed(name string, o capacity.Offering) instanceType {
	o.Allocatable = o.Allocatable.Clone()
	maps.DeleteFunc(o.Allocatable, func(resource corev1.ResourceName, _ int64) bool {
		return resource == corev1.ResourceEphemeralStorage || strings.HasPrefix(string(resource), "vpc.amazonaws.com/")
	})
	o.Labels = maps.Clone(o.Labels)
	maps.DeleteFunc(o.Labels, func(key, _ string) bool {
		return !slices.Contains([]string{corev1.LabelInstanceTypeStable, corev1.LabelArchStable, corev1.LabelOSStable, gpuName}, key)
	})
	family, _, _ := strings.Cut(name, ".")
	for i := range p.types {
		if listed := &p.types[i]; strings.HasPrefix(listed.name, family+".") && listed.Labels[gpuModel] != "" {
			delete(o.Labels, gpuName) // the list has other names for the models
			o.Labels[gpuModel] = listed.Labels[gpuModel]
		}
	}
	o.Domains = p.types[0].Domains
	return instanceType{Offering: o, name: name, priced: true}
}
