package nodetemplate

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

const (
	storage = corev1.ResourceEphemeralStorage
	// usualStorage is about what a root volume of 20 GiB leaves to pods.
	usualStorage = 16 << 30
	// storageTrials is how many offerings may turn out too small for a pod before no further ones are tried.
	storageTrials = 2
)

// assumeStorage adds ephemeral storage to the sizes of the offerings that state none, if a pod requests some. Every node has a disk, and only
// a launch shows its size. sizes has the corrected offerings.
func assumeStorage(sizes map[string]capacity.Resources, offerings []provider.Offering, r *rollups.RollUp) {
	var daemons, reported int64
	for _, d := range r.Daemons {
		daemons += d.Resources[storage]
	}
	if daemons == 0 && !slices.ContainsFunc(r.Needs, func(n podneeds.Need) bool { return n.Profile.Resources[storage] > 0 }) {
		return
	}
	lacksStorage := func(o provider.Offering) bool {
		_, stated := o.Allocatable[storage]
		return !stated
	}
	if !slices.ContainsFunc(offerings, lacksStorage) {
		return
	}
	var known, unknown []capacity.Offering
	for _, o := range offerings {
		if size := sizes[o.Name]; size != nil {
			if o.Allocatable[storage] == 0 {
				reported = max(reported, size[storage])
			}
			o.Allocatable = size
		}
		if _, stated := o.Allocatable[storage]; stated {
			known = append(known, o.Offering)
		} else {
			unknown = append(unknown, o.Offering)
		}
	}
	if len(unknown) == 0 {
		return
	}
	assumed := min(cmp.Or(reported, usualStorage), usualStorage)
	for i := range r.Needs {
		p := &r.Needs[i].Profile
		if wanted := p.Resources[storage] + daemons; wanted > assumed && needsStorageTrial(p, wanted, known) {
			assumed = wanted
		}
	}
	for _, o := range unknown {
		sizes[o.Name] = o.Allocatable.Add(capacity.Resources{storage: assumed})
	}
}

// needsStorageTrial reports whether none of the offerings that suit a pod has the storage, and they are too few to judge the others.
func needsStorageTrial(p *podneeds.Profile, wanted int64, known []capacity.Offering) bool {
	small := 0
	for _, o := range known {
		if !podneeds.Tolerates(p.Tolerations, o.Taints) || !p.Resources.Fits(o.Allocatable.Add(capacity.Resources{storage: wanted})) ||
			!slices.ContainsFunc(o.Domains, func(d capacity.Domain) bool {
				return p.MatchesLabels(wellknown.AddAliases(labels.Merge(o.Labels, d.Labels)))
			}) {
			continue
		}
		small++
		if o.Allocatable[storage] >= wanted || small == storageTrials {
			return false
		}
	}
	return true
}
