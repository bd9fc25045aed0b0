package pass

import (
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/fence"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/shares"
	"github.com/drover-sh/drover/internal/kueue/victims"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// Snapshot is the input of a pass. The objects belong to a cache, and are not changed.
type Snapshot struct {
	*booking.Cluster
	Now time.Time
	// Random returns numbers in [0, 1) for the jitter of back-offs.
	Random func() float64

	// Checks are Drover's, and ClassChecks the names of those that make ProvisioningRequests.
	Checks          []*checks.Check
	ClassChecks     []string
	Flavors         []kueue.ResourceFlavor
	Topologies      []kueue.Topology
	Queues          []kueue.ClusterQueue
	PriorityClasses []schedulingv1.PriorityClass
	// References looks up the volumes and RuntimeClasses that pods name.
	References podsets.References
	// Fence keeps some pods off Drover's nodes, and leaves them to Karpenter.
	Fence fence.Fence

	// Workloads are all of the cluster.
	Workloads []kueue.Workload
	// Stages has the workloads of JobSets.
	Stages map[types.UID]podsets.Stages

	// Class has the ProvisioningRequests; nil if the cluster does not serve that kind.
	Class booking.Requests
}

// cluster is a snapshot with its indexes.
type cluster struct {
	*Snapshot
	// offerings have their counts without the newer launches in lags.
	offerings     []assess.Offering
	lags          map[string]*inflight.Lag
	flavors       map[string]*kueue.ResourceFlavor
	queues        map[string]*kueue.ClusterQueue
	elastic       *podsets.Elastic
	priorities    podsets.Priorities
	workloadCache *workloadCache
	inputs        *inputs

	nodeByName     func() map[string]*corev1.Node
	nodeTemplates  func() []podneeds.Template
	workloadByName func() map[types.NamespacedName]*kueue.Workload
	owners         func() *workloads.Owners
	podsByWorkload func() map[types.UID][]*corev1.Pod
	podsByNode     func() map[string][]*corev1.Pod
	policies       func() *victims.Cluster
	preemptions    func() preemptions
	reclaimed      func() []*corev1.Node
	// deviceTaints returns the result of podsets.DeviceTaints.
	deviceTaints func() []corev1.Taint
	// withoutWorkloads returns the world without any workload of Kueue.
	withoutWorkloads func() assess.World
	// readyNodes returns the Ready nodes with the room that their pods leave.
	readyNodes func() []*fit.Node
	// nodesAfterJobs returns the Ready nodes with only the pods of services.
	nodesAfterJobs func() []*fit.Node
	unused         unusedReservations
}

func newCluster(s *Snapshot, m *Memory) *cluster {
	c := &cluster{
		Snapshot: s, priorities: podsets.PrioritiesOf(s.PriorityClasses),
		flavors: map[string]*kueue.ResourceFlavor{}, queues: map[string]*kueue.ClusterQueue{},
		unused: unusedReservations{suitable: map[string]sets.Set[string]{}},
	}
	c.nodeByName = sync.OnceValue(c.indexNodes)
	c.nodeTemplates = sync.OnceValue(c.describeNodes)
	c.deviceTaints = sync.OnceValue(func() []corev1.Taint { return podsets.DeviceTaints(s.CachedNodes()) })
	c.workloadByName = sync.OnceValue(c.indexWorkloads)
	c.owners = sync.OnceValue(func() *workloads.Owners { return workloads.OwnersOf(s.Workloads) })
	c.podsByWorkload = sync.OnceValue(c.indexPodsByWorkload)
	c.policies = sync.OnceValue(func() *victims.Cluster { return victims.NewCluster(s.Queues, s.Workloads, c.isChecked) })
	c.preemptions = sync.OnceValue(c.readPreemptions)
	c.reclaimed = sync.OnceValue(c.findReclaimed)
	c.podsByNode = sync.OnceValue(c.indexPodsByNode)
	c.elastic = podsets.NewElastic(s.Pods, func(key types.NamespacedName) *kueue.Workload { return c.workloadByName()[key] })
	c.readyNodes = sync.OnceValue(func() []*fit.Node { return c.Room(booking.IsReady).Members() })
	c.nodesAfterJobs = sync.OnceValue(func() []*fit.Node { return c.readyWith(c.owners().IsService) })
	c.withoutWorkloads = sync.OnceValue(func() assess.World { return c.worldWith(c.readyWith(c.outlastsKueue)) })
	c.readOfferings(m.launches)
	for i := range s.Flavors {
		c.flavors[s.Flavors[i].Name] = &s.Flavors[i]
	}
	for i := range s.Queues {
		c.queues[s.Queues[i].Name] = asWritten(&s.Queues[i])
	}
	c.useCacheOf(m)
	return c
}

func (c *cluster) readOfferings(launches inflight.Launches) {
	c.lags = launches.Compare(c.Available, c.Upcoming, c.CachedNodes())
	for i := range c.Available {
		if c.Available[i].DeletionTimestamp != nil {
			continue
		}
		o := assess.OfferingIn(c.Cluster, &c.Available[i])
		if lag := c.lags[o.Name]; lag != nil && lag.Newer > 0 {
			o.Subtract(lag.Newer)
		}
		c.offerings = append(c.offerings, o)
	}
}

func (c *cluster) indexNodes() map[string]*corev1.Node {
	nodes := map[string]*corev1.Node{}
	for _, n := range c.Nodes() {
		nodes[n.Name] = n
	}
	return nodes
}

func (c *cluster) indexWorkloads() map[types.NamespacedName]*kueue.Workload {
	byName := make(map[types.NamespacedName]*kueue.Workload, len(c.Workloads))
	for i := range c.Workloads {
		wl := &c.Workloads[i]
		byName[types.NamespacedName{Namespace: wl.Namespace, Name: wl.Name}] = wl
	}
	return byName
}

// check returns one of Drover's checks; nil if there is none with the name.
func (c *cluster) check(name string) *checks.Check {
	if i := slices.IndexFunc(c.Checks, func(k *checks.Check) bool { return k.Object.Name == name }); i >= 0 {
		return c.Checks[i]
	}
	return nil
}

// forCapacity reports whether a check is Drover's, or makes ProvisioningRequests.
func (c *cluster) forCapacity(check string) bool {
	return c.check(check) != nil || slices.Contains(c.ClassChecks, check)
}

// asWritten returns a queue with the administrator's quotas. A lowered one does not exclude a flavor: it rises when there is capacity.
func asWritten(cq *kueue.ClusterQueue) *kueue.ClusterQueue {
	if !shares.Concerned(cq) {
		return cq
	}
	written, _ := shares.Written(cq) // package quota reports an error
	return written
}
