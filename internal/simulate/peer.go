package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
)

// peer connects a cluster and the cloud to another autoscaler, for benchmarks. Drover's autoscaler and manager do not run.
type peer struct {
	s   *simulation
	c   *cluster
	ask PeerFunc
	// next collects the changes for the next turn.
	next PeerTurn
	// budgets has the status that the peer knows.
	budgets map[*budget]policyv1.PodDisruptionBudgetStatus
}

// checkForPeer rejects the scenarios with changes that a peer would not learn of.
func checkForPeer(scenario *Scenario) error {
	if len(scenario.Clusters) != 1 || scenario.Clusters[0].Scheduler == schedulerDrover {
		return errors.New("another autoscaler needs one cluster with kube-scheduler")
	}
	if scenario.Karpenter != nil {
		return errors.New("karpenter: another autoscaler gets no NodePools")
	}
	for i, e := range scenario.Events {
		if e.Create == nil && e.Scale == nil && e.Rollout == nil && e.Delete == nil {
			return fmt.Errorf("events[%d]: with another autoscaler, an event can only change a workload", i)
		}
	}
	return nil
}

func newPeer(ctx context.Context, s *simulation, c *cluster, ask PeerFunc) *peer {
	p := &peer{s: s, c: c, ask: ask, budgets: map[*budget]policyv1.PodDisruptionBudgetStatus{}}
	c.react = func() { s.err = cmp.Or(s.err, c.reconcile(ctx)) }
	s.cloud.notify = func(e provider.Event) {
		if e.Type == provider.LaunchFailed {
			s.err = cmp.Or(s.err, fmt.Errorf("the other autoscaler cannot launch %s: %s", e.ID, e.Message))
		}
	}
	for i := range s.cloud.offerings {
		o := &s.cloud.offerings[i]
		offering := PeerOffering{Name: o.Name, Price: o.Cost, Allocatable: o.Allocatable.List()}
		for _, d := range o.Domains {
			offering.Zones = append(offering.Zones, d.Name)
		}
		p.next.Offerings = append(p.next.Offerings, offering)
	}
	p.next.DaemonSets = list[*appsv1.DaemonSet](c.objects)
	follow[*corev1.Node](c.objects, cache.ResourceEventHandlerFuncs{
		AddFunc: func(object any) { p.next.Nodes = append(p.next.Nodes, object.(*corev1.Node)) },
	})
	changed := func(object any, gone bool) {
		p.next.Pods = append(p.next.Pods, PodChange{Pod: object.(*corev1.Pod), Gone: gone})
	}
	follow[*corev1.Pod](c.objects, cache.ResourceEventHandlerFuncs{
		AddFunc:    func(object any) { changed(object, false) },
		UpdateFunc: func(_, object any) { changed(object, false) },
		DeleteFunc: func(object any) { changed(object, true) },
	})
	return p
}

// follow calls a handler for the objects of a kind, and for their changes.
func follow[T any](o *objects, h cache.ResourceEventHandler) {
	_, err := o.kinds[reflect.TypeFor[T]()].AddEventHandler(h)
	must(err)
}

// turn lets the peer run until it acts, but not beyond the next task or the end. Like runner.turn, it returns how far the time may advance.
func (p *peer) turn(end time.Time) time.Time {
	agenda := p.s.agenda
	turn := p.next
	p.next = PeerTurn{}
	turn.Now = agenda.now
	turn.Until = agenda.next(end)
	turn.Budgets = p.changedBudgets()
	reply, err := p.ask(&turn)
	if err == nil && (reply.At.Before(turn.Now) || reply.At.After(turn.Until)) {
		err = fmt.Errorf("it has run until %s, and its turn was from %s to %s", reply.At, turn.Now, turn.Until)
	}
	if err != nil {
		p.s.err = cmp.Or(p.s.err, fmt.Errorf("the other autoscaler, after %s: %w", agenda.now.Sub(epoch), err))
		return agenda.now
	}
	agenda.after(reply.At.Sub(agenda.now), func() { p.s.err = cmp.Or(p.s.err, p.carryOut(reply)) })
	return end
}

func (p *peer) changedBudgets() (changed []*policyv1.PodDisruptionBudget) {
	for _, b := range p.c.budgets.byName {
		if known, ok := p.budgets[b]; !ok || !reflect.DeepEqual(known, b.Status) {
			p.budgets[b] = b.Status
			changed = append(changed, b.DeepCopy())
		}
	}
	slices.SortFunc(changed, func(a, b *policyv1.PodDisruptionBudget) int { return compareNames(a, b) })
	return changed
}

func (p *peer) carryOut(reply *PeerReply) error {
	for _, l := range reply.Launches {
		if err := p.launch(l); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(reply.Taints)) {
		if n := p.c.nodes[name]; n != nil {
			p.c.changeNode(n, func(node *corev1.Node) { node.Spec.Taints = reply.Taints[name] })
		}
	}
	for _, name := range reply.Evictions {
		if pod := p.c.pod(types.NamespacedName(name)); pod != nil && p.c.evict(pod, capacity.RemovalConsolidated, false) != nil {
			p.next.Refused = append(p.next.Refused, name)
		}
	}
	var terminations engine.Call
	for _, name := range reply.Terminations {
		terminations.Requests = append(terminations.Requests, provider.Request{Ref: provider.Ref{ID: name, Cluster: p.c.ID}})
	}
	return p.s.cloud.carryOut(terminations)
}

func (p *peer) launch(l PeerLaunch) error {
	cloud := p.s.cloud
	at := slices.IndexFunc(cloud.offerings, func(o provider.Offering) bool { return o.Name == l.Offering })
	if at < 0 {
		return fmt.Errorf("the other autoscaler launches the unknown offering %q", l.Offering)
	}
	o := &cloud.offerings[at]
	cloud.launch(provider.Request{
		Ref: provider.Ref{ID: l.Name, Cluster: p.c.ID}, Offering: o.Name, Domain: l.Zone, Allocatable: o.Allocatable, RequestedAt: p.c.now(),
		Labels: labels.Merge(o.Labels, l.Labels), Taints: l.Taints,
	})
	return nil
}
