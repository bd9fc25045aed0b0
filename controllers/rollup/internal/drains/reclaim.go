package drains

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/controllers/rollup/internal/caches"
	"github.com/drover-sh/drover/controllers/rollup/internal/connection"
	"github.com/drover-sh/drover/controllers/rollup/internal/control"
	"github.com/drover-sh/drover/controllers/rollup/internal/metrics"
	"github.com/drover-sh/drover/internal/drain"
)

// annotationCordoned marks a node that this manager cordoned. Other nodes stay cordoned when a reclaim is withdrawn.
const annotationCordoned = "fleet.lucy.sh/cordoned-by-reclaim"

// cacheLag is the requeue delay while the cache is stale.
const cacheLag = 50 * time.Millisecond

// reclaimer drains the nodes that the autoscaler reclaims. It has two controllers.
//
// choose handles all reclaims in one pass. It chooses nodes, cordons and taints them; the taint's value is the reclaim's id. All nodes are
// cordoned before the first eviction, so that no pod is evicted twice. Then choose starts the drains of a few nodes at a time, after it has
// checked again that their pods fit on other nodes.
//
// drain evicts the pods of one tainted node. If its reclaim was withdrawn, it uncordons the node.
type reclaimer struct {
	client client.Client
	// live reads without a cache, to check that a node is empty.
	live    client.Reader
	devices caches.Devices
	state   func() *connection.State
	reports *connection.Reporter
	config  configv1alpha1.ReclaimConfig
	// hold is Options.HoldDrained.
	hold            time.Duration
	evictionTimeout time.Duration
	clock           clock.PassiveClock
	metrics         *metrics.Metrics

	chooseKeys, drainKeys control.Keys
	// written has the nodes that were cordoned or uncordoned.
	written caches.OwnWrites
	// undrainable has the nodes whose drain failed. They are not chosen again until their entry expires.
	undrainable *utilcache.Expiring

	mu sync.Mutex
	// drains has the tainted nodes, by name. After a restart, choose starts their drains again.
	drains map[string]drainState
}

// choose implements reconcile.Func. Its request is always control.PassKey.
func (r *reclaimer) choose(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	state := r.state()
	if state == nil {
		return ctrl.Result{}, nil
	}
	candidates := map[string]bool{}
	for _, instruction := range state.Reclaims {
		for _, id := range instruction.Candidates {
			candidates[id] = true
		}
	}
	r.reports.ForgetKept(func(machine string) bool { return candidates[machine] })
	if len(state.Reclaims) == 0 {
		return ctrl.Result{}, nil
	}
	p, err := r.newPass(ctx, state)
	if err != nil {
		return ctrl.Result{}, err
	}
	if p == nil {
		return ctrl.Result{RequeueAfter: cacheLag}, nil
	}
	// Uncordon a node if a pending pod fits on no other.
	unmet, errs := false, []error(nil)
	if slices.ContainsFunc(p.nodes, func(node *passNode) bool { return node.reclaim != "" }) {
		errs = append(errs, r.returnToService(ctx, p, drain.Needed(p.cluster)))
	}
	for _, id := range slices.Sorted(maps.Keys(state.Reclaims)) {
		met, err := r.fulfil(ctx, p, state.Reclaims[id])
		unmet = unmet || !met
		errs = append(errs, err)
	}
	errs = append(errs, r.startDrains(ctx, p), p.err)
	if err := errors.Join(errs...); err != nil || !unmet {
		return ctrl.Result{}, err
	}
	// Later, the pods of other candidates may fit elsewhere.
	return ctrl.Result{RequeueAfter: r.config.RetryPeriod.Duration}, nil
}

// pass is the state of the cluster during a pass of choose.
type pass struct {
	state             *connection.State
	nodes             []*passNode
	byName, byMachine map[string]*passNode
	cluster           drain.Cluster
	fit               fit.Cluster
	now               time.Time

	// pods reads a node's pods from the cache.
	pods func(node string) []*corev1.Pod
	// withDevices adds the node's devices to its allocatable resources.
	withDevices func(*corev1.Node) *corev1.Node
	err         error // the first error of these functions
}

type passNode struct {
	*corev1.Node
	reclaim string      // the id of the reclaim that the node is drained for
	drained bool        // the autoscaler may terminate the machine at any time
	host    *drain.Host // see pass.host
}

// newPass reads the cluster from the cache. It returns nil if the cache is stale.
func (r *reclaimer) newPass(ctx context.Context, state *connection.State) (*pass, error) {
	var nodes corev1.NodeList
	var daemons appsv1.DaemonSetList
	var volumes corev1.PersistentVolumeList
	var limits storagev1.CSINodeList
	for _, list := range []client.ObjectList{&nodes, &daemons, &volumes, &limits} {
		if err := r.client.List(ctx, list, client.UnsafeDisableDeepCopy); err != nil {
			return nil, fmt.Errorf("reading a %T: %w", list, err)
		}
	}
	p := &pass{
		now: r.clock.Now(), state: state, byName: map[string]*passNode{}, byMachine: map[string]*passNode{},
		fit: fit.Cluster{Daemons: fit.DaemonsOf(daemons.Items, len(nodes.Items))}.WithVolumes(volumes.Items, limits.Items),
	}
	p.pods = func(node string) []*corev1.Pod {
		pods, err := caches.PodsOn(ctx, r.client, node)
		p.err = cmp.Or(p.err, err)
		for i := range pods {
			pods[i] = r.devices.WithDevices(pods[i])
		}
		return pods
	}
	p.withDevices = func(node *corev1.Node) *corev1.Node {
		whole, err := r.devices.Of(ctx, node)
		p.err = cmp.Or(p.err, err)
		return cmp.Or(whole, node)
	}
	p.cluster.Hosts = func() []*drain.Host {
		hosts := make([]*drain.Host, len(p.nodes))
		for i, node := range p.nodes {
			hosts[i] = p.host(node)
		}
		return hosts
	}
	for i := range nodes.Items {
		node := &passNode{Node: &nodes.Items[i], reclaim: drain.ReclaimOf(&nodes.Items[i])}
		id := node.Labels[fleetv1alpha1.LabelMachine]
		node.drained = state.Terminating[id] || r.reports.Latest(id).GetState() == connection.Drained
		if r.written.Wait(node.Name, node.Node) > 0 {
			return nil, nil
		}
		p.nodes = append(p.nodes, node)
		p.byName[node.Name] = node
		if id != "" {
			p.byMachine[id] = node
		}
	}
	for _, pod := range p.pods(caches.NoNode) {
		limit := pendingFor
		if len(pod.Status.Conditions) == 0 {
			limit = untriedFor
		}
		if drain.Evictable(pod) && pod.DeletionTimestamp == nil && len(pod.Spec.SchedulingGates) == 0 &&
			r.clock.Since(pod.CreationTimestamp.Time) < limit {
			pending := drain.ResidentOf(pod, p.fit, p.now)
			pending.Pending = true
			p.cluster.Pending = append(p.cluster.Pending, pending)
		}
	}
	return p, p.err
}

// pendingFor is how old a pending pod can be to count as one that needs an existing node. Older pods wait for something else.
const pendingFor = 2 * time.Minute

// untriedFor is the same for pods without a condition: their scheduler is not running.
const untriedFor = 15 * time.Second

// host returns the Host of a node.
func (p *pass) host(node *passNode) *drain.Host {
	if node.host == nil {
		node.host = drain.HostOf(p.withDevices(node.Node), p.pods(node.Name), p.fit, p.now)
	}
	node.host.Reclaiming = node.reclaim != "" && !node.drained
	node.host.Closed = node.host.Closed || node.host.Reclaiming
	if instruction := p.state.Reclaims[node.reclaim]; instruction != nil { // for candidates, addNodes sets it
		node.host.Below = instruction.Below
	}
	return node.host
}

// startDrains starts the drains of cordoned nodes, of a bounded number at a time. A node whose pods no longer fit elsewhere returns to service.
func (r *reclaimer) startDrains(ctx context.Context, p *pass) error {
	var waiting, terminating []*drain.Host
	running, cluster := 0, p.cluster
	cluster.Pending = slices.Clone(cluster.Pending)
	for _, node := range p.nodes {
		if node.reclaim == "" || drain.ReclaimOf(node.Node) == "" { // if cordoned in this pass, it starts in the next one
			continue
		}
		pods := evictablePods(p.pods(node.Name))
		if len(pods) == 0 {
			continue
		}
		if d, _ := r.drainOf(node.Name); d.startedAt.IsZero() {
			host := p.host(node)
			if !drain.EndsSoon(host.Below) {
				waiting = append(waiting, host)
				continue
			}
			terminating = append(terminating, host) // there is no time to wait for other drains
		}
		running++
		for _, pod := range pods {
			if r.needsPlace(pod) {
				cluster.Pending = append(cluster.Pending, drain.ResidentOf(pod, p.fit, p.now))
			}
		}
	}
	chosen, kept := drain.Begin(int(r.config.MaxConcurrentDrains), running, waiting, cluster)
	for _, host := range append(terminating, chosen...) {
		r.change(host.Name, func(d *drainState) { d.startedAt = r.clock.Now() })
		r.drainKeys.Enqueue(host.Name)
	}
	return r.returnToService(ctx, p, kept)
}

// needsPlace reports whether a pod on a node that is being drained still needs a place on another one. Most controllers replace a pod as soon
// as it is terminating, and its replacement counts as a pending pod. A StatefulSet replaces it after it has terminated.
func (r *reclaimer) needsPlace(pod *corev1.Pod) bool {
	if pod.DeletionTimestamp == nil {
		return true
	}
	owner := metav1.GetControllerOfNoCopy(pod)
	grace := time.Duration(ptr.Deref(pod.DeletionGracePeriodSeconds, 0)) * time.Second
	return owner != nil && owner.Kind == "StatefulSet" || r.clock.Since(pod.DeletionTimestamp.Add(-grace)) < replacedAfter
}

// replacedAfter is how long a controller may take to replace an evicted pod.
const replacedAfter = 2 * time.Second

// returnToService uncordons nodes and reports the reasons to the autoscaler.
func (r *reclaimer) returnToService(ctx context.Context, p *pass, kept []drain.Kept) error {
	var errs []error
	for _, k := range kept {
		node := p.byName[k.Host.Name]
		instruction := node.reclaim
		if err := r.uncordon(ctx, node.Node); err != nil {
			errs = append(errs, err)
			continue
		}
		node.reclaim = ""
		r.reportKept(ctx, k, instruction)
	}
	return errors.Join(errs...)
}

// fulfil adds or releases nodes until as many are drained for a reclaim as it asks for. Candidates whose node is gone count, too. It returns
// false if there are not enough candidates yet.
func (r *reclaimer) fulfil(ctx context.Context, p *pass, instruction *connection.Reclaim) (met bool, err error) {
	var under, free []*passNode
	gone := 0
	for _, id := range instruction.Candidates {
		node := p.byMachine[id]
		switch {
		case node == nil && p.state.Machines[id] == nil:
			gone++
			// The node may have been deleted while there was no leader. Without a report, the autoscaler would wait for it forever. It is not
			// reported as gone, as it may exist without its label.
			if !p.state.Terminating[id] && r.reports.Latest(id).GetState() != connection.Gone {
				r.reportKept(ctx, drain.Kept{Host: &drain.Host{Machine: id}, Reason: "the cluster has no node that is labelled as this machine"}, instruction.ID)
			}
		case node == nil || node.DeletionTimestamp != nil:
			// The node is not registered yet, or is terminating.
		case node.reclaim == instruction.ID:
			under = append(under, node)
		case node.reclaim == "" && drain.ReclaimOf(node.Node) != "":
			// The node was uncordoned in this pass.
		case node.reclaim == "" && !p.state.Terminating[id]:
			if _, undrainable := r.undrainable.Get(node.Name); !undrainable {
				free = append(free, node)
			}
		}
	}
	switch missing := instruction.Count - len(under) - gone; {
	case missing < 0:
		return true, r.releaseExcess(ctx, p, under, -missing)
	case missing > 0:
		return r.addNodes(ctx, p, instruction, free, missing)
	}
	return true, nil
}

// addNodes chooses among the free candidates and cordons them.
func (r *reclaimer) addNodes(ctx context.Context, p *pass, instruction *connection.Reclaim, free []*passNode, missing int) (met bool, err error) {
	candidates := make([]*drain.Host, len(free))
	for i, node := range free {
		candidates[i] = p.host(node)
		candidates[i].Below = instruction.Below
	}
	chosen, kept := drain.Choose(missing, candidates, p.cluster)
	if p.err != nil {
		return false, p.err
	}
	var errs []error
	for _, host := range chosen {
		err := r.dryRunEvictions(ctx, p.pods(host.Name))
		if err == nil {
			err = r.cordon(ctx, p.byName[host.Name], instruction)
		}
		switch {
		case err == nil:
			missing--
		case apierrors.IsForbidden(err):
			// An admission policy forbids it. The next pass chooses another node.
			r.markUndrainable(host.Name)
			kept = append(kept, drain.Kept{Host: host, Reason: err.Error()})
		default:
			errs = append(errs, err)
		}
	}
	for _, k := range kept {
		r.reportKept(ctx, k, instruction.ID)
	}
	return missing == 0, errors.Join(errs...)
}

// markUndrainable excludes a node from the next choices, for as long as a drain may take.
func (r *reclaimer) markUndrainable(node string) {
	r.undrainable.Set(node, nil, r.config.DrainDeadline.Duration)
}

// dryRunTimeout bounds the dry run of an eviction. It is enough for admission policies, which come first. It takes longer if a
// PodDisruptionBudget was not observed yet, which does not matter here.
const dryRunTimeout = time.Second

// dryRunEvictions returns an error if an admission policy forbids to evict a node's pods. It checks one pod of each namespace, as policies
// see only the pod's name and namespace. PodDisruptionBudgets do not matter here, as they may allow the eviction later.
func (r *reclaimer) dryRunEvictions(ctx context.Context, pods []*corev1.Pod) error {
	tried := map[string]bool{}
	for _, pod := range evictablePods(pods) {
		if tried[pod.Namespace] || pod.DeletionTimestamp != nil {
			continue
		}
		tried[pod.Namespace] = true
		if err := evictPod(ctx, r.client, pod, dryRunTimeout, client.DryRunAll); apierrors.IsForbidden(err) {
			return err
		}
	}
	return nil
}

// cordon cordons and taints a node.
func (r *reclaimer) cordon(ctx context.Context, cached *passNode, instruction *connection.Reclaim) error {
	node := cached.DeepCopy()
	if !node.Spec.Unschedulable {
		node.Spec.Unschedulable = true
		metav1.SetMetaDataAnnotation(&node.ObjectMeta, annotationCordoned, instruction.ID)
	}
	// Kubernetes stores whole seconds. Round up, so that SettleTime does not end early.
	since := metav1.NewTime(r.clock.Now().Add(time.Second - 1).Truncate(time.Second))
	node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{
		Key: fleetv1alpha1.TaintReclaiming, Value: instruction.ID, Effect: corev1.TaintEffectNoSchedule, TimeAdded: &since,
	})
	if err := r.client.Patch(ctx, node, optimistic(cached.Node)); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("cordoning node %s for reclaim %s: %w", node.Name, instruction.ID, err))
	}
	r.written.Wrote(node)
	cached.reclaim = instruction.ID
	r.metrics.Reclaims.WithLabelValues("draining").Inc()
	ctrl.LoggerFrom(ctx).Info("Cordoned a node, to drain it", "node", node.Name, "machine", node.Labels[fleetv1alpha1.LabelMachine],
		"reclaim", instruction.ID, "reason", instruction.Reason)
	return nil
}

// releaseExcess uncordons nodes of a reclaim that asks for fewer than before, those with the most pods first. The autoscaler may already
// terminate the machines of drained nodes.
func (r *reclaimer) releaseExcess(ctx context.Context, p *pass, under []*passNode, excess int) error {
	under = slices.DeleteFunc(under, func(node *passNode) bool { return node.drained })
	slices.SortStableFunc(under, func(a, b *passNode) int { return len(p.host(b).Residents) - len(p.host(a).Residents) })
	var errs []error
	for _, node := range under[:min(excess, len(under))] {
		if err := r.uncordon(ctx, node.Node); err != nil {
			errs = append(errs, err)
			continue
		}
		node.reclaim = ""
		r.metrics.Reclaims.WithLabelValues("withdrawn").Inc()
		ctrl.LoggerFrom(ctx).Info("Uncordoned a node: the autoscaler reclaims fewer", "node", node.Name)
	}
	return errors.Join(errs...)
}

// reportKept reports why a node cannot be drained.
func (r *reclaimer) reportKept(ctx context.Context, k drain.Kept, instruction string) {
	if r.reports.Report(&fleetpb.MachineObservation{
		Id: k.Host.Machine, State: connection.Kept, NodeName: k.Host.Name, ReclaimId: instruction, Message: control.Truncate(k.Reason),
	}) {
		r.metrics.Reclaims.WithLabelValues("kept").Inc()
		ctrl.LoggerFrom(ctx).Info("A node cannot be drained", "node", k.Host.Name, "machine", k.Host.Machine, "reclaim", instruction,
			"reason", k.Reason)
	}
}

// uncordon removes the taint, and uncordons the node if this manager cordoned it.
func (r *reclaimer) uncordon(ctx context.Context, cached *corev1.Node) error {
	node := cached.DeepCopy()
	node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return t.Key == fleetv1alpha1.TaintReclaiming
	})
	if _, ours := node.Annotations[annotationCordoned]; ours {
		node.Spec.Unschedulable = false
		delete(node.Annotations, annotationCordoned)
	}
	if err := r.client.Patch(ctx, node, optimistic(cached)); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("uncordoning node %s: %w", node.Name, err))
	}
	r.written.Wrote(node)
	return nil
}

// optimistic returns a patch that fails if the node was changed since: a patch replaces all of its taints.
func optimistic(from *corev1.Node) client.Patch {
	return client.MergeFromWithOptions(from, client.MergeFromWithOptimisticLock{})
}
