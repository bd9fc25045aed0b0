package dispatch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/workloads"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// maxRows and maxText keep a report within the autoscaler's limit.
const (
	maxRows = 1000
	maxText = 500
)

// freeRoom returns the rows of a worker's report for its nodes. later has the last states of those with pods that end, by name. If there are
// too many rows, it leaves these out, and then keeps the rows with the most free CPU.
func freeRoom(nodes []fit.Node, later map[string]timeline.State, addDevices func(*fit.Node, *fleetpb.FreeRoom)) []*fleetpb.FreeRoom {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n fit.Node) bool { return n.Free[corev1.ResourcePods] <= 0 })
	slices.SortStableFunc(nodes, func(a, b fit.Node) int { return cmp.Compare(b.Free[corev1.ResourceCPU], a.Free[corev1.ResourceCPU]) })
	var rows []*fleetpb.FreeRoom
	same := map[string]*fleetpb.FreeRoom{}
	for _, n := range nodes {
		labels := maps.Clone(n.Labels)
		delete(labels, corev1.LabelHostname)
		delete(labels, fleetv1alpha1.LabelMachine)
		row, key := roomOn(&n, addDevices)
		row.Count = 1
		row.Shape.Labels = labels
		row.Shape.Taints = wire.TaintsToProto(n.Taints)
		key += fmt.Sprint(labels, n.Taints)
		if state, ends := later[n.Name]; ends {
			then, thenKey := roomOn(&state.Node, addDevices)
			row.Later = then
			row.LaterTime = timestamppb.New(state.From)
			key += fmt.Sprint(thenKey, state.From.Unix())
		}
		switch known := same[key]; {
		case known != nil:
			known.Count++
		case len(rows) < maxRows:
			same[key] = row
			rows = append(rows, row)
		case len(later) > 0:
			return freeRoom(nodes, nil, addDevices)
		}
	}
	return rows
}

// roomOn returns a row with the free resources and devices of a node, and a key that is equal if these are.
func roomOn(n *fit.Node, addDevices func(*fit.Node, *fleetpb.FreeRoom)) (row *fleetpb.FreeRoom, key string) {
	free := n.Free.Clone()
	maps.DeleteFunc(free, func(_ corev1.ResourceName, v int64) bool { return v <= 0 })
	row = &fleetpb.FreeRoom{Shape: &fleetpb.NodeShape{Resources: free.Strings()}}
	addDevices(n, row)
	key = fmt.Sprint(free, row.DeviceTemplate)
	for _, t := range row.TakenDevices {
		key += fmt.Sprintln(t.Index, t.Shared, t.Consumed)
	}
	return row, key
}

// lastStates returns the last states of the nodes with pods that end. It leaves out nodes on which room is reserved, as the states do not
// have those pods.
func lastStates(nodes []fit.Node, states map[string][]timeline.State) map[string]timeline.State {
	last := map[string]timeline.State{}
	for i := range nodes {
		if own := states[nodes[i].Name]; len(own) > 1 && maps.Equal(own[0].Node.Free.Clone(), nodes[i].Free.Clone()) {
			last[nodes[i].Name] = own[len(own)-1]
		}
	}
	return last
}

// Queues returns the queues of a worker's report.
func Queues(local []kueue.LocalQueue, queues []kueue.ClusterQueue, flavors []kueue.ResourceFlavor) (out []*fleetpb.WorkerQueue) {
	names := map[string][]string{}
	for i := range local {
		of := string(local[i].Spec.ClusterQueue)
		names[of] = append(names[of], local[i].Namespace+"/"+local[i].Name)
	}
	rows := map[kueue.ResourceFlavorReference]*fleetpb.Flavor{}
	for i := range flavors {
		spec := &flavors[i].Spec
		row := &fleetpb.Flavor{Name: flavors[i].Name, NodeLabels: spec.NodeLabels, NodeTaints: wire.TaintsToProto(spec.NodeTaints)}
		for _, t := range spec.Tolerations {
			row.Tolerations = append(row.Tolerations, wire.TolerationToProto(t))
		}
		rows[kueue.ResourceFlavorReference(row.Name)] = row
	}
	for i := range queues {
		q := &queues[i]
		if len(names[q.Name]) == 0 {
			continue
		}
		row := &fleetpb.WorkerQueue{LocalQueues: slices.Sorted(slices.Values(names[q.Name]))}
		if c := apimeta.FindStatusCondition(q.Status.Conditions, kueue.ClusterQueueActive); c != nil && c.Status != metav1.ConditionTrue {
			row.Problem = Shorten(cmp.Or(c.Message, c.Reason), maxText)
		}
		for _, g := range q.Spec.ResourceGroups {
			group := &fleetpb.ResourceGroup{}
			for _, name := range g.CoveredResources {
				group.Resources = append(group.Resources, string(name))
			}
			for _, f := range g.Flavors {
				if rows[f.Name] != nil {
					group.Flavors = append(group.Flavors, rows[f.Name])
				}
			}
			row.Groups = append(row.Groups, group)
		}
		out = append(out, row)
	}
	slices.SortFunc(out, func(a, b *fleetpb.WorkerQueue) int { return cmp.Compare(a.LocalQueues[0], b.LocalQueues[0]) })
	return out
}

// Workloads returns the states of the copies that MultiKueue has made in a worker. launching is the reason of the admission check while it
// waits for nodes.
func Workloads(copies []kueue.Workload, launching string) (out []*fleetpb.WorkerWorkload) {
	for i := range copies {
		if wl := &copies[i]; !apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadFinished) {
			state, message := stateOf(wl, launching)
			out = append(out, &fleetpb.WorkerWorkload{Name: nameOf(wl), Uid: string(wl.UID), State: state, Message: Shorten(message, maxText)})
		}
	}
	slices.SortFunc(out, func(a, b *fleetpb.WorkerWorkload) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

func stateOf(wl *kueue.Workload, launching string) (state, message string) {
	quota := ptr.Deref(apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadQuotaReserved), metav1.Condition{})
	chosen := apimeta.FindStatusCondition(wl.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
	for _, check := range wl.Status.AdmissionChecks {
		if check.State != kueue.CheckStateReady {
			message = cmp.Or(message, check.Message)
		}
	}
	switch {
	case apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted):
		return StateAdmitted, ""
	case !ptr.Deref(wl.Spec.Active, true):
		return StateShort, cmp.Or(message, "the workload was deactivated")
	case backsOff(wl, chosen):
		return StateShort, message
	case quota.Status != metav1.ConditionTrue:
		return StateQueued, quota.Message
	case chosen != nil && chosen.Status == metav1.ConditionFalse &&
		!slices.Contains([]string{launching, flavors.ReasonMoving, workloads.ReasonOtherCheck}, chosen.Reason):
		return StateShort, message
	}
	return StateWaiting, ""
}

// backsOff reports whether the check has evicted a copy, and not for a move to another flavor.
func backsOff(wl *kueue.Workload, chosen *metav1.Condition) bool {
	return !workloads.QueuedAgainAt(wl).IsZero() && (chosen == nil || chosen.Reason != flavors.ReasonMoving)
}

// Shorten returns at most n bytes of a text.
func Shorten(text string, n int) string { return strings.ToValidUTF8(text[:min(len(text), n)], "") }
