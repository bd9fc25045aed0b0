package feedsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/simulated"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// reportInterval is how often a report is repeated after it was acknowledged, as long as the feed does not reflect it.
const reportInterval = 30 * time.Second

// machineReconciler reconciles a machine, by its id: it writes its UpcomingNode, labels its Node, and reports the state of the Node to the
// autoscaler.
type machineReconciler struct {
	client  client.Client
	devices operator.Devices
	state   func() *fleetclient.State
	reports *fleetclient.Reporter
	clock   clock.PassiveClock

	labelled operator.OwnWrites // nodes
	upcoming mirror
	// provisioned has the ids of the machines whose node was seen with LabelProvisioned.
	provisioned sync.Map
}

// Reconcile implements reconcile.Reconciler.
func (r *machineReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	state := r.state()
	if state == nil {
		return ctrl.Result{}, nil // the first state enqueues all machines again
	}
	id := req.Name
	m := state.Machines[id]
	node, err := FindNode(ctx, r.client, r.reports, state, id)
	if err != nil {
		return ctrl.Result{}, err
	}
	if r.givenBack(id, m, node) {
		r.reports.Forget(id) // the autoscaler would terminate a machine that is reported Gone
		m = nil
		node = nil
	}
	if node != nil {
		if err := r.label(ctx, id, node); err != nil {
			if apierrors.IsForbidden(err) && m != nil {
				err = errors.Join(err, r.showRefusal(ctx, m, err))
			}
			return ctrl.Result{}, err
		}
		if node, err = r.devices.Of(ctx, node); err != nil {
			return ctrl.Result{}, err
		}
		r.reportNode(id, m, node)
	} else if last := r.reports.Latest(id).GetState(); last != "" && last != fleetclient.Gone {
		r.reports.Report(&fleetpb.MachineObservation{Id: id, State: fleetclient.Gone})
	}
	wait, err := r.syncUpcomingNode(ctx, id, m, node)
	switch {
	case node == nil || wait > 0:
	case m != nil && podneeds.IsReady(node):
		wait = UnusableFor(node, &m.Spec, m.StartupDeadline, r.clock.Now())
	case m == nil && !podneeds.IsReady(node) && drain.ReclaimOf(node) == "":
		wait = r.refreshReport(id)
	}
	return ctrl.Result{RequeueAfter: wait}, err
}

// givenBack reports whether the provider has removed its labels from the machine's node, as somebody else manages it now.
func (r *machineReconciler) givenBack(id string, m *fleetclient.Machine, node *corev1.Node) bool {
	if node != nil && podneeds.IsManaged(node.Labels) {
		if metav1.HasLabel(node.ObjectMeta, fleetv1alpha1.LabelProvisioned) {
			r.provisioned.Store(id, true)
		}
		return false
	}
	_, had := r.provisioned.Load(id)
	if m == nil {
		r.provisioned.Delete(id)
	}
	return had && node != nil
}

// showRefusal writes to the UpcomingNode why an admission policy forbids to label the machine's node. One reason is a missing
// LabelProvisioned.
func (r *machineReconciler) showRefusal(ctx context.Context, m *fleetclient.Machine, refusal error) error {
	shown := *m
	shown.Status.Message = operator.Truncate(refusal.Error())
	_, err := r.syncUpcomingNode(ctx, m.ID, &shown, nil)
	return err
}

// label writes the machine's id to the node.
func (r *machineReconciler) label(ctx context.Context, id string, node *corev1.Node) error {
	if stale := r.labelled.Wait(node.Name, node) > 0; stale || node.Labels[fleetv1alpha1.LabelMachine] == id {
		return nil
	}
	before := node.DeepCopy()
	metav1.SetMetaDataLabel(&node.ObjectMeta, fleetv1alpha1.LabelMachine, id)
	if err := r.client.Patch(ctx, node, client.MergeFrom(before)); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("labelling node %s as machine %s: %w", node.Name, id, err))
	}
	r.labelled.Wrote(node)
	ctrl.LoggerFrom(ctx).Info("Labelled the node of a machine", "machine", id, "node", node.Name)
	return nil
}

// reportNode reports the state of the node. The reporter sends only changes.
func (r *machineReconciler) reportNode(id string, m *fleetclient.Machine, node *corev1.Node) {
	if drain.ReclaimOf(node) != "" {
		return // drain reports it
	}
	observation := &fleetpb.MachineObservation{Id: id, NodeName: node.Name, State: fleetclient.Registered}
	if r.usable(m, node) {
		observation.State = fleetclient.Ready
		observation.Allocatable = capacity.ResourcesOf(node.Status.Allocatable).Strings()
		observation.Labels = reportedLabels(node)
	}
	r.reports.Report(observation)
}

// maxLabels is the protocol's limit for the labels of a node.
const maxLabels = 256

// reportedLabels returns the node's labels. Above the limit it leaves out the longest keys, which are those of discovered features.
func reportedLabels(node *corev1.Node) map[string]string {
	labels := maps.Clone(node.Labels)
	delete(labels, fleetv1alpha1.LabelMachine) // the cache may lack it for a moment
	if len(labels) > maxLabels {
		for _, key := range slices.SortedFunc(maps.Keys(labels), func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })[maxLabels:] {
			delete(labels, key)
		}
	}
	return labels
}

// usable reports whether the machine's node is Ready and the pods that it was launched for can run there. Until then it is upcoming.
func (r *machineReconciler) usable(m *fleetclient.Machine, node *corev1.Node) bool {
	return podneeds.IsReady(node) && (m == nil || UnusableFor(node, &m.Spec, m.StartupDeadline, r.clock.Now()) == 0)
}

// startupLimit is how long the startup of a node may take after it became Ready, unless the feed has a later deadline. Taints and missing
// devices are then taken as permanent.
const startupLimit = 5 * time.Minute

// UnusableFor returns how much longer the startup of a Ready node may take; 0 if it is done. It is not done while the node has startup
// taints, which are all that are not in spec, or while devices in spec are not allocatable. deadline is the machine's startup
// deadline in the feed. The taint of simulated nodes is permanent, also if the machine was planned without it.
func UnusableFor(node *corev1.Node, spec *fleetv1alpha1.UpcomingNodeSpec, deadline, now time.Time) time.Duration {
	startup := slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectPreferNoSchedule && !drain.OfReclaim(t) && !simulated.IsTaint(t) &&
			!slices.ContainsFunc(spec.Taints, func(known corev1.Taint) bool { return known.MatchTaint(&t) })
	})
	for name := range spec.Resources {
		amount := node.Status.Allocatable[name]
		startup = startup || (strings.Contains(string(name), "/") && amount.IsZero())
	}
	if !startup {
		return 0
	}
	if ready := conditions.NodeReady(node); ready != nil {
		return max(startupLimit-now.Sub(ready.LastTransitionTime.Time), deadline.Sub(now), 0)
	}
	return startupLimit
}

// syncUpcomingNode creates, updates or deletes the machine's UpcomingNode. It exists while the feed lists the machine, but no longer than until
// the autoscaler has acknowledged that the node is Ready.
func (r *machineReconciler) syncUpcomingNode(ctx context.Context, id string, m *fleetclient.Machine, node *corev1.Node) (time.Duration, error) {
	un := &fleetv1alpha1.UpcomingNode{}
	if m == nil {
		return r.upcoming.sync(ctx, id, un, wanted{remove: true})
	}
	ready := node != nil && r.usable(m, node)
	last := r.reports.Latest(id)
	done := ready && last.GetState() == fleetclient.Ready && !last.Acknowledged.IsZero()
	wait, err := r.upcoming.sync(ctx, id, un, wanted{
		create: !ready,
		spec:   func() { un.Spec = *m.Spec.DeepCopy() },     // a copy, as the client decodes the response into the object
		status: func() { r.setStatus(&un.Status, m, node) }, // before the deletion, too, so that watchers see the last phase
		remove: done,
	})
	if err == nil && wait == 0 && done {
		wait = r.refreshReport(id) // the feed still lists the machine: the autoscaler may have lost the report
	}
	return wait, err
}

// refreshReport repeats the last report of a machine every reportInterval, and returns when to call it again. The autoscaler
// ignores old reports: it replaces a machine only after a recent report that its Node is not Ready.
func (r *machineReconciler) refreshReport(id string) time.Duration {
	last := r.reports.Latest(id)
	if wait := reportInterval - r.clock.Since(last.Acknowledged); last.Acknowledged.IsZero() || wait > 0 {
		return max(wait, time.Second)
	}
	r.reports.Repeat(id)
	return reportInterval
}

// setStatus updates the status from the feed and the node.
func (r *machineReconciler) setStatus(status *fleetv1alpha1.UpcomingNodeStatus, m *fleetclient.Machine, node *corev1.Node) {
	advance := func(phase fleetv1alpha1.UpcomingNodePhase) {
		if fleetclient.PhaseOrder[phase] > fleetclient.PhaseOrder[status.Phase] {
			status.Phase = phase
		}
	}
	advance(m.Status.Phase)
	if node != nil {
		advance(fleetv1alpha1.UpcomingNodeRegistered)
		if r.usable(m, node) {
			advance(fleetv1alpha1.UpcomingNodeReady)
		}
		status.NodeRef = &corev1.LocalObjectReference{Name: node.Name}
	}
	status.ProviderID = cmp.Or(m.Status.ProviderID, status.ProviderID)
	status.ProvisioningStartTime = cmp.Or(m.Status.ProvisioningStartTime.DeepCopy(), status.ProvisioningStartTime)
	status.EstimatedReadyTime = cmp.Or(m.Status.EstimatedReadyTime.DeepCopy(), status.EstimatedReadyTime)
	status.Message = m.Status.Message
}

// FindNode finds the machine's Node by its label; if the label was removed, by the last report; and if the feed lists the machine, by what
// the provider has said. The result is nil if there is no Node.
func FindNode(ctx context.Context, c client.Reader, reports *fleetclient.Reporter, state *fleetclient.State, id string) (*corev1.Node, error) {
	m := cmp.Or(state.Machines[id], &fleetclient.Machine{})
	reported := ""
	if last := reports.Latest(id); last.GetState() != fleetclient.Gone {
		reported = last.GetNodeName()
	}
	searches := []client.MatchingFields{{indexMachine: id}, {indexName: reported}, {indexProviderID: m.Status.ProviderID}, {indexName: m.NodeName}}
	for _, by := range searches {
		var nodes corev1.NodeList
		if err := c.List(ctx, &nodes, by); err != nil {
			return nil, fmt.Errorf("looking for the node of machine %s: %w", id, err)
		}
		for i := range nodes.Items {
			node := &nodes.Items[i]
			if machine := state.MachineOf(node); machine == id || (machine == "" && node.Name == reported) {
				return node, nil
			}
		}
	}
	return nil, nil
}
