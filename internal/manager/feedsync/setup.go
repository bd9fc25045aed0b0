// Package feedsync shows the feed in the cluster: machines as UpcomingNodes, offerings as AvailableCapacity, and verdicts as events. It also
// labels the Nodes of machines and reports their state. It never cordons a Node. Start reading at machineReconciler.
package feedsync

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/manager/publisher"
)

// +kubebuilder:rbac:groups=fleet.lucy.sh,namespace=fleet-system,resources=upcomingnodes;availablecapacities,verbs=list;watch;create;patch;delete
// +kubebuilder:rbac:groups=fleet.lucy.sh,namespace=fleet-system,resources=upcomingnodes/status;availablecapacities/status,verbs=patch

// Indexes of Nodes in the cache.
const (
	indexMachine    = "drover.rollup/machine"
	indexProviderID = "drover.rollup/provider-id"
	indexName       = "drover.rollup/name"
)

// Setup adds the controllers.
func Setup(ctx context.Context, env operator.Env, feed *fleetclient.Feed, reports *fleetclient.Reporter, demand *publisher.Demand) error {
	c := env.GetClient()
	namespace := env.Config.Namespace
	hintKeys := operator.NewKeys("availablecapacity")
	onHint := func(hint client.Object) { hintKeys.Enqueue(hint.GetName()) }
	v := &verdicts{client: c, recorder: env.GetEventRecorder(operator.EventSource), clock: env.Clock, log: env.GetLogger().WithName("verdict"),
		needOf: demand.NeedOfRequest}
	provider := newProviderEvents(v.recorder, env.Clock, namespace)
	files := newFileEvents(v.recorder, env.Clock, namespace)
	err := setupMachines(ctx, env, feed, reports)
	feed.OnChange(func(c fleetclient.Change) {
		if c.NewSession {
			operator.Each(env, &fleetv1alpha1.AvailableCapacityList{}, onHint)
		}
		enqueueChanged(hintKeys, c.Offerings, c.Before.Offerings)
		for name, at := range c.Arrivals {
			if at.After(c.Before.Arrivals[name]) {
				hintKeys.Enqueue(name)
			}
		}
		demand.Use(func(rollup *podneeds.Rollup) { countVerdicts(env.Metrics, c.State, rollup) })
		v.show(context.Background(), c.State)
		provider.show(c.ProviderError)
		files.show(c.IgnoredFiles)
	})
	return errors.Join(err, hintKeys.Controller(env, operator.Workers).
		Watches(&fleetv1alpha1.AvailableCapacity{}, operator.OnEvents(onHint)).
		Complete(&hintReconciler{state: feed.Current, hints: mirror{client: c, namespace: namespace}}))
}

func setupMachines(ctx context.Context, env operator.Env, feed *fleetclient.Feed, reports *fleetclient.Reporter) error {
	keys := operator.NewKeys("upcomingnode")
	machineOf := func(node client.Object) string { return node.GetLabels()[fleetv1alpha1.LabelMachine] }
	onUpcoming := func(un client.Object) { keys.Enqueue(un.GetName()) }
	onNode := func(node client.Object) {
		keys.Enqueue(feed.Current().MachineOf(node.(*corev1.Node)))
	}
	reports.OnAcknowledged = keys.Enqueue
	feed.OnChange(func(c fleetclient.Change) {
		if c.NewSession {
			operator.Each(env, &corev1.NodeList{}, onNode)
			operator.Each(env, &fleetv1alpha1.UpcomingNodeList{}, onUpcoming)
		}
		enqueueChanged(keys, c.Machines, c.Before.Machines)
		if !maps.Equal(c.Drains.Terminating, c.Before.Drains.Terminating) { // a machine may wait for the Node of one that has ended
			enqueueChanged(keys, c.Machines, nil)
		}
		phases := map[fleetv1alpha1.UpcomingNodePhase]int{}
		for _, m := range c.Machines {
			phases[m.Status.Phase]++
		}
		operator.SetCounts(env.Metrics.UpcomingNodes, phases, fleetv1alpha1.UpcomingNodeProvisioning, fleetv1alpha1.UpcomingNodeLaunched,
			fleetv1alpha1.UpcomingNodeRegistered, fleetv1alpha1.UpcomingNodeFailed)
	})
	// As a predicate, this reports a deleted Node before its machine is enqueued.
	reportDeleted := predicate.Funcs{DeleteFunc: func(e event.DeleteEvent) bool {
		if id := machineOf(e.Object); id != "" {
			reports.Report(&fleetpb.MachineObservation{Id: id, State: fleetclient.Gone, NodeName: e.Object.GetName()})
		}
		return true
	}}
	b := keys.Controller(env, operator.Workers).
		Watches(&fleetv1alpha1.UpcomingNode{}, operator.OnEvents(onUpcoming)).
		Watches(&corev1.Node{}, operator.OnEvents(onNode), builder.WithPredicates(reportDeleted))
	if reader := env.Devices.Reader; reader != nil {
		b = b.Watches(&resourcev1.ResourceSlice{}, operator.OnEvents(func(slice *resourcev1.ResourceSlice) {
			var node corev1.Node // if it is not in the cache yet, its own event enqueues the machine
			if name := slice.Spec.NodeName; name != nil && reader.Get(context.Background(), client.ObjectKey{Name: *name}, &node) == nil {
				onNode(&node)
			}
		}))
	}
	return errors.Join(
		operator.AddIndex(ctx, env, &corev1.Node{}, indexMachine, func(node *corev1.Node) string {
			return cmp.Or(machineOf(node), node.Labels[fleetv1alpha1.LabelProvisioned])
		}),
		operator.AddIndex(ctx, env, &corev1.Node{}, indexProviderID, func(node *corev1.Node) string { return node.Spec.ProviderID }),
		operator.AddIndex(ctx, env, &corev1.Node{}, indexName, (*corev1.Node).GetName),
		b.Complete(&machineReconciler{client: env.GetClient(), devices: env.Devices, state: feed.Current, reports: reports, clock: env.Clock,
			upcoming: mirror{client: env.GetClient(), namespace: env.Config.Namespace}}))
}

// enqueueChanged enqueues the keys of added, removed and changed entries.
func enqueueChanged[V any](keys operator.Keys, now, before map[string]*V) {
	for key, value := range now {
		if !reflect.DeepEqual(before[key], value) {
			keys.Enqueue(key)
		}
	}
	for key := range before {
		if now[key] == nil {
			keys.Enqueue(key)
		}
	}
}
