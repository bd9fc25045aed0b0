package simulate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/demand/clusterstate"
	"github.com/drover-sh/drover/internal/removal/convert"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// drains carries out the actions of the manager's drain state machine, with its default configuration. It is also its drain.View.
type drains struct {
	c       *cluster
	drainer *drain.Drainer
	feed    *drain.Feed
	// tainted has the names of the nodes that are being drained, and of some that are gone.
	tainted map[string]bool
	// closed is the same for the nodes that are closed.
	closed map[string]bool
	// steered has the nodes that a successor is kept off, and some that were.
	steered []*node
	// released has the pods that are released, and some that are gone.
	released []*pod
	done     []*drain.Action // for the next step
	// successors is from the last step.
	successors *fleetpb.Successors
}

// restart begins with a new state machine.
func (d *drains) restart() {
	c := d.c
	var config configv1alpha1.ManagerConfiguration
	config.Default()
	drainer := drain.New(config.Reclaim, drain.DefaultHold)
	drainer.Describe = func(object *corev1.Pod, in fit.Cluster, now time.Time) drain.Resident {
		return c.pod(client.ObjectKeyFromObject(object)).revision.describe(object, in, now)
	}
	d.drainer = drainer
	d.feed = nil
	d.done = nil
	d.successors = nil
}

// receive takes a new state of the feed.
func (d *drains) receive(msg *fleetpb.FeedState) {
	feed, problems := convert.FeedFromProto(msg)
	d.feed = &feed
	must(errors.Join(problems...))
}

// step steps the state machine, and returns its reports. Results are passed on at once, except after a change of pods: the next step
// has to see what their controllers do.
func (d *drains) step() (news []rollups.Observation) {
	feed, _ := drain.InEffect(d.feed, d.c.now().Sub(d.c.manager.receivedAt)) // each heartbeat causes a step
	if feed == nil {
		return nil
	}
	for {
		out := d.drainer.Step(d.c.now(), *feed, d, d.done)
		evicted := false
		d.done = out.Actions
		if successors := convert.SuccessorsToProto(out.Successors); !proto.Equal(successors, d.successors) {
			d.successors = successors
		}
		for _, r := range out.Reports {
			news = append(news, rollups.Observation{ID: r.Machine, State: string(r.State), NodeName: r.Node.Name,
				ReclaimID: r.Instruction.ID, Message: r.Refusal})
		}
		for _, a := range out.Actions {
			a.Err = d.carryOut(a)
			evicted = evicted || a.Verb == drain.EvictAll || a.Verb == drain.EvictEach || a.Verb == drain.Release || a.Verb == drain.Restore
		}
		switch {
		case evicted:
			d.c.wake()
		case len(d.done) > 0:
			continue
		case !out.Next.IsZero():
			d.c.wakeAfter(out.Next.Sub(d.c.now()))
		}
		return news
	}
}

// carryOut carries out an action. A simulated cluster has no admission policies, and no cache that Confirm would bypass.
func (d *drains) carryOut(a *drain.Action) (err error) {
	switch n := d.c.nodes[a.Node.Name]; a.Verb {
	case drain.Cordon:
		d.tainted[n.Name] = true
		d.c.changeNode(n, func(node *corev1.Node) { drain.MarkCordoned(node, a.Instruction.ID, d.c.now()) })
	case drain.Close:
		d.closed[n.Name] = true
		d.c.changeNode(n, drain.MarkClosed)
	case drain.Steer:
		d.steered = append(d.steered, n)
		d.c.changeNode(n, drain.MarkSteered)
	case drain.Unsteer:
		d.c.changeNode(n, drain.MarkUnsteered)
	case drain.Confirm:
		// Unlike changeNode, this lets no pending pod be tried again, as a scheduler ignores the annotation.
		n.Node = n.DeepCopy()
		drain.MarkDrained(n.Node)
		d.c.objects.set(n.Node)
	case drain.Exclude: // there are no load balancers
	case drain.Uncordon, drain.Reopen:
		delete(d.tainted, n.Name)
		d.c.changeNode(n, drain.MarkUncordoned)
	case drain.Release, drain.Restore:
		for _, object := range a.Pods {
			d.hand(d.c.pod(client.ObjectKeyFromObject(object)), a.Verb)
		}
	case drain.DryRun, drain.EvictAll, drain.EvictEach:
		for _, object := range a.Pods {
			if p := d.c.pod(client.ObjectKeyFromObject(object)); p != nil && p.UID == object.UID && (err == nil || a.Verb == drain.EvictEach) {
				err = cmp.Or(err, d.c.evict(p, a.Instruction.Cause, a.Verb == drain.DryRun))
			}
		}
	}
	return err
}

// hand releases a pod from its ReplicaSet, or restores it.
func (d *drains) hand(p *pod, verb drain.Verb) {
	d.c.change(p, func(pod *corev1.Pod) {
		pod.ObjectMeta = *pod.ObjectMeta.DeepCopy()
		if verb == drain.Restore {
			drain.MarkRestored(pod)
			return
		}
		drain.MarkReleased(pod, &metav1.OwnerReference{APIVersion: "apps/v1", Kind: kindDeployment, Name: p.workload.Name}, p.node.Node)
		d.released = append(d.released, p)
	})
	d.c.moves++
	p.workload.touch()
}

func (d *drains) Released() []*corev1.Pod {
	d.released = slices.DeleteFunc(d.released, func(p *pod) bool { return isGone(p) || !drain.Released(p.Pod) })
	return d.withDevices(d.released)
}

// PodsOf relies on the names of workloads being unique in the cluster.
func (d *drains) PodsOf(workload eviction.Workload) (pods []*corev1.Pod) {
	if w := d.c.workloads.byName[workload.Name]; w != nil {
		for _, p := range w.pods {
			if !isGone(p) {
				pods = append(pods, p.Pod)
			}
		}
	}
	return pods
}

func (d *drains) Evictions() eviction.Cluster {
	cluster := clusterstate.ForEvictions(context.Background(), d.c.objects, nil, must) // there are no gangs of Volcano or KAI
	// A drain calls these three functions for each pod in each step. The copies that a client.Reader makes would slow a simulation by about 6%.
	cluster.Deployment = finderOf[*appsv1.Deployment](d.c.objects)
	cluster.StatefulSet = finderOf[*appsv1.StatefulSet](d.c.objects)
	cluster.Budgets = func(namespace string) []*policyv1.PodDisruptionBudget { return d.c.budgets.byNamespace[namespace] }
	return cluster
}

// finderOf returns a function that finds a stored object of a kind, or returns nil.
func finderOf[T client.Object](o *objects) func(namespace, name string) T {
	return func(namespace, name string) T {
		object, _ := get[T](o, namespace, name)
		return object
	}
}

func (d *drains) Tainted() (nodes []*corev1.Node) {
	for name := range d.tainted {
		if n := d.c.nodes[name]; n != nil {
			nodes = append(nodes, n.Node)
		} else {
			delete(d.tainted, name)
		}
	}
	return nodes
}

func (d *drains) Steered() (nodes []*corev1.Node) {
	d.steered = slices.DeleteFunc(d.steered, func(n *node) bool { return d.c.nodes[n.Name] != n || !drain.Steered(n.Node) })
	for _, n := range d.steered {
		nodes = append(nodes, n.Node)
	}
	return nodes
}

func (d *drains) Closed() (nodes []*corev1.Node) {
	for name := range d.closed {
		if n := d.c.nodes[name]; n != nil && drain.Closed(n.Node) {
			nodes = append(nodes, n.Node)
		} else {
			delete(d.closed, name)
		}
	}
	return nodes
}

// Attached returns none: a simulated volume is detached when its pod has stopped.
func (d *drains) Attached(string) []string { return nil }

func (d *drains) Node(name string) *corev1.Node {
	if n := d.c.nodes[name]; n != nil {
		return n.Node
	}
	return nil
}

func (d *drains) Nodes() (nodes []*corev1.Node) {
	for _, n := range d.c.nodes {
		nodes = append(nodes, n.Node)
	}
	return nodes
}

func (d *drains) PodsOn(node string) []*corev1.Pod { return d.withDevices(d.c.nodes[node].pods) }

func (d *drains) Pending() []*corev1.Pod {
	return d.withDevices(slices.Concat(d.c.waiting, d.c.daemons.pending()))
}

func (d *drains) withDevices(pods []*pod) []*corev1.Pod {
	objects := make([]*corev1.Pod, len(pods))
	for i, p := range pods {
		objects[i] = p.Pod
		if len(p.claims) > 0 {
			objects[i] = d.c.judge.Devices.WithDevices(p.Pod)
		}
	}
	return objects
}

func (d *drains) WithDevices(node *corev1.Node) *corev1.Node {
	return d.c.withDevices(d.c.nodes[node.Name])
}

func (d *drains) Fit() fit.Cluster {
	free := allocation.OfNodes(d.c.classes(), d.c.judge.Devices.Claim, func(node string) []*resourcev1.ResourceSlice { return d.c.nodes[node].devices })
	return fit.Cluster{Daemons: fit.DaemonsOf(values(list[*appsv1.DaemonSet](d.c.objects)), len(d.c.nodes)), Devices: free}.
		WithVolumes(values(list[*corev1.PersistentVolume](d.c.objects)), values(list[*storagev1.CSINode](d.c.objects)))
}

func values[T any](pointers []*T) (values []T) {
	for _, p := range pointers {
		values = append(values, *p)
	}
	return values
}
