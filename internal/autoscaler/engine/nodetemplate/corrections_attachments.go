package nodetemplate

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan"
)

// attachments is the resource that stands for the volumes of a node, only in the input of a plan.
const attachments corev1.ResourceName = "attachable-volumes"

// LimitVolumes adds the attach limits of the cluster's nodes to the input of a plan, if its volumes could exceed one.
func (s *Corrections) LimitVolumes(in *plan.Cluster, r *rollups.RollUp) {
	s.rememberLimits(r.Message.GetNodes().GetReady())
	if len(s.attachLimits) == 0 {
		return
	}
	ofPod := map[string]int64{}
	total := int64(0)
	for i := range in.Needs {
		if n := &in.Needs[i]; n.Volumes > 0 {
			ofPod[n.ID] = int64(n.Volumes)
			total += int64(n.Volumes) * int64(n.Count)
		}
	}
	known := slices.Sorted(maps.Values(s.attachLimits))
	if total <= int64(known[0]) {
		return
	}
	assumed := assumedLimit(known)
	limitOf := func(labels map[string]string) int64 {
		return int64(cmp.Or(s.attachLimits[labels[corev1.LabelInstanceTypeStable]], assumed))
	}
	// Some volumes of a pod may be of other drivers, so the scheduler decides about one that seems to fit nowhere.
	most := int64(0)
	for i := range s.Stock.Offerings {
		most = max(most, limitOf(s.Stock.Offerings[i].Labels))
	}
	for id, n := range ofPod {
		ofPod[id] = min(n, most)
	}
	in.Needs = slices.Clone(in.Needs)
	for i := range in.Needs {
		if n := &in.Needs[i]; n.Volumes > 0 {
			n.Profile.Resources = withAttachments(n.Profile.Resources, ofPod[n.ID])
		}
	}
	sizes := make(map[string]capacity.Resources, len(s.Stock.Offerings))
	for i := range s.Stock.Offerings {
		o := &s.Stock.Offerings[i]
		size, corrected := in.Allocatable[o.Name]
		if !corrected {
			size = o.Allocatable
		}
		sizes[o.Name] = withAttachments(size, limitOf(o.Labels))
	}
	in.Allocatable = sizes
	for i := range in.Machines {
		if m := &in.Machines[i]; len(m.Allocatable) > 0 { // otherwise it has those of its offering
			m.Allocatable = withAttachments(m.Allocatable, max(limitOf(m.Labels), attached(in, m, ofPod)))
		}
	}
}

// rememberLimits keeps the limits of types that have lost their last node. A saving would otherwise try such a type again.
func (s *Corrections) rememberLimits(nodes *fleetpb.ReadyNodes) {
	if len(s.attachLimits) > maxCorrections || nodes.GetAttachDriver() != s.attachDriver {
		s.attachDriver = nodes.GetAttachDriver()
		s.attachLimits = nil
	}
	for name, limit := range nodes.GetAttachLimits() {
		maputil.Put(&s.attachLimits, name, limit)
	}
}

// assumedLimit returns the limit of a type that has had no node, for the sorted limits of the others. On some clouds, a low one is
// only that of a small type.
func assumedLimit(known []int32) int32 {
	const usual = 24
	last := len(known) - 1
	if last > 0 && known[last-1] == known[last] {
		return known[last]
	}
	return max(known[last], usual)
}

// attached counts the volumes of the pods that run on a machine. They fit, whatever the limit says.
func attached(in *plan.Cluster, m *plan.Machine, ofPod map[string]int64) (n int64) {
	pods, surveyed := in.PodsByNode[m.ID]
	if !surveyed && m.State != plan.MachineInFlight {
		pods = m.Assignment.Pods
	}
	for id, count := range pods {
		n += ofPod[id] * int64(count)
	}
	return n
}

func withAttachments(r capacity.Resources, n int64) capacity.Resources {
	out := capacity.Resources{attachments: n}
	maps.Copy(out, r)
	return out
}
