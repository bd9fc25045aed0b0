package inventory

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// TakesPod reports whether a pod fits on a new node of an offering, beside the DaemonSets, in one of the domains that have stock.
func TakesPod(o *provider.Offering, domains []capacity.Domain, p *podneeds.Profile, daemons []podneeds.Daemon) bool {
	if !MayTake(o, p) {
		return false
	}
	return slices.ContainsFunc(domains, func(d capacity.Domain) bool {
		fits := func(wanted []capacity.Requirement) bool {
			labels, found := labelsFor(o, d, wanted)
			if !found || slices.ContainsFunc(p.Spread, func(s podneeds.Spread) bool {
				return s.WhenUnsatisfiable == corev1.DoNotSchedule && s.TopologyKey != corev1.LabelHostname && labels[s.TopologyKey] == ""
			}) {
				return false
			}
			node := fit.Cluster{}.New(o.Name, labels, o.Taints, o.Allocatable)
			for i := range daemons {
				if daemons[i].RunsOn(labels, o.Taints) && !StartDaemon(&node, &daemons[i]) {
					return false
				}
			}
			room, _ := node.Fits(&fit.Pod{Profile: *p})
			return room > 0
		}
		return d.Available > 0 && (fits(p.Requirements) || slices.ContainsFunc(p.Alternatives, fits))
	})
}

// MayTake reports whether the size and the taints of an offering allow a pod.
func MayTake(o *provider.Offering, p *podneeds.Profile) bool {
	for name, amount := range p.Resources {
		if name != corev1.ResourcePods && amount > o.Allocatable[name] {
			return false
		}
	}
	return podneeds.Tolerates(p.Tolerations, o.Taints)
}

// MayMeet reports whether the labels of a pool meet the requirements, except those that a launch chooses. It copies no label.
func MayMeet(o *provider.Offering, d capacity.Domain, wanted []capacity.Requirement) bool {
	for _, r := range wanted {
		source := o.Labels
		if _, ofDomain := d.Labels[r.Key]; ofDomain {
			source = d.Labels
		}
		if !r.Matches(source) && !slices.ContainsFunc(o.Choices, func(c capacity.Requirement) bool { return c.Key == r.Key }) {
			return false
		}
	}
	return true
}

// labelsFor returns the labels of a new node that meets the requirements, if there can be one.
func labelsFor(o *provider.Offering, d capacity.Domain, wanted []capacity.Requirement) (labels map[string]string, found bool) {
	if !MayMeet(o, d, wanted) {
		return nil, false
	}
	labels = LabelsIn(&o.Offering, d.Name)
	chosen, found := nodelabels.For(labels, o.Choices, wanted)
	maps.Copy(labels, chosen)
	return labels, found
}

// StartDaemon adds the pod that a new node gets of a DaemonSet, and reports whether it has room.
func StartDaemon(node *fit.Node, d *podneeds.Daemon) bool {
	pod := &fit.Pod{Profile: podneeds.Profile{Resources: d.Resources, AntiAffinity: d.AntiAffinity,
		Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}}}
	if d.Pending != nil {
		pod.Resources = d.Pending.Resources
		pod.AntiAffinity = d.Pending.AntiAffinity
	}
	room, _ := node.Fits(pod)
	if room > 0 {
		node.Take(pod, 1)
	}
	return room > 0
}
