package shares

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/limits"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// Fleet is what a cluster has, and what it can get.
type Fleet struct {
	*booking.Cluster
	// StaleAfter is the age at which an AvailableCapacity no longer counts.
	StaleAfter time.Duration
	// Priority is the highest of the pods of Kueue's workloads. These may preempt other pods with a lower one.
	Priority int32
	// Lags has the launches that the counts do not include.
	Lags map[string]*inflight.Lag
	// Classes are by flavor.
	Classes map[string]DeviceClasses
}

// Supply is an upper bound for what Kueue's workloads can use of a cell, so that a lowered quota excludes none that could run.
type Supply struct {
	// Total includes OnNodes, the launches and the stock. OnNodes leaves out launches: one that fails is no lost node.
	Total, OnNodes int64
	// Accounted is when all of its counts last had the machines that were given back; zero if that is unknown.
	Accounted time.Time
}

// Measure returns the supply of those cells for which it is known, and when the first offering on which that rests gets stale.
func Measure(f Fleet, cells []Cell, flavors map[string]*kueue.ResourceFlavor, now time.Time) (supply map[Cell]Supply, until time.Time) {
	supply = map[Cell]Supply{}
	nodes, launches := f.nodes()
	offerings := map[string][]offering{} // by flavor
	for _, cell := range cells {
		flavor := flavors[cell.Flavor]
		if flavor == nil {
			continue
		}
		if f.FixedNodes {
			if f.hasNodeWith(cell, flavor) {
				onNodes := f.freeOn(nodes, flavor, cell, nil)
				supply[cell] = Supply{Total: onNodes, OnNodes: onNodes, Accounted: now}
			}
			continue
		}
		if offerings[cell.Flavor] == nil {
			offerings[cell.Flavor] = f.offeringsOf(flavor)
		}
		own := offerings[cell.Flavor]
		if !f.knows(own, cell, now) {
			continue
		}
		s := Supply{OnNodes: f.freeOn(nodes, flavor, cell, own), Accounted: inflight.Accounted(own[0].object)}
		s.Total = s.OnNodes + f.freeOn(launches, flavor, cell, own)
		s.Total = min(s.Total+stockOf(own, cell), maxAmount)
		for _, o := range own {
			until = timeutil.Earliest(until, o.object.Status.ObservedTime.Add(f.StaleAfter))
			if at := inflight.Accounted(o.object); at.Before(s.Accounted) {
				s.Accounted = at
			}
		}
		supply[cell] = s
	}
	return supply, until
}

// hasNodeWith reports whether a node of the flavor has the resource of the cell. Otherwise the quota may be for something that no node
// shows, such as licenses.
func (f Fleet) hasNodeWith(cell Cell, flavor *kueue.ResourceFlavor) bool {
	selector := labels.ValidatedSetSelector(flavor.Spec.NodeLabels)
	return slices.ContainsFunc(f.Nodes(), func(n *corev1.Node) bool {
		if !selector.Matches(labels.Set(n.Labels)) {
			return false
		}
		allocatable := capacity.ResourcesOf(n.Status.Allocatable)
		return f.Classes[cell.Flavor].withQuotas(allocatable, allocatable)[cell.Resource] > 0
	})
}

// in returns how much of the cell a node with these resources has.
func (c Cell) in(resources capacity.Resources) int64 {
	if c.Beside != "" && resources[c.Beside] <= 0 {
		return 0
	}
	return min(max(resources[c.Resource], 0), maxAmount)
}

func (f Fleet) freeOn(nodes []fit.Node, flavor *kueue.ResourceFlavor, cell Cell, offerings []offering) (amount int64) {
	selector := labels.ValidatedSetSelector(flavor.Spec.NodeLabels)
	classes := f.Classes[cell.Flavor]
	for i := range nodes {
		n := &nodes[i]
		if !selector.Matches(labels.Set(n.Labels)) {
			continue
		}
		published := n.Free
		// Until its driver has started, a node counts with the devices of its offering.
		if j := slices.IndexFunc(offerings, func(o offering) bool { return o.devices != nil && o.template.Yields(n.Labels) }); j >= 0 {
			published = offerings[j].devices.Clone()
			maps.Copy(published, n.Free)
		}
		amount = min(amount+cell.in(classes.withQuotas(n.Free, published)), maxAmount)
	}
	return amount
}

// offering is an AvailableCapacity of a flavor.
type offering struct {
	object   *fleetv1alpha1.AvailableCapacity
	template podneeds.Template
	machines int64
	limits   []fleetv1alpha1.OfferingLimit
	// each is the room on one machine. devices is nil if they are unknown, or if the flavor maps no DeviceClass.
	each, devices capacity.Resources
}

func (f Fleet) offeringsOf(flavor *kueue.ResourceFlavor) (out []offering) {
	classes := f.Classes[flavor.Name]
	for i := range f.Available {
		ac := &f.Available[i]
		t := podneeds.TemplateOf(ac)
		if ac.DeletionTimestamp != nil || !serves(&t, flavor) {
			continue
		}
		newer := ptr.Deref(f.Lags[ac.Name], inflight.Lag{}).Newer
		o := offering{object: ac, template: t, machines: max(machinesOf(&ac.Spec)-int64(newer), 0)}
		o.limits = limits.After(ac.Spec.Limits, newer)
		if len(classes) > 0 {
			o.devices = f.devicesOf(&t)
		}
		o.each = classes.withQuotas(f.New(ac.Name, wellknown.AddAliases(t.Labels), t.Taints, t.Room()).Free, o.devices)
		out = append(out, o)
	}
	return out
}

// knows reports whether the offerings of a flavor show the stock of a cell. They do not if one is stale, if none has the resource, or if it
// may stand for devices that cannot be counted.
func (f Fleet) knows(offerings []offering, cell Cell, now time.Time) (known bool) {
	mapped := f.Classes[cell.Flavor][cell.Resource] != nil
	for _, o := range offerings {
		counted := o.template.Allocatable[cell.Resource] > 0 || (mapped && o.devices != nil)
		observed := ptr.Deref(o.object.Status.ObservedTime, metav1.Time{}).Time
		if !checks.Fresh(observed, now, f.StaleAfter) || (!counted && (mapped || len(o.template.Devices) > 0)) {
			return false
		}
		known = known || counted
	}
	return known
}

func serves(t *podneeds.Template, flavor *kueue.ResourceFlavor) bool {
	for key, value := range flavor.Spec.NodeLabels {
		if !t.CouldMeet(capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}}) {
			return false
		}
	}
	return true
}

// machinesOf returns the most machines that an offering may stand for. The count of an unknown stock is a limit, and 0 while it is sold out.
func machinesOf(spec *fleetv1alpha1.AvailableCapacitySpec) int64 {
	switch {
	case spec.Availability == fleetv1alpha1.AvailabilityNone:
		return 0
	case spec.Stock == fleetv1alpha1.StockRounded:
		return int64(podneeds.BeforeRounding(spec.AvailableCount))
	}
	return int64(spec.AvailableCount)
}

// nodes returns the existing and upcoming nodes. What is free on them is what Kueue's pods use or can get.
func (f Fleet) nodes() (nodes, launches []fit.Node) {
	arriving := map[string]bool{}
	for i := range f.Upcoming {
		u := &f.Upcoming[i]
		if u.Status.Phase == fleetv1alpha1.UpcomingNodeFailed || u.Status.Phase == fleetv1alpha1.UpcomingNodeReady {
			continue
		}
		launches = append(launches, f.UpcomingNode(u))
		arriving[ptr.Deref(u.Status.NodeRef, corev1.LocalObjectReference{}).Name] = true
	}
	onNode := map[string][]*corev1.Pod{}
	for _, pod := range f.Pods {
		onNode[pod.Spec.NodeName] = append(onNode[pod.Spec.NodeName], pod)
	}
	for _, n := range f.Nodes() {
		if arriving[n.Name] {
			continue
		}
		node := f.Node(n, slices.DeleteFunc(slices.Clone(onNode[n.Name]), f.yields))
		if outOfService(n) {
			node.Free = node.Free.Sub(f.Node(n, onNode[n.Name]).Free)
		}
		nodes = append(nodes, node)
	}
	return nodes, launches
}

// yields reports whether the room of a pod is Kueue's: it is of a workload, is terminating, or can be preempted.
func (f Fleet) yields(pod *corev1.Pod) bool {
	preemptible := ptr.Deref(pod.Spec.Priority, 0) < f.Priority && !podneeds.IsDaemonPod(pod)
	return pod.Labels[podsets.LabelPodSet] != "" || pod.DeletionTimestamp != nil || preemptible
}

// outOfService reports whether a node gets no more pods, and its machine is not on its way back to the stock.
func outOfService(n *corev1.Node) bool {
	returning := n.DeletionTimestamp != nil ||
		slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintReclaiming })
	if returning && podneeds.IsManaged(n.Labels) {
		return false
	}
	return !booking.IsReady(n)
}
