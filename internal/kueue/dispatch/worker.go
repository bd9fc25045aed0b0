package dispatch

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/limits"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// States of a workload in a worker's report.
const (
	StateQueued   = "Queued"
	StateWaiting  = "Waiting"
	StateShort    = "Short"
	StateAdmitted = "Admitted"
)

const (
	// reportLife is the age at which a worker's report shows that its manager is not running.
	reportLife = 20 * time.Second
	// maxNodes bounds the nodes of a report, which a worker may state freely.
	maxNodes = 20_000
)

// View is what is known of a worker cluster.
type View struct {
	// ClusterView is the autoscaler's answer, or nil with the error in Err.
	*fleetpb.ClusterView
	Err error
	// Inactive is why Kueue has no connection to the cluster; empty if it has one.
	Inactive string
}

// poolName names a pool: an offering in a domain.
type poolName struct{ offering, domain string }

// machines are numbers of machines by pool.
type machines map[poolName]int32

// key is the name of the pool in a ledger.
func (p poolName) key() string { return strconv.Quote(p.offering) + p.domain }

func (m machines) stock() ledger.Stock {
	out := ledger.Stock{}
	for name, n := range m {
		out[name.key()] = n
	}
	return out
}

func machinesOf(r *fleetpb.Reservation) machines {
	out := machines{}
	for _, m := range r.GetMachines() {
		if m.Count > 0 {
			out[poolName{offering: m.Offering, domain: m.Domain}] += m.Count
		}
	}
	return out
}

func (m machines) rows() (out []*fleetpb.PoolMachines) {
	for name, n := range m {
		out = append(out, &fleetpb.PoolMachines{Offering: name.offering, Domain: name.domain, Count: n})
	}
	slices.SortFunc(out, func(a, b *fleetpb.PoolMachines) int {
		return cmp.Or(cmp.Compare(a.Offering, b.Offering), cmp.Compare(a.Domain, b.Domain))
	})
	return out
}

// pool is a pool as one worker can use it.
type pool struct {
	poolName
	node fit.Node
	// total is the most machines that the worker could ever have.
	total   int32
	unknown bool
	cost    float64
	start   time.Duration
	// limit is how many machines the worker may launch, if something other than its limits keeps it from the free stock.
	limit int32
	// limited: the worker may not launch all of the free stock.
	limited bool
	// limits and totalLimits bound the new machines and total, together with the machines of the worker's other pools.
	limits, totalLimits limits.List
	// choices are the labels whose value is chosen at the launch.
	choices []capacity.Requirement
}

// worker is a worker cluster during one pass.
type worker struct {
	name string
	// unavailable is why it takes no jobs. stateUnknown is true if it is not known whether it works. The jobs that are on their way there then
	// stay.
	unavailable  string
	stateUnknown bool

	// taken has the Ready nodes, and what jobs have assumed of them and of the limits of the pools.
	taken *ledger.Snapshot
	// nodes are the names of the Ready nodes, and states their room over time. coming are the machines that are launched for jobs.
	nodes   []string
	states  map[string][]timeline.State
	coming  []occupied
	devices workerDevices
	// collects: room or stock of the worker is kept for a job that cannot start yet.
	collects bool
	// left is what its machines and the reservations that stay leave of its limits, and totalLeft what they allow without any.
	left, totalLeft limits.Budget
	// charged are the pools with limits in which jobs have taken machines in this pass.
	charged []*pool
	// pools are sorted by the time to start a node, then by price.
	pools        []*pool
	poolOf       map[string]poolName // by the name of a node
	queues       map[string]*queue   // by namespace/name of a LocalQueue
	workloads    map[string]*fleetpb.WorkerWorkload
	reservations map[string]machines
}

type queue struct {
	flavors.Queue
	problem string
}

func newWorker(name string, v View, manager demand.Devices, now time.Time) *worker {
	w := &worker{name: name, taken: newSnapshot(nil, now), states: map[string][]timeline.State{},
		left: limits.Budget{}, totalLeft: limits.Budget{},
		queues: map[string]*queue{}, workloads: map[string]*fleetpb.WorkerWorkload{},
		reservations: map[string]machines{}, poolOf: map[string]poolName{}, devices: newWorkerDevices(v.ClusterView, manager)}
	for _, r := range v.GetReservations() {
		w.reservations[r.Id] = machinesOf(r)
	}
	switch err := w.read(v.ClusterView, now); {
	case v.Inactive != "":
		w.unavailable = "Kueue cannot reach it: " + v.Inactive
	case v.ClusterView == nil:
		w.unavailable = fmt.Sprintf("the autoscaler does not describe it: %v", v.Err)
		w.stateUnknown = true
	case v.Problem != "":
		w.unavailable = v.Problem
	case v.Room == nil:
		w.unavailable = "its manager has not reported its queues and free capacity; it needs kueue.enabled"
		w.stateUnknown = true
	case v.RoomAge.AsDuration() > reportLife:
		w.unavailable = fmt.Sprintf("its manager has not reported for more than %s", reportLife)
	case err != nil:
		w.unavailable = "its report is invalid: " + err.Error()
	}
	return w
}

func (w *worker) read(v *fleetpb.ClusterView, now time.Time) error {
	for i, p := range v.GetPools() {
		node, err := nodeOf(p.Shape)
		if err != nil {
			return fmt.Errorf("pools[%d]: %w", i, err)
		}
		node.Devices = w.devices.ofPool(p, node.Free)
		node.Free = podneeds.Template{Allocatable: node.Free}.Room()
		out := &pool{
			poolName:    poolName{offering: p.Offering, domain: p.Domain},
			node:        node,
			total:       p.Total,
			unknown:     p.StockUnknown,
			cost:        p.Cost,
			start:       p.ProvisioningTime.AsDuration(),
			limit:       math.MaxInt32,
			choices:     wire.RequirementsFromProto(p.Choices),
			limited:     p.Available < p.Free,
			limits:      limitsOf(p.Limits),
			totalLimits: limitsOf(p.TotalLimits),
		}
		if out.limited && (p.Paused || len(p.Limits) == 0) {
			out.limit = p.Available
		}
		w.left.Include(out.limits)
		w.totalLeft.Include(out.totalLimits)
		w.pools = append(w.pools, out)
	}
	slices.SortStableFunc(w.pools, func(a, b *pool) int {
		return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(a.cost, b.cost), cmp.Compare(a.offering, b.offering))
	})
	var nodes []fit.Node
	for i, row := range v.GetRoom().GetNodes() {
		states, err := w.statesOf(row)
		if err != nil {
			return fmt.Errorf("nodes[%d]: %w", i, err)
		}
		node := states[0].Node
		from := slices.IndexFunc(w.pools, func(p *pool) bool { return hasLabels(node.Labels, p.node.Labels) })
		for range min(int(row.Count), maxNodes-len(nodes)) {
			name := "existing-" + strconv.Itoa(len(nodes))
			nodes = append(nodes, named(node, name))
			w.nodes = append(w.nodes, name)
			for _, state := range states {
				w.states[name] = append(w.states[name], timeline.State{From: state.From, Node: named(state.Node, name)})
			}
			if from >= 0 {
				w.poolOf[name] = w.pools[from].poolName
			}
		}
	}
	w.taken = newSnapshot(nodes, now)
	for i, q := range v.GetRoom().GetQueues() {
		read, err := queueOf(q)
		if err != nil {
			return fmt.Errorf("queues[%d]: %w", i, err)
		}
		for _, name := range q.LocalQueues {
			w.queues[name] = read
		}
	}
	for _, wl := range v.GetRoom().GetWorkloads() {
		w.workloads[wl.Name] = wl
	}
	return nil
}

// statesOf returns the room on the nodes of a row: now, and when their pods have ended.
func (w *worker) statesOf(row *fleetpb.FreeRoom) ([]timeline.State, error) {
	node, err := nodeOf(row.GetShape())
	node.Devices = w.devices.ofNode(row)
	states := []timeline.State{{Node: node}}
	if err != nil || row.GetLater() == nil {
		return states, err
	}
	node, err = nodeOf(&fleetpb.NodeShape{Labels: node.Labels, Taints: row.Shape.GetTaints(), Resources: row.Later.GetShape().GetResources()})
	node.Devices = w.devices.ofNode(row.Later)
	return append(states, timeline.State{From: row.LaterTime.AsTime(), Node: node}), err
}

// newSnapshot starts a pass on some nodes. The ledger is new in each pass, as the autoscaler keeps the dispatcher's reservations.
func newSnapshot(nodes []fit.Node, now time.Time) *ledger.Snapshot {
	return ledger.New().Begin(ledger.Nodes{Ready: nodefit.New(nodes).Members()}, now)
}

// usable returns the pools whose nodes have room for one of the pods.
func (w *worker) usable(sets []nodefit.PodSet) []*pool {
	return slices.DeleteFunc(launchedFor(sets, w.pools), func(from *pool) bool { return maxPodsOn(&from.node, sets) == 0 })
}

// free returns the Ready nodes with room for one of the pods, which are gone by some time.
func (w *worker) free(sets []nodefit.PodSet, end time.Time) *nodefit.Room {
	return w.taken.EndingBy(end).For("", sets).Ready()
}

// assume takes room on the given nodes for as many pods as fit. Jobs that end before lentUntil may use it meanwhile.
func (w *worker) assume(on *nodefit.Room, room nodefit.ReservedRoom, lentUntil time.Time) nodefit.Placement {
	assumed := []nodefit.Placement{on.TakeReserved(room)}
	nodefit.GiveBackAll(assumed)
	w.taken.Assume(ledger.Assumption{Room: assumed, LendsUntil: lentUntil})
	return assumed[0]
}

func hasLabels(node, some map[string]string) bool {
	return labels.ValidatedSetSelector(some).Matches(labels.Set(node))
}

// machinesFor returns the machines on which the pods of a placement run: the new ones, and the existing ones of the worker's pools.
func (w *worker) machinesFor(p *placement) machines {
	out := machines{}
	maps.Copy(out, p.machines)
	for _, name := range p.nodes {
		if from, known := w.poolOf[name]; known {
			out[from]++
		}
	}
	return out
}

func nodeOf(shape *fleetpb.NodeShape) (fit.Node, error) {
	resources, err := capacity.ParseResources(shape.GetResources())
	if err != nil {
		return fit.Node{}, err
	}
	taints, err := wire.TaintsFromProto(shape.GetTaints())
	return fit.Cluster{}.New("", shape.GetLabels(), taints, resources), err
}

// named returns a node with a host name of its own.
func named(n fit.Node, name string) fit.Node {
	n.Name = name
	n.Labels = labels.Merge(n.Labels, labels.Set{corev1.LabelHostname: name})
	return n
}

func queueOf(in *fleetpb.WorkerQueue) (*queue, error) {
	out := &queue{Queue: flavors.Queue{Flavors: map[string]*kueue.ResourceFlavor{}}, problem: in.Problem}
	for _, g := range in.Groups {
		var group kueue.ResourceGroup
		for _, name := range g.Resources {
			group.CoveredResources = append(group.CoveredResources, corev1.ResourceName(name))
		}
		for _, f := range g.Flavors {
			taints, err := wire.TaintsFromProto(f.NodeTaints)
			if err != nil {
				return nil, fmt.Errorf("flavor %s: %w", f.Name, err)
			}
			flavor := &kueue.ResourceFlavor{Spec: kueue.ResourceFlavorSpec{NodeLabels: f.NodeLabels, NodeTaints: taints}}
			for _, t := range f.Tolerations {
				toleration, err := wire.TolerationFromProto(t)
				if err != nil {
					return nil, fmt.Errorf("flavor %s: %w", f.Name, err)
				}
				flavor.Spec.Tolerations = append(flavor.Spec.Tolerations, toleration)
			}
			flavor.Name = f.Name
			out.Flavors[f.Name] = flavor
			group.Flavors = append(group.Flavors, kueue.FlavorQuotas{Name: kueue.ResourceFlavorReference(f.Name)})
		}
		out.Groups = append(out.Groups, group)
	}
	return out, nil
}
