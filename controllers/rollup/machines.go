package rollup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/drain"
)

// phaseOrder ranks phases: the phase of an UpcomingNode never goes back. Ready and Failed are both final.
var phaseOrder = map[fleetv1alpha1.UpcomingNodePhase]int{
	fleetv1alpha1.UpcomingNodeProvisioning: 1,
	fleetv1alpha1.UpcomingNodeLaunched:     2,
	fleetv1alpha1.UpcomingNodeRegistered:   3,
	fleetv1alpha1.UpcomingNodeReady:        4,
	fleetv1alpha1.UpcomingNodeFailed:       4,
}

// reportInterval is how often a report is repeated after it was acknowledged, as long as the feed does not reflect it.
const reportInterval = 30 * time.Second

// machineReconciler reconciles a machine, by its id: it writes its UpcomingNode, labels its Node, and reports the state of the Node to the
// autoscaler.
type machineReconciler struct {
	client  client.Client
	devices devices
	feed    *feed
	reports *reporter
	clock   clock.PassiveClock

	labelled ownWrites // nodes
	upcoming mirror
}

// Reconcile implements reconcile.Reconciler.
func (r *machineReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	state := r.feed.current()
	if state == nil {
		return ctrl.Result{}, nil // the first state enqueues all machines again
	}
	id := req.Name
	m := state.machines[id]
	node, err := r.findNode(ctx, id, m)
	if err != nil {
		return ctrl.Result{}, err
	}
	if node != nil {
		if err := r.label(ctx, id, node); err != nil {
			if apierrors.IsForbidden(err) && m != nil {
				err = errors.Join(err, r.showRefusal(ctx, m, err))
			}
			return ctrl.Result{}, err
		}
		if node, err = r.devices.of(ctx, node); err != nil {
			return ctrl.Result{}, err
		}
		r.reportNode(id, m, node)
	} else if last := r.reports.latest(id).GetState(); last != "" && last != stateGone {
		r.reports.report(&fleetpb.MachineObservation{Id: id, State: stateGone})
	}
	result, err := r.syncUpcomingNode(ctx, id, m, node)
	switch {
	case node == nil || result.RequeueAfter > 0:
	case m != nil && capacity.IsReady(node):
		result.RequeueAfter = UnusableFor(node, &m.spec, r.clock.Now())
	case m == nil && !capacity.IsReady(node) && drain.ReclaimOf(node) == "":
		result.RequeueAfter = r.refreshReport(id)
	}
	return result, err
}

// findNode finds the machine's Node by its label; if the label was removed, by the last report; and if the feed lists the machine, by its
// provider ID or node name.
func (r *machineReconciler) findNode(ctx context.Context, id string, m *machine) (*corev1.Node, error) {
	var nodes corev1.NodeList
	if err := r.client.List(ctx, &nodes, client.MatchingFields{indexNodeMachine: id}); err != nil {
		return nil, fmt.Errorf("looking for the node of machine %s: %w", id, err)
	}
	if len(nodes.Items) > 0 {
		return &nodes.Items[0], nil
	}
	if last := r.reports.latest(id); last.GetNodeName() != "" && last.GetState() != stateGone {
		node, err := r.getNode(ctx, last.GetNodeName())
		if err != nil || node != nil && node.Labels[fleetv1alpha1.LabelMachine] == "" {
			return node, err
		}
	}
	if m == nil {
		return nil, nil
	}
	if m.providerID != "" {
		if err := r.client.List(ctx, &nodes, client.MatchingFields{indexNodeProviderID: m.providerID}); err != nil {
			return nil, fmt.Errorf("looking for the node of machine %s: %w", id, err)
		}
		for i := range nodes.Items {
			if isNodeOf(&nodes.Items[i], m) {
				return &nodes.Items[i], nil
			}
		}
	}
	if m.nodeName != "" {
		node, err := r.getNode(ctx, m.nodeName)
		if err != nil || node != nil && isNodeOf(node, m) {
			return node, err
		}
	}
	return nil, nil
}

// getNode reads a node; nil if it does not exist.
func (r *machineReconciler) getNode(ctx context.Context, name string) (*corev1.Node, error) {
	var node corev1.Node
	if err := r.client.Get(ctx, client.ObjectKey{Name: name}, &node); err != nil {
		if apierrors.IsNotFound(err) {
			return nil, nil
		}
		return nil, fmt.Errorf("reading node %s: %w", name, err)
	}
	return &node, nil
}

// isNodeOf reports whether an unlabelled node belongs to the machine: by the provider ID, or by the name if either has no provider ID.
func isNodeOf(node *corev1.Node, m *machine) bool {
	if node.Labels[fleetv1alpha1.LabelMachine] != "" || node.DeletionTimestamp != nil {
		return false
	}
	if node.Spec.ProviderID != "" && m.providerID != "" {
		return node.Spec.ProviderID == m.providerID
	}
	return m.nodeName != "" && node.Name == m.nodeName
}

// showRefusal writes to the UpcomingNode why an admission policy forbids to label the machine's node. One reason is a missing
// LabelProvisioned.
func (r *machineReconciler) showRefusal(ctx context.Context, m *machine, refusal error) error {
	shown := *m
	shown.message = truncate(refusal.Error(), maxMessage)
	_, err := r.syncUpcomingNode(ctx, m.id, &shown, nil)
	return err
}

// label writes the machine's id to the node.
func (r *machineReconciler) label(ctx context.Context, id string, node *corev1.Node) error {
	if stale := r.labelled.wait(node.Name, node) > 0; stale || node.Labels[fleetv1alpha1.LabelMachine] == id {
		return nil
	}
	before := node.DeepCopy()
	if node.Labels == nil {
		node.Labels = map[string]string{}
	}
	node.Labels[fleetv1alpha1.LabelMachine] = id
	if err := r.client.Patch(ctx, node, client.MergeFrom(before)); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("labelling node %s as machine %s: %w", node.Name, id, err))
	}
	r.labelled.wrote(node)
	ctrl.LoggerFrom(ctx).Info("Labelled the node of a machine", "machine", id, "node", node.Name)
	return nil
}

// reportNode reports the state of the node. The reporter sends only changes.
func (r *machineReconciler) reportNode(id string, m *machine, node *corev1.Node) {
	if drain.ReclaimOf(node) != "" {
		return // drain reports it
	}
	observation := &fleetpb.MachineObservation{Id: id, NodeName: node.Name}
	observation.State = stateRegistered
	if r.usable(m, node) {
		observation.State = stateReady
		observation.Allocatable = capacity.ResourcesOf(node.Status.Allocatable).Strings()
	}
	r.reports.report(observation)
}

// usable reports whether the machine's node is Ready and the pods that it was launched for can run there. Until then it is upcoming.
func (r *machineReconciler) usable(m *machine, node *corev1.Node) bool {
	return capacity.IsReady(node) && (m == nil || UnusableFor(node, &m.spec, r.clock.Now()) == 0)
}

// startupLimit is how long the startup of a node may take after it became Ready. Taints and missing devices are then taken as permanent.
const startupLimit = 5 * time.Minute

// UnusableFor returns how much longer the startup of a Ready node may take; 0 if it is done. It is not done while the node has startup
// taints, which are all that are not in spec, or while devices in spec are not allocatable.
func UnusableFor(node *corev1.Node, spec *fleetv1alpha1.UpcomingNodeSpec, now time.Time) time.Duration {
	startup := slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectPreferNoSchedule && !drain.OfReclaim(t) &&
			!slices.ContainsFunc(spec.Taints, func(known corev1.Taint) bool { return known.MatchTaint(&t) })
	})
	for name := range spec.Resources {
		amount := node.Status.Allocatable[name]
		startup = startup || strings.Contains(string(name), "/") && amount.IsZero()
	}
	if !startup {
		return 0
	}
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue {
			return max(startupLimit-now.Sub(c.LastTransitionTime.Time), 0)
		}
	}
	return startupLimit
}

// syncUpcomingNode creates, updates or deletes the machine's UpcomingNode. It exists while the feed lists the machine, but no longer than until
// the autoscaler has acknowledged that the node is Ready.
func (r *machineReconciler) syncUpcomingNode(ctx context.Context, id string, m *machine, node *corev1.Node) (ctrl.Result, error) {
	un := &fleetv1alpha1.UpcomingNode{}
	if m == nil {
		wait, err := r.upcoming.sync(ctx, id, un, wanted{remove: true})
		return ctrl.Result{RequeueAfter: wait}, err
	}
	ready := node != nil && r.usable(m, node)
	last := r.reports.latest(id)
	done := ready && last.GetState() == stateReady && !last.acknowledged.IsZero()
	wait, err := r.upcoming.sync(ctx, id, un, wanted{
		create: !ready,
		spec:   func() { un.Spec = *m.spec.DeepCopy() },     // a copy, as the client decodes the response into the object
		status: func() { r.setStatus(&un.Status, m, node) }, // before the deletion, too, so that watchers see the last phase
		remove: done,
	})
	if err == nil && wait == 0 && done {
		wait = r.refreshReport(id) // the feed still lists the machine: the autoscaler may have lost the report
	}
	return ctrl.Result{RequeueAfter: wait}, err
}

// refreshReport repeats the last report of a machine every reportInterval, and returns when to call it again. The autoscaler
// ignores old reports: it replaces a machine only after a recent report that its Node is not Ready.
func (r *machineReconciler) refreshReport(id string) time.Duration {
	last := r.reports.latest(id)
	if wait := reportInterval - r.clock.Since(last.acknowledged); last.acknowledged.IsZero() || wait > 0 {
		return max(wait, time.Second)
	}
	r.reports.repeat(id)
	return reportInterval
}

// setStatus updates the status from the feed and the node.
func (r *machineReconciler) setStatus(status *fleetv1alpha1.UpcomingNodeStatus, m *machine, node *corev1.Node) {
	status.Phase = laterPhase(status.Phase, m.phase)
	if node != nil {
		seen := fleetv1alpha1.UpcomingNodeRegistered
		if r.usable(m, node) {
			seen = fleetv1alpha1.UpcomingNodeReady
		}
		status.Phase = laterPhase(status.Phase, seen)
		status.NodeRef = &corev1.LocalObjectReference{Name: node.Name}
	}
	status.ProviderID = cmp.Or(m.providerID, status.ProviderID)
	status.ProvisioningStartTime = cmp.Or(m.started.DeepCopy(), status.ProvisioningStartTime)
	status.EstimatedReadyTime = cmp.Or(m.expected.DeepCopy(), status.EstimatedReadyTime)
	status.Message = m.message
}

// laterPhase returns the later of two phases; now, if it is final.
func laterPhase(now, next fleetv1alpha1.UpcomingNodePhase) fleetv1alpha1.UpcomingNodePhase {
	if phaseOrder[next] > phaseOrder[now] {
		return next
	}
	return now
}

// machinesOf returns the ids of the machines that a Node may belong to.
func (r *machineReconciler) machinesOf(node *corev1.Node) []string {
	if id := node.Labels[fleetv1alpha1.LabelMachine]; id != "" {
		return []string{id}
	}
	state := r.feed.current()
	if state == nil {
		return nil
	}
	return slices.DeleteFunc([]string{state.byProviderID[node.Spec.ProviderID], state.byNodeName[node.Name]},
		func(id string) bool { return id == "" })
}

// machinesWith returns the ids of the machines that may have the devices of a ResourceSlice.
func (r *machineReconciler) machinesWith(slice *resourcev1.ResourceSlice) []string {
	if slice.Spec.NodeName == nil {
		return nil
	}
	node, err := r.getNode(context.Background(), *slice.Spec.NodeName)
	if err != nil || node == nil {
		return nil // the node's own event enqueues it
	}
	return r.machinesOf(node)
}

// reportDeletedNode reports that the Node of a machine was deleted.
func (r *machineReconciler) reportDeletedNode(node *corev1.Node) {
	if id := node.Labels[fleetv1alpha1.LabelMachine]; id != "" {
		r.reports.report(&fleetpb.MachineObservation{Id: id, State: stateGone, NodeName: node.Name})
	}
}
