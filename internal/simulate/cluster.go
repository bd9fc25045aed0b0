package simulate

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/fromscheduler"
	"github.com/drover-sh/drover/internal/removal/convert"
)

const (
	// namespace of the workloads and objects that name none.
	namespace = metav1.NamespaceDefault
	// reaction is how long a cluster's controllers take to react to a change.
	reaction = 250 * time.Millisecond
)

// cluster has the nodes and pods of a simulated cluster, and the controllers that change them.
type cluster struct {
	Cluster
	agenda *agenda
	record recorder
	watch  watch
	random *rand.Rand
	// react runs the controllers. due: it is on the agenda. alarm is the time of the last call of wake that wakeAfter has planned.
	react func()
	due   bool
	alarm time.Time

	objects *objects
	nodes   map[string]*node
	pods    map[types.NamespacedName]*pod
	created int
	// readyPods counts those of the pods that are in the phase ready.
	readyPods int
	// moves counts the changes that a survey or the room on static nodes may show.
	moves int
	// waiting has the pods of workloads without a node, in the order in which the scheduler tries them.
	waiting []*pod
	// retry: the cluster has changed since the waiting pods were last tried.
	retry bool
	// stalledUntil is the time before which the scheduler tries no pod.
	stalledUntil time.Time
	faults       faults

	scheduler   *scheduler
	judge       *demand.Judge
	workloads   workloads
	daemons     daemons
	budgets     budgets
	manager     *manager
	drains      drains
	nominations nominations
	marks       marks
	rollup      *podneeds.Rollup
	// feed is the last one that this manager has received. published is the last one of any manager: its objects outlast a restart.
	feed, published *fleetpb.FeedState
	needs           needNames
}

type node struct {
	*corev1.Node
	// machine and offering are empty for a static node.
	machine, offering string
	behaviour         *NodeBehaviour
	devices           []*resourcev1.ResourceSlice
	hardware          *allocation.Hardware
	pods              []*pod
	// allocatable and drained are what the manager has last reported.
	allocatable capacity.Resources
	drained     bool
	// outages counts the faults that make it unreachable. reportedAt is when the manager last said so.
	outages    int
	reportedAt time.Time
	// crashed: its machine has ended, and only the manager deletes it.
	crashed bool
	// expiresAt is when it is older than the policy allows; zero: never.
	expiresAt time.Time
}

// empty reports whether the node has only pods of DaemonSets.
func (n *node) empty() bool {
	return !slices.ContainsFunc(n.pods, func(p *pod) bool { return p.workload != nil })
}

func newCluster(ctx context.Context, in Cluster, seed uint64, agenda *agenda, record recorder) (*cluster, error) {
	c := &cluster{
		Cluster: in, agenda: agenda, record: record, objects: newObjects(),
		random: rand.New(rand.NewPCG(seed, uint64(len(in.ID)))), //nolint:gosec // a simulation has to be reproducible
		pods:   map[types.NamespacedName]*pod{}, nodes: map[string]*node{}, needs: needNames{},
	}
	c.workloads = workloads{c: c, byName: map[string]*workload{}}
	c.budgets = budgets{byName: map[types.NamespacedName]*budget{}, byNamespace: map[string][]*policyv1.PodDisruptionBudget{}}
	c.daemons = daemons{c: c}
	c.drains = drains{c: c, tainted: map[string]bool{}, closed: map[string]bool{}}
	c.manager = &manager{}
	var err error
	if c.scheduler, err = newScheduler(ctx, in.Scheduler, c.objects, c.random, agenda); err != nil {
		return nil, err
	}
	c.judge = fromscheduler.JudgeOf(c.scheduler.framework)
	c.judge.DaemonSets = c.daemons.in // as in the back-stop
	c.newManager()
	c.feedRollup()
	c.objects.addNamespace(namespace)
	for _, raw := range in.Objects {
		if err := c.apply(raw); err != nil {
			return nil, err
		}
	}
	if err := c.countHeadroom(); err != nil {
		return nil, err
	}
	for i, group := range in.StaticNodes {
		allocatable := corev1.ResourceList{corev1.ResourcePods: resource.MustParse("110")}
		maps.Copy(allocatable, group.Allocatable)
		for j := range group.Count {
			c.addNode(&node{behaviour: &NodeBehaviour{}, Node: &corev1.Node{
				ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("static-%d-%d", i+1, j+1), Labels: group.Labels},
				Spec:       corev1.NodeSpec{Taints: group.Taints},
				Status:     corev1.NodeStatus{Allocatable: allocatable},
			}})
			// The bound is for the requests that exceed the room of the static nodes.
			c.record(func(f *figures) { f.request(capacity.Resources{}.Sub(capacity.ResourcesOf(allocatable))) })
		}
	}
	return c, nil
}

func (c *cluster) now() time.Time { return c.agenda.now }

// wake makes the controllers react to a change.
func (c *cluster) wake() {
	if !c.due {
		c.due = true
		c.agenda.after(reaction, func() { c.due = false; c.react() })
	}
}

// wakeAfter makes the controllers react after d, or earlier. The caller asks again in each reaction.
func (c *cluster) wakeAfter(d time.Duration) {
	if at := c.now().Add(d); !c.alarm.After(c.now()) || at.Before(c.alarm) {
		c.alarm = at
		c.agenda.after(d, c.wake)
	}
}

// reschedule makes the scheduler try the waiting pods again, after a node or another object has changed.
func (c *cluster) reschedule() {
	c.moves++
	c.retry = true
	c.wake()
}

// reservationsChanged is for a change that may reserve a static node, or end that. The real manager sends it with its next periodic roll-up.
func (c *cluster) reservationsChanged() {
	if len(c.StaticNodes) > 0 {
		c.moves++
		c.wake()
	}
}

// reconcile runs the controllers of Kubernetes once.
func (c *cluster) reconcile(ctx context.Context) error {
	managed := !c.faults.has(managerDown)
	if managed && c.feed != nil {
		c.marks.step()
	}
	c.daemons.roll()
	c.workloads.sync()
	if managed && c.feed != nil {
		c.nominations.step()
	}
	if left := c.stalledUntil.Sub(c.now()); left > 0 {
		c.wakeAfter(left)
		return nil
	}
	return c.schedule(ctx)
}

// stallScheduler makes the scheduler try no pod for a time.
func (c *cluster) stallScheduler(d time.Duration) {
	if until := c.now().Add(d); until.After(c.stalledUntil) {
		c.stalledUntil = until
	}
}

// apply creates or changes an object.
func (c *cluster) apply(raw json.RawMessage) error {
	object, err := decode(raw)
	if err != nil {
		return err
	}
	c.objects.apply(object)
	switch o := object.(type) {
	case *appsv1.DaemonSet:
		c.daemons.apply(o)
	case *policyv1.PodDisruptionBudget:
		c.budgets.apply(o, c.pods).publish(c.rollup)
	case *allocation.TaintRule:
		c.manager.heard = false
		for _, n := range c.sortedNodes() {
			c.storeSlices(n.devices)
		}
	case *resourcev1.DeviceClass:
		c.manager.heard = false
		for _, n := range c.sortedNodes() {
			c.changeNode(n, func(*corev1.Node) {}) // its driver takes over the devices
		}
	}
	c.reschedule()
	return nil
}

// addNode adds a Ready node with the pods of its DaemonSets.
func (c *cluster) addNode(n *node) {
	n.Labels = labels.Merge(labels.Set{corev1.LabelOSStable: "linux"}, n.Labels)
	n.Labels[corev1.LabelHostname] = n.Name
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue,
		LastTransitionTime: metav1.NewTime(c.now())}}
	c.nodes[n.Name] = n
	if len(n.behaviour.AttachLimits) > 0 {
		c.objects.set(csiNodeOf(n))
	}
	if len(n.behaviour.Rejects) > 0 {
		c.scheduler.refuses = c.refuses
	}
	c.publishListed(n)
	c.scheduler.cache.AddNode(c.scheduler.logger, n.Node)
	c.storeNode(n)
}

func (c *cluster) changeNode(n *node, change func(*corev1.Node)) {
	before := n.Node
	n.Node = before.DeepCopy()
	change(n.Node)
	if convert.Differ(before, n.Node) {
		c.manager.heard = false
	}
	c.publishListed(n)
	c.scheduler.cache.UpdateNode(c.scheduler.logger, before, n.Node)
	c.storeNode(n)
}

func (c *cluster) storeNode(n *node) {
	c.objects.set(n.Node)
	if n.machine != "" {
		c.manager.changed[n.Name] = n
		c.marks.marker.Touch(n.Name)
	}
	c.daemons.startOn(n)
	c.reschedule()
}

// removeNode removes a node. The pods of workloads stay until Kubernetes collects them.
func (c *cluster) removeNode(n *node) {
	c.daemons.forget(n)
	for _, p := range c.waiting {
		if p.chosen == n {
			p.unreserve()
			c.endProvisioning(p)
		}
	}
	for _, p := range slices.Clone(n.pods) {
		if p.workload == nil {
			c.removePod(p)
			continue
		}
		losePod(c, p)
		c.agenda.after(orphanedFor, func() { c.removePod(p) })
	}
	delete(c.nodes, n.Name)
	delete(c.manager.changed, n.Name)
	if n.dead() {
		c.manager.heard = false
	}
	n.outages++ // no kubelet starts or stops its pods
	c.objects.remove(n.Node)
	c.objects.remove(csiNodeOf(n))
	for _, slice := range n.devices {
		c.objects.remove(slice)
	}
	must(c.scheduler.cache.RemoveNode(c.scheduler.logger, n.Node))
	c.reschedule()
}

func (c *cluster) sortedNodes() []*node {
	nodes := make([]*node, 0, len(c.nodes))
	for _, name := range slices.Sorted(maps.Keys(c.nodes)) {
		nodes = append(nodes, c.nodes[name])
	}
	return nodes
}

// withDevices returns the node with its devices as resources, like Drover's manager sees it.
func (c *cluster) withDevices(n *node) *corev1.Node {
	if len(n.devices) == 0 {
		return n.Node
	}
	return demand.NodeWithDevices(n.Node, n.devices, list[*resourcev1.DeviceClass](c.objects))
}

// must is for errors that only a defect of the simulator can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
