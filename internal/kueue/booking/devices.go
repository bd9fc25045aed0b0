package booking

import (
	"bytes"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/dra"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// DeviceClasses returns the cluster's DeviceClasses.
func (c *Cluster) DeviceClasses() []*resourcev1.DeviceClass { return c.deviceClasses }

// Classes returns the DeviceClasses for the allocator; nil if there are none.
func (c *Cluster) Classes() *allocation.Classes { return c.classes }

// UpcomingNode returns an empty node that is on its way, with the devices of its offering.
func (c *Cluster) UpcomingNode(u *fleetv1alpha1.UpcomingNode) fit.Node {
	resources := capacity.ResourcesOf(corev1.ResourceList(u.Spec.Resources))
	n := c.New(u.Name, u.Spec.Labels, u.Spec.Taints, resources)
	if c.classes != nil {
		n.Devices = dra.Offered(c.classes, templateOf(c.Devices.Offerings(), u.Spec.Labels, resources))
	}
	return n
}

// templateOf returns the offering of a node. If its labels do not show which devices it has, it returns a template without devices.
func templateOf(offerings []podneeds.Template, labels map[string]string, resources capacity.Resources) *podneeds.Template {
	unknown := &podneeds.Template{Allocatable: resources}
	found := unknown
	for i := range offerings {
		switch t := &offerings[i]; {
		case t.Summary || !t.Yields(labels):
		case found == unknown:
			found = t
		case !bytes.Equal(t.Devices, found.Devices):
			return unknown
		}
	}
	return found
}

// ClaimFailure returns a clause for a message if the allocator fails for the claims of a set, on an offering or a Ready node with the labels
// that the set requires. Otherwise it returns an empty string.
func (c *Cluster) ClaimFailure(sets []nodefit.PodSet) string {
	if c.classes == nil {
		return ""
	}
	for i := range sets {
		if sets[i].Profile.Devices == nil {
			continue
		}
		kind := nodefit.KindOf(sets[i : i+1])
		if _, known := c.failures[kind]; !known {
			c.failures[kind] = c.failureOf(sets[i].Profile)
		}
		if c.failures[kind] != "" {
			return c.failures[kind]
		}
	}
	return ""
}

func (c *Cluster) failureOf(p podneeds.Profile) string {
	var failures []string
	for _, t := range c.Devices.Offerings() {
		if t.Admits(p) {
			failures = append(failures, dra.Failure(&fit.Node{Devices: dra.Offered(c.classes, &t)}, &p))
		}
	}
	for _, n := range c.Nodes() {
		if IsReady(n) && p.MatchesLabels(n.Labels) {
			failures = append(failures, dra.Failure(&fit.Node{Devices: c.Cluster.Devices(n, nil)}, &p))
		}
	}
	// The order of a cache changes, and each new message would cause another pass.
	return slices.Max(append(failures, ""))
}
