package simulate

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/fakestock"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

// cloud is the provider. Its machines become Nodes of the clusters.
type cloud struct {
	agenda     *agenda
	ledger     *ledger
	clusters   map[string]*cluster
	notify     func(provider.Event)
	offerings  []provider.Offering
	hidden     fakestock.Stock
	behaviours behaviours
	machines   map[string]*machine
	// running counts the machines of each pool.
	running map[pool]int32
	// faults are those that affect all clusters.
	faults faults
	// expireAfter is that of the policy.
	expireAfter time.Duration
}

type pool struct{ offering, domain string }

// machine exists or is being launched.
type machine struct {
	provider.Request
	running, interrupted bool
	launched             time.Time
}

func newCloud(scenario *Scenario, agenda *agenda, ledger *ledger, clusters map[string]*cluster) (*cloud, error) {
	cl := &cloud{agenda: agenda, ledger: ledger, clusters: clusters, behaviours: behavioursOf(scenario), hidden: fakestock.From(scenario.named()),
		machines: map[string]*machine{}, running: map[pool]int32{}, expireAfter: scope.PolicyFrom(scenario.Policy).ExpireAfter}
	var err error
	if cl.offerings, err = scenario.offered(); err != nil {
		return nil, err
	}
	ledger.setPrices(cl.offerings)
	return cl, nil
}

// sell changes the price, the stock or the template of an offering.
func (cl *cloud) sell(e *Event) {
	cl.offerings = slices.Clone(cl.offerings) // the engine keeps the last ones
	o := &cl.offerings[slices.IndexFunc(cl.offerings, func(o provider.Offering) bool { return o.Name == e.Offering })]
	if e.Cost != nil {
		o.Cost = *e.Cost
	}
	o.Template = cmp.Or(e.Template, o.Template)
	o.Domains = slices.Clone(o.Domains)
	for i := range o.Domains {
		if e.Cost != nil {
			o.Domains[i].Cost = 0 // the domains of a NodePool's offering have their own
		}
		if stock, changed := e.Stock[o.Domains[i].Name]; changed {
			o.Domains[i].Available = stock
		}
	}
	maps.Copy(cl.hidden[o.Name], e.HiddenStock)
	cl.ledger.setPrices(cl.offerings)
}

// interrupt announces the end of machines, and ends them after the notice period.
func (cl *cloud) interrupt(c *cluster, i *Interrupt) {
	var found []*machine
	for _, id := range slices.Sorted(maps.Keys(cl.machines)) {
		if m := cl.machines[id]; m.Cluster == c.ID && m.Offering == i.Offering && m.running {
			found = append(found, m)
		}
	}
	c.random.Shuffle(len(found), func(a, b int) { found[a], found[b] = found[b], found[a] })
	for _, m := range found[:min(len(found), i.Count)] {
		m.interrupted = true
		cl.notify(provider.Event{Type: provider.Interrupted, Ref: m.Ref})
		cl.later(m, i.Notice.Duration, func() { cl.terminate(m.Ref) })
	}
}

// scheduleEnds ends the machines of each offering at its EndsAt. It reports whether any has one.
func (cl *cloud) scheduleEnds() (found bool) {
	for _, o := range cl.offerings {
		if o.EndsAt.IsZero() {
			continue
		}
		found = true
		cl.agenda.after(max(o.EndsAt.Sub(cl.agenda.now), 0), func() {
			for _, id := range slices.Sorted(maps.Keys(cl.machines)) {
				if m := cl.machines[id]; m.Offering == o.Name {
					cl.terminate(m.Ref)
				}
			}
		})
	}
	return found
}

// later calls do after a time, if the machine still exists.
func (cl *cloud) later(m *machine, d time.Duration, do func()) {
	cl.agenda.after(d, func() {
		if cl.machines[m.ID] == m {
			do()
		}
	})
}

func (cl *cloud) launch(r provider.Request) {
	if cl.machines[r.ID] != nil {
		return
	}
	m := &machine{Request: r}
	c := cl.clusters[r.Cluster]
	in := pool{offering: r.Offering, domain: r.Domain}
	cl.machines[r.ID] = m
	b := cl.behaviours.of(in)
	cl.later(m, b.Launch.Duration, func() {
		if why := cmp.Or(provider.Refusal(cl.offerings, &m.Request, cl.running[in], 1), cl.hidden.Refusal(r.Offering, r.Domain, cl.running[in]+1)); why != "" {
			delete(cl.machines, r.ID)
			c.record(func(f *figures) { f.FailedLaunches++ })
			cl.notify(provider.Event{Type: provider.LaunchFailed, Ref: r.Ref, Message: why})
			return
		}
		m.running = true
		m.launched = cl.agenda.now
		cl.running[in]++
		c.record(func(f *figures) { f.Launches++; f.act(cl.agenda.now); f.countMachine(m, 1) })
		cl.notify(provider.Event{Type: provider.Launched, Ref: r.Ref, NodeName: r.ID})
		cl.later(m, b.Register.Duration, func() { cl.register(m, b) })
	})
}

// register adds the machine's Node as Ready. It becomes usable later.
func (cl *cloud) register(m *machine, b *NodeBehaviour) {
	if cl.faults.zoneIsDown(m.Labels[corev1.LabelTopologyZone]) {
		return
	}
	c := cl.clusters[m.Cluster]
	n := &node{machine: m.ID, offering: m.Offering, behaviour: b, Node: &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: m.ID, CreationTimestamp: metav1.NewTime(c.now()),
			Labels: labels.Merge(wellknown.AddAliases(m.Labels), labels.Set{fleetv1alpha1.LabelProvisioned: m.ID, fleetv1alpha1.LabelMachine: m.ID})},
		Spec:   corev1.NodeSpec{Taints: slices.Concat(m.Taints, b.StartupTaints), ProviderID: "simulated://" + m.ID},
		Status: corev1.NodeStatus{Allocatable: m.Allocatable.List()},
	}}
	pools := cl.devicesOf(m.Offering, b)
	if b.Usable.Duration > 0 || len(pools)+len(b.Labels) > 0 {
		// A device plugin adds these resources when it has started. A node with pools has a DRA driver instead.
		maps.DeleteFunc(n.Status.Allocatable, func(name corev1.ResourceName, _ resource.Quantity) bool { return strings.Contains(string(name), "/") })
		cl.later(m, b.Usable.Duration, func() {
			if len(b.Labels) > 0 {
				c.manager.repeat(n)
			}
			c.changeNode(n, func(node *corev1.Node) {
				if len(pools) > 0 {
					c.publish(n, devices.Slices(pools, node.Name)...)
				} else {
					node.Status.Allocatable = m.Allocatable.List()
				}
				maps.Copy(node.Labels, b.Labels)
				node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, func(t corev1.Taint) bool {
					return slices.ContainsFunc(b.StartupTaints, func(startup corev1.Taint) bool { return startup.MatchTaint(&t) })
				})
			})
		})
	}
	if cl.expireAfter > 0 {
		n.expiresAt = m.RequestedAt.Add(cl.expireAfter)
	}
	c.addNode(n)
}

// devicesOf returns the pools that drivers publish for a node.
func (cl *cloud) devicesOf(offering string, b *NodeBehaviour) []devices.Pool {
	if len(b.Devices) > 0 {
		return b.Devices
	}
	return cl.offerings[slices.IndexFunc(cl.offerings, func(o provider.Offering) bool { return o.Name == offering })].Devices
}

// list returns the machines of a cluster.
func (cl *cloud) list(cluster string) (out []provider.Instance) {
	for _, id := range slices.Sorted(maps.Keys(cl.machines)) {
		switch m := cl.machines[id]; {
		case m.Cluster != cluster:
		case m.running:
			out = append(out, provider.Instance{Request: m.Request, Launched: true, NodeName: id, Interrupted: m.interrupted})
		default:
			out = append(out, provider.Instance{Request: m.Request})
		}
	}
	return out
}

// carryOut carries out a call of the autoscaler.
func (cl *cloud) carryOut(call engine.Call) error {
	if cl.faults.has(providerFails) {
		return errors.New("internal error")
	}
	for _, r := range call.Requests {
		if call.Launch {
			cl.launch(r)
			continue
		}
		c := cl.clusters[r.Cluster]
		if n := c.nodes[r.ID]; n != nil && !n.dead() && !n.crashed && !n.empty() {
			c.record(func(f *figures) { f.NodesKilled++ })
		}
		cl.terminate(r.Ref)
	}
	if cl.faults.has(providerSilent) {
		return context.DeadlineExceeded
	}
	return nil
}

// shortLife is the age below which a terminated machine counts in Figures.ShortLivedNodes.
const shortLife = 10 * time.Minute

func (cl *cloud) terminate(ref provider.Ref) {
	c := cl.clusters[ref.Cluster]
	m := cl.machines[ref.ID]
	delete(cl.machines, ref.ID)
	if m != nil && m.running {
		cl.running[pool{offering: m.Offering, domain: m.Domain}]--
		c.record(func(f *figures) {
			f.countMachine(m, -1)
			if cl.agenda.now.Sub(m.launched) < shortLife {
				f.ShortLivedNodes++
			}
		})
	}
	if n := c.nodes[ref.ID]; n != nil && !n.crashed {
		if n.drained {
			c.record(func(f *figures) { f.Reclaims++; f.act(cl.agenda.now) })
		}
		c.removeNode(n)
	}
	cl.agenda.after(0, func() { cl.notify(provider.Event{Type: provider.Terminated, Ref: ref}) })
}
