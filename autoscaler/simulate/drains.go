package simulate

import (
	"cmp"
	"errors"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/drain"
	drainwire "github.com/drover-sh/drover/internal/drain/wire"
)

// drains carries out the actions of the manager's drain state machine, with its default configuration. It is also its drain.View.
type drains struct {
	c       *cluster
	drainer *drain.Drainer
	feed    drain.Feed
	// tainted has the names of the nodes that are being drained, and of some that are gone.
	tainted map[string]bool
	done    []*drain.Action // for the next step
}

func newDrains(c *cluster) drains {
	var config configv1alpha1.ManagerConfiguration
	config.Default()
	drainer := drain.New(config.Reclaim, drain.DefaultHold)
	drainer.Describe = func(object *corev1.Pod, in fit.Cluster, now time.Time) drain.Resident {
		return c.pod(client.ObjectKeyFromObject(object)).revision.describe(object, in, now)
	}
	return drains{c: c, drainer: drainer, tainted: map[string]bool{}}
}

// receive takes a new state of the feed.
func (d *drains) receive(msg *fleetpb.FeedState) {
	var problems []error
	d.feed, problems = drainwire.FeedFromProto(msg)
	must(errors.Join(problems...))
}

// step steps the state machine, and returns its reports. Results are passed on at once, except after an eviction: the next step has to
// see the pods that replace the evicted ones.
func (d *drains) step() (news []autoscaler.Observation) {
	for {
		out, evicted := d.drainer.Step(d.c.now(), d.feed, d, d.done), false
		d.done = out.Actions
		for _, r := range out.Reports {
			news = append(news, autoscaler.Observation{ID: r.Machine, State: string(r.State), NodeName: r.Node.Name,
				ReclaimID: r.Instruction.ID, Message: r.Refusal})
		}
		for _, a := range out.Actions {
			a.Err = d.carryOut(a)
			evicted = evicted || a.Verb == drain.EvictAll || a.Verb == drain.EvictEach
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
	case drain.Uncordon:
		delete(d.tainted, n.Name)
		d.c.changeNode(n, drain.MarkUncordoned)
	case drain.DryRun, drain.EvictAll, drain.EvictEach:
		for _, object := range a.Pods {
			if p := d.c.pod(client.ObjectKeyFromObject(object)); p != nil && p.UID == object.UID && (err == nil || a.Verb == drain.EvictEach) {
				err = cmp.Or(err, d.c.evict(p, a.Instruction.Cause, a.Verb == drain.DryRun))
			}
		}
	}
	return err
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
		if objects[i] = p.Pod; len(p.claims) > 0 {
			objects[i] = d.c.judge.Devices.WithDevices(p.Pod)
		}
	}
	return objects
}

func (d *drains) WithDevices(node *corev1.Node) *corev1.Node {
	return d.c.withDevices(d.c.nodes[node.Name])
}

func (d *drains) Fit() fit.Cluster {
	return fit.Cluster{Daemons: fit.DaemonsOf(values(list[*appsv1.DaemonSet](d.c.objects)), len(d.c.nodes))}.
		WithVolumes(values(list[*corev1.PersistentVolume](d.c.objects)), values(list[*storagev1.CSINode](d.c.objects)))
}

func values[T any](pointers []*T) (values []T) {
	for _, p := range pointers {
		values = append(values, *p)
	}
	return values
}
