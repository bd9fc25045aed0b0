package scaledown

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/capacity/wire"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal/drain"
)

const (
	clusterID = "main"
	mebi      = int64(1) << 20
	gibi      = int64(1) << 30
	// launchTime is how long a node takes to be Ready.
	launchTime = 5 * time.Second
)

// shape is a type of pod.
type shape struct {
	template *corev1.Pod
	profile  capacity.Profile
	id       string
	share    int // of 500 pods
}

func shapeOf(milliCPU, mebibytes int64, share int) shape {
	// With "pods" as a request, the scheduler below needs no other rule for a node's limit of pods.
	pod := builders.Pod("default", "").Requests("cpu", fmt.Sprint(milliCPU, "m"), "memory", fmt.Sprint(mebibytes, "Mi"), "pods", "1").
		Owner("ReplicaSet", "web").Obj()
	p := capacity.ProfileOfPod(pod)
	return shape{template: pod, profile: p, id: p.ID(), share: share}
}

// shapes are many small pods and a few large ones, with much memory or many cores.
var shapes = []shape{
	shapeOf(100, 200, 96), shapeOf(250, 512, 85), shapeOf(500, 1<<10, 70), shapeOf(500, 2<<10, 60),
	shapeOf(1000, 2<<10, 50), shapeOf(1000, 4<<10, 45), shapeOf(2000, 4<<10, 30), shapeOf(2000, 8<<10, 20),
	shapeOf(4000, 8<<10, 16), shapeOf(4000, 16<<10, 10), shapeOf(4000, 60<<10, 9), shapeOf(15000, 28<<10, 9),
}

// Prices per hour of a core and of a gigabyte, for all instance types.
const corePrice, gigabytePrice = 0.025, 0.001

func priceOf(r capacity.Resources) float64 {
	return float64(r[corev1.ResourceCPU])/1000*corePrice + float64(r[corev1.ResourceMemory])/1e9*gigabytePrice
}

// offerings are 36 instance types in three zones, with 2, 4 and 8 GiB for each core, and 1 to 256 cores.
func offerings() (list []provider.Offering) {
	for _, family := range []struct {
		name  string
		ratio int64
	}{{"c", 2}, {"s", 4}, {"m", 8}} {
		for _, cores := range []int64{1, 2, 4, 8, 16, 32, 48, 64, 96, 128, 192, 256} {
			size := capacity.Resources{corev1.ResourceCPU: cores * 1000, corev1.ResourceMemory: cores * family.ratio * gibi}
			o := provider.Offering{Availability: "High", InstanceType: fmt.Sprintf("%s-%dx", family.name, cores)}
			o.Name, o.Cost = o.InstanceType, priceOf(size)
			o.Labels = map[string]string{corev1.LabelInstanceTypeStable: o.Name}
			o.Allocatable = size.Sub(capacity.Resources{corev1.ResourceCPU: 100, corev1.ResourceMemory: 10 * mebi})
			o.Allocatable[corev1.ResourcePods] = min(16*cores, 1024)
			for _, zone := range []string{"a", "b", "c"} {
				o.Domains = append(o.Domains, capacity.Domain{Name: zone, Available: 1000,
					Labels: map[string]string{corev1.LabelTopologyZone: zone}})
			}
			list = append(list, o)
		}
	}
	return list
}

type pod struct {
	object *corev1.Pod
	shape  int
	node   *node
	moves  []string // machines and times of its evictions
	wait   time.Duration
}

type node struct {
	provider.Request
	cost    float64
	plan    map[string]int32 // what the machine was launched for
	readyAt time.Time
	object  *corev1.Node
	free    capacity.Resources
	pods    map[string]*pod
}

func (n *node) ready() bool { return capacity.IsReady(n.object) }

// cluster simulates everything except for the engine.
type cluster struct {
	// retiring has the machines that the feed lists so.
	retiring map[string]bool
	t        testing.TB
	now      time.Time
	engine   *autoscaler.Engine
	drainer  *drain.Drainer
	random   *rand.Rand
	pods     []*pod
	nodes    map[string]*node
	order    []*node
	prices   map[string]float64
	sequence uint64
	ids      int

	launched, reclaimed, evictions int
	log                            []string
}

var epoch = time.Date(2026, 4, 14, 10, 30, 0, 0, time.UTC)

func newCluster(t testing.TB, seed uint64) *cluster {
	c := &cluster{t: t, now: epoch, random: rand.New(rand.NewPCG(seed, 0)), nodes: map[string]*node{}, prices: map[string]float64{}}
	c.engine = autoscaler.NewEngine(autoscaler.PolicyFrom(configv1alpha1.PolicyConfig{}), plan.Fleet, func() string {
		c.ids++
		return fmt.Sprintf("%010d", c.ids)
	})
	var manager configv1alpha1.ManagerConfiguration
	manager.Default()
	c.drainer = drain.New(manager.Reclaim, drain.DefaultHold)
	sold := offerings()
	for _, o := range sold {
		c.prices[o.Name] = o.Cost
	}
	c.engine.SetOfferings(c.now, sold)
	return c
}

func (c *cluster) notef(format string, args ...any) {
	c.log = append(c.log, fmt.Sprintf("%s ", c.now.Sub(epoch))+fmt.Sprintf(format, args...))
}

func (c *cluster) create(pods int) {
	sum, given := 0, 0
	for i, s := range shapes {
		sum += s.share
		for ; given < sum*pods/500; given++ {
			object := s.template.DeepCopy()
			object.Name, object.CreationTimestamp.Time = fmt.Sprintf("p%05d", given), c.now
			c.pods = append(c.pods, &pod{object: object, shape: i})
		}
	}
}

// remove deletes a random part of the pods.
func (c *cluster) remove(share float64) {
	c.random.Shuffle(len(c.pods), func(i, j int) { c.pods[i], c.pods[j] = c.pods[j], c.pods[i] })
	n := int(float64(len(c.pods)) * share)
	for _, p := range c.pods[:n] {
		c.unbind(p)
	}
	c.pods = slices.Clone(c.pods[n:])
}

func (c *cluster) bind(p *pod, n *node) {
	p.node, n.pods[p.object.Name] = n, p
	p.wait = max(p.wait, c.now.Sub(p.object.CreationTimestamp.Time))
	n.free = n.free.Sub(shapes[p.shape].profile.Resources)
}

func (c *cluster) unbind(p *pod) {
	if n := p.node; n != nil {
		delete(n.pods, p.object.Name)
		n.free = n.free.Add(shapes[p.shape].profile.Resources)
		p.node = nil
	}
}

func (c *cluster) pending() (list []*pod) {
	for _, p := range c.pods {
		if p.node == nil {
			list = append(list, p)
		}
	}
	return list
}

// schedule binds pending pods in random order: to a node that was launched for their shape, or else to the fullest node.
func (c *cluster) schedule() {
	waiting := c.pending()
	c.random.Shuffle(len(waiting), func(i, j int) { waiting[i], waiting[j] = waiting[j], waiting[i] })
	for _, p := range waiting {
		s := shapes[p.shape]
		var best *node
		score := math.Inf(-1)
		for _, n := range c.order {
			if !n.ready() || n.object.Spec.Unschedulable || !s.profile.Resources.Fits(n.free) {
				continue
			}
			used := 0.0
			for _, r := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
				used += 1 - float64(n.free[r]-s.profile.Resources[r])/float64(n.Allocatable[r])
			}
			if n.plan[s.id] > 0 {
				used += 10
			}
			if c.retiring[n.ID] {
				used -= 20 // its taint outweighs the other scores
			}
			if used > score {
				best, score = n, used
			}
		}
		if best != nil {
			best.plan[s.id]--
			c.bind(p, best)
		}
	}
}

// rollUp sends the roll-up to the engine, with the pods on each machine if there is a survey.
func (c *cluster) rollUp() {
	count, pending := make([]int32, len(shapes)), make([]int32, len(shapes))
	for _, p := range c.pods {
		count[p.shape]++
		if p.node == nil {
			pending[p.shape]++
		}
	}
	var snapshot capacity.Snapshot
	for i, s := range shapes {
		if count[i] > 0 {
			snapshot.Needs = append(snapshot.Needs, capacity.Need{ID: s.id, Profile: s.profile, Count: count[i], Pending: pending[i]})
		}
	}
	message := wire.SnapshotToProto(snapshot)
	if c.engine.Feed(c.now, clusterID).Survey {
		standing := map[string]map[string]int32{}
		for _, n := range c.order {
			standing[n.ID] = map[string]int32{}
			for _, p := range n.pods {
				standing[n.ID][shapes[p.shape].id]++
			}
		}
		message.Standing = wire.StandingToProto(standing)
	}
	c.sequence++
	message.ClusterId, message.Session, message.Sequence = clusterID, "s", c.sequence
	data, err := proto.Marshal(message)
	if err != nil {
		c.t.Fatal(err)
	}
	received := &fleetpb.ClusterCapacityNeeds{}
	if err := proto.Unmarshal(data, received); err != nil {
		c.t.Fatal(err)
	}
	r, err := autoscaler.RollUpFromProto(received)
	if err != nil {
		c.t.Fatal(err)
	}
	c.engine.RollUp(c.now, r)
}

// autoscale makes a plan and carries out the actions of the engine.
func (c *cluster) autoscale() {
	for due := c.engine.PassDue(); !due.IsZero() && !due.After(c.now); due = c.engine.PassDue() {
		c.engine.Pass(c.now)
	}
	work, _ := c.engine.Ready(c.now)
	for _, w := range work {
		c.engine.Done(c.now, w, nil)
		for _, call := range w.Calls {
			c.engine.Accepted(c.now, call, nil)
			for _, r := range call.Requests {
				if call.Launch {
					c.launch(r)
				}
			}
			if call.Launch {
				continue
			}
			ended := call.Requests[0].Ref
			if n := c.nodes[ended.ID]; n != nil {
				if len(n.pods) > 0 {
					c.t.Fatalf("%s: machine %s is terminated with %d pods", c.now.Sub(epoch), ended.ID, len(n.pods))
				}
				delete(c.nodes, ended.ID)
				c.order = slices.DeleteFunc(c.order, func(o *node) bool { return o == n })
				c.reclaimed++
			}
			c.engine.Event(c.now, provider.Event{Type: provider.Terminated, Ref: ended})
		}
	}
	for _, n := range c.engine.Notes() {
		c.notef("%s", n)
	}
}

func (c *cluster) launch(r provider.Request) {
	if c.nodes[r.ID] != nil {
		return
	}
	n := &node{Request: r, cost: c.prices[r.Offering], readyAt: c.now.Add(launchTime), free: r.Allocatable.Clone(),
		pods: map[string]*pod{}, plan: map[string]int32{}, object: builders.Node(r.ID).Machine(r.ID).Obj()}
	maps.Copy(n.object.Labels, r.Labels)
	n.object.Status.Allocatable = r.Allocatable.List()
	c.nodes[r.ID] = n
	c.order = append(c.order, n)
	c.launched++
	c.engine.Event(c.now, provider.Event{Type: provider.Launched, Ref: r.Ref, ProviderID: r.ID, NodeName: r.ID})
}

// run advances the time.
func (c *cluster) run(d time.Duration) {
	for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(time.Second) {
		c.schedule()
		c.rollUp()
		c.autoscale()
		c.manage()
		c.autoscale()
	}
}

func (c *cluster) price() (sum float64) {
	for _, n := range c.nodes {
		sum += n.cost
	}
	return sum
}

// bound returns a lower bound for the price of the pods' machines.
func (c *cluster) bound() (sum float64) {
	for _, p := range c.pods {
		sum += priceOf(shapes[p.shape].profile.Resources)
	}
	return sum
}

func (c *cluster) status() string {
	wait := time.Duration(0)
	for _, p := range c.pods {
		wait = max(wait, p.wait)
	}
	return fmt.Sprintf("%d pods, %d pending, %d nodes, $%.2f (%.3f of the bound), %d launched, %d reclaimed, %d evictions, longest "+
		"wait %s", len(c.pods), len(c.pending()), len(c.nodes), c.price(), c.price()/c.bound(), c.launched, c.reclaimed, c.evictions, wait)
}
