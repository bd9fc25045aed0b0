// Package catalogue describes the offerings for a cluster's feed in a bounded number of rows, with summaries of similar ones. A description
// never excludes a pod that one of its offerings could run. Start reading at Catalogue.Rows.
package catalogue

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/bits"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/nodetemplate"
	"github.com/drover-sh/drover/internal/base/maputil"
)

const (
	// maxRows bounds the offerings in a feed, each of which becomes an object in the cluster. Of these, maxSummaries may be summaries.
	maxRows, maxSummaries = 256, 96
	// maxExamples is how many summaries have one offering that is always listed, so that the scheduler's filters have real nodes to judge.
	maxExamples = 16
)

// Catalogue is how a cluster's feed shows the offerings. It refers to offerings by their index in the stock.
type Catalogue struct {
	// versions are those of the stock and of the corrections for which it was made.
	versions  [2]int
	summaries []Summary
	// listed always have a row of their own. The other offerings get one while they have machines.
	listed []int
	// outlines caches Outline.
	outlines map[int]Outline
}

// CommonOutlines caches the outlines that all clusters share, for one version of the stock.
type CommonOutlines struct {
	version  int
	outlines map[int]Outline
}

// Summary stands for similar offerings. Its name and its members depend neither on prices nor on the stock.
type Summary struct {
	Name    string
	Members []int
	Nodes   Outline
}

// Rows returns the offerings that have a row of their own, and the summaries.
func (c *Catalogue) Rows(s *nodetemplate.Corrections, machines []*machine.Machine) (single []int, summaries []Summary) {
	if versions := [2]int{s.Stock.Version, s.Version}; c.versions != versions {
		*c = Catalogue{versions: versions}
	}
	for i := range s.Stock.Offerings {
		if inventory.MayUse(&s.Stock.Offerings[i], s.ID) {
			single = append(single, i)
		}
	}
	if len(single) <= maxRows {
		return single, nil
	}
	if c.summaries == nil {
		c.summarize(s, single)
	}
	shown := sets.New(c.listed...)
	// The oldest machines come first, so that a launch takes no row away.
	for _, m := range slices.SortedStableFunc(slices.Values(machines), func(a, b *machine.Machine) int { return a.RequestedAt.Compare(b.RequestedAt) }) {
		if s.Offering(m.Offering) != nil && shown.Len()+len(c.summaries) < maxRows {
			shown.Insert(s.Stock.Index.Positions[m.Offering])
		}
	}
	return sets.List(shown), c.summaries
}

// Outline describes an offering that Rows has returned. Without a correction, all clusters share the result.
func (c *Catalogue) Outline(s *nodetemplate.Corrections, common *CommonOutlines, index int) Outline {
	if common.version != s.Stock.Version {
		*common = CommonOutlines{version: s.Stock.Version}
	}
	o := &s.Stock.Offerings[index]
	cache := &common.outlines
	if s.Differs(o.Name) {
		cache = &c.outlines
	}
	if _, known := (*cache)[index]; !known {
		maputil.Put(cache, index, outlineOf(s.Possible(*o)...))
	}
	return (*cache)[index]
}

func (c *Catalogue) summarize(s *nodetemplate.Corrections, usable []int) {
	all := s.Stock.Offerings
	// A summary has no exact count, so a few offerings with a known stock stay apart.
	unknown := func(i int) bool { return all[i].StockUnknown }
	if known := slices.DeleteFunc(slices.Clone(usable), unknown); len(known) <= maxSummaries {
		c.listed = known
		usable = slices.DeleteFunc(usable, func(i int) bool { return !unknown(i) })
	}
	for key, members := range groupOfferings(all, usable) {
		corrected := make([]provider.Offering, 0, len(members))
		for _, i := range members {
			corrected = append(corrected, s.Possible(all[i])...)
		}
		// No offering has a dot in its name.
		c.summaries = append(c.summaries, Summary{
			Name:    fmt.Sprintf("summary.%.5x", sha256.Sum256([]byte(key))),
			Members: members,
			Nodes:   outlineOf(corrected...),
		})
	}
	slices.SortFunc(c.summaries, func(a, b Summary) int { return cmp.Or(len(b.Members)-len(a.Members), cmp.Compare(a.Name, b.Name)) })
	for _, each := range c.summaries[:min(len(c.summaries), maxExamples)] {
		c.listed = append(c.listed, slices.MaxFunc(each.Members, func(a, b int) int {
			return cmp.Or(cmp.Compare(all[a].Allocatable[corev1.ResourceCPU], all[b].Allocatable[corev1.ResourceCPU]), cmp.Compare(all[a].Name, all[b].Name))
		}))
	}
}

// groupOfferings splits the offerings by each trait that leaves at most maxSummaries groups.
func groupOfferings(all []provider.Offering, members []int) map[string][]int {
	groups := map[string][]int{"": members}
	for _, trait := range traits {
		finer := map[string][]int{}
		for key, group := range groups {
			for _, i := range group {
				own := fmt.Sprint(key, "\n", trait(&all[i]))
				finer[own] = append(finer[own], i)
			}
		}
		if len(finer) <= maxSummaries {
			groups = finer
		}
	}
	return groups
}

// traits are what pods and flavors usually tell offerings apart by, the most important one first.
var traits = []func(*provider.Offering) any{
	func(o *provider.Offering) any { return o.Taints },
	func(o *provider.Offering) any { return cmp.Or(o.NodeGroup, &provider.NodeGroup{}).Name },
	func(o *provider.Offering) any {
		return slices.DeleteFunc(slices.Sorted(maps.Keys(o.Allocatable)), func(name corev1.ResourceName) bool {
			return !inventory.IsDevice(name) || slices.Contains(o.OnRequest, name)
		})
	},
	inventory.DeviceModels,
	func(o *provider.Offering) any { return inventory.DescribedDevices(o).GetId() },
	func(o *provider.Offering) any { return [...]bool{o.Spot, o.Prepaid, o.Atomic} },
	func(o *provider.Offering) any { // memory per core, as a power of two
		return bits.Len64(uint64(o.Allocatable[corev1.ResourceMemory] / max(o.Allocatable[corev1.ResourceCPU], 1)))
	},
	func(o *provider.Offering) any {
		return o.Labels[corev1.LabelOSStable] + " " + o.Labels[corev1.LabelArchStable]
	},
}
