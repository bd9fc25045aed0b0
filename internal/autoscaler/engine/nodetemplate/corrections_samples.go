package nodetemplate

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

const (
	// RequiredNodes is how many nodes have to agree on a correction. A single one may have a broken device, or a label that somebody has added.
	RequiredNodes = 2
	// maxSamples bounds the machines of a pool that are compared.
	maxSamples = 8
	// LabelTime is how long after a Node has become Ready an agent may still add its labels.
	LabelTime = 5 * time.Minute
)

// samples are machines that show what new nodes of their offering are like. The newest is first.
type samples []*machine.Machine

// samplesOf returns the newest machines of each domain that were launched from the offering as it is now.
func samplesOf(o *provider.Offering, template string, machines []*machine.Machine) (out samples) {
	inDomain := map[string]int{}
	for _, m := range slices.SortedStableFunc(slices.Values(machines), func(a, b *machine.Machine) int { return b.RequestedAt.Compare(a.RequestedAt) }) {
		if inDomain[m.Domain] < maxSamples && m.Outdated == "" && m.Template == template && requestedAs(o, m) {
			out = append(out, m)
			inDomain[m.Domain]++
		}
	}
	return out
}

func requestedAs(o *provider.Offering, m *machine.Machine) bool {
	for name, amount := range o.Allocatable {
		if m.Allocatable[name] != amount && !notRequested(o, m, name) {
			return false
		}
	}
	for key, value := range o.Labels {
		if m.Labels[key] != value && !setAtLaunch(o, key) {
			return false
		}
	}
	return true
}

// notRequested reports whether nodes have a resource only on request, and the machine was launched without.
func notRequested(o *provider.Offering, m *machine.Machine, name corev1.ResourceName) bool {
	return m.Allocatable[name] == 0 && slices.Contains(o.OnRequest, name)
}

// setAtLaunch reports whether a launch decides the value of a label, by its choices or by its domain.
func setAtLaunch(o *provider.Offering, key string) bool {
	return slices.ContainsFunc(o.Choices, func(r capacity.Requirement) bool { return r.Key == key }) ||
		slices.ContainsFunc(o.Domains, func(d capacity.Domain) bool { return d.Labels[key] != "" })
}

// resources returns the amounts that differ from the offering. The newest nodes all have to have more, or all less, and then the nearest of
// their amounts counts. So one node can end a correction downwards, but it never lowers an amount.
func (s samples) resources(o *provider.Offering, last capacity.Resources) (out capacity.Resources) {
	names := sets.KeySet(last)
	reported := make([]capacity.Resources, len(s))
	for i, m := range s {
		reported[i] = m.KnownAllocatable()
		names.Insert(slices.Collect(maps.Keys(reported[i]))...)
	}
	for _, name := range sets.List(names) {
		promised, stated := o.Allocatable[name]
		if !stated && (name == storage || name == corev1.ResourcePods) {
			promised = math.MaxInt64 // every node has some
		}
		var newest []int64
		for i, m := range s {
			// What only the request has was assumed, or is no longer offered.
			repeatsRequest := !stated && m.Allocatable[name] > 0 && reported[i][name] == m.Allocatable[name]
			if len(newest) < RequiredNodes && !notRequested(o, m, name) && !repeatsRequest {
				newest = append(newest, reported[i][name])
			}
		}
		amount, corrected := last[name]
		if !corrected {
			amount = promised
		}
		if len(newest) == RequiredNodes {
			amount = min(max(amount, promised, slices.Min(newest)), slices.Max(newest))
		}
		if amount != promised && (stated || amount > 0) && len(out) < rollups.MaxNodeResources {
			maputil.Put(&out, name, amount)
		}
	}
	return out
}

// labels returns the labels that the nodes have beyond their requests. A label is added if nodes in so many domains have it, and all nodes
// agree, or all but one of four or more. A label of the last correction stays until RequiredNodes contradict it.
func (s samples) labels(now time.Time, o *provider.Offering, last map[string]string, domains int) (out map[string]string) {
	for key, value := range last {
		if _, against := s.vote(now, key, value); against < RequiredNodes {
			maputil.Put(&out, key, value)
		}
	}
	for _, m := range s[:min(len(s), RequiredNodes)] { // one of them has each label that at most one node lacks
		for _, key := range slices.Sorted(maps.Keys(m.NodeLabels)) {
			with, _ := s.vote(now, key, m.NodeLabels[key])
			agreed := (len(with) >= RequiredNodes && len(with) == len(s)) || (len(with) > RequiredNodes && len(with) == len(s)-1)
			if agreed && sets.New(with...).Len() >= domains && !setAtLaunch(o, key) && len(out) < rollups.MaxNodeLabels {
				maputil.Put(&out, key, m.NodeLabels[key])
			}
		}
	}
	return out
}

// vote returns the domain of each node with the label, and the number of nodes that have another value, or will not get the label any more.
func (s samples) vote(now time.Time, key, value string) (with []string, against int) {
	for _, m := range s {
		if own, has := m.KnownLabels()[key]; has && own == value {
			with = append(with, m.Domain)
		} else if has || m.State == machine.Reclaiming || now.Sub(m.Since) >= LabelTime {
			against++
		}
	}
	return with, against
}

// unforeseenLabels returns the labels of a Node that do not follow from its request. Plans know a node by its machine's ID, so the host name and
// Drover's own labels are left out.
func unforeseenLabels(m *machine.Machine, reported map[string]string) (out map[string]string) {
	requested := wellknown.AddAliases(m.Labels)
	for key, value := range reported {
		if !inventory.HasLabel(requested, key, value) && key != corev1.LabelHostname && !strings.HasPrefix(key, fleetv1alpha1.GroupVersion.Group+"/") {
			maputil.Put(&out, key, value)
		}
	}
	return out
}
