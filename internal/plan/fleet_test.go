package plan_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// fleet has offerings with stock, and clusters with needs and machines. It replaces the autoscaler in the planner's tests.
type fleet struct {
	offerings []capacity.Offering
	clusters  []plan.Cluster
	machines  int // ever made, for ids
}

func cpuOffering(name string, cpu int64, cost float64, stock ...int32) capacity.Offering {
	o := capacity.Offering{
		Name: name, Labels: map[string]string{}, Cost: cost, Allocatable: capacity.Resources{corev1.ResourceCPU: cpu * 1000},
	}
	for i, n := range stock {
		zone := string(rune('a' + i))
		o.Domains = append(o.Domains, capacity.Domain{
			Name: zone, Available: n, Labels: map[string]string{corev1.LabelTopologyZone: zone, "rack": "r-" + zone},
		})
	}
	return o
}

func cpuNeed(id string, cpu int64) podneeds.Need {
	return podneeds.Need{ID: id, Profile: podneeds.Profile{Resources: capacity.Resources{corev1.ResourceCPU: cpu * 1000}}}
}

func (f *fleet) input() input {
	return input{Offerings: f.offerings, Clusters: f.clusters}
}

// input is the input of a decision.
type input struct {
	Offerings []capacity.Offering
	Clusters  []plan.Cluster
}

// decision has the plans of all clusters together.
type decision struct {
	Launches                  []launch
	Reclaims, Withheld        []plan.ReclaimSet
	Cancel                    []string
	Assignments               map[string]plan.Assignment
	Verdicts                  []verdict
	NeedsPodsByNode, Wasteful []string
	Backoffs                  map[string][]plan.SchedulingBackoff
}

type launch struct {
	Cluster string
	plan.Launch
}

type verdict struct {
	Cluster string
	plan.Verdict
}

func makePlan(in input) decision {
	d := decision{Assignments: map[string]plan.Assignment{}, Backoffs: map[string][]plan.SchedulingBackoff{}}
	var clusters []*plan.Cluster
	for _, c := range in.Clusters {
		c.SharesStock = len(in.Clusters) > 1
		clusters = append(clusters, &c)
	}
	slices.SortFunc(clusters, func(a, b *plan.Cluster) int { return strings.Compare(a.ID, b.ID) })
	for i, p := range plan.Fleet(in.Offerings, clusters) {
		id := clusters[i].ID
		for _, l := range p.Launches {
			d.Launches = append(d.Launches, launch{id, l})
		}
		for _, v := range p.Verdicts {
			d.Verdicts = append(d.Verdicts, verdict{id, v})
		}
		d.Reclaims = append(d.Reclaims, p.Reclaims...)
		d.Withheld = append(d.Withheld, p.Withheld...)
		d.Cancel = append(d.Cancel, p.Cancel...)
		maps.Copy(d.Assignments, p.Assignments)
		d.Backoffs[id] = p.SchedulingBackoffs
		if p.NeedsPodsByNode {
			d.NeedsPodsByNode = append(d.NeedsPodsByNode, id)
		}
		if p.FoundSavings {
			d.Wasteful = append(d.Wasteful, id)
		}
	}
	return d
}

func (f *fleet) cluster(id string) *plan.Cluster {
	for i := range f.clusters {
		if f.clusters[i].ID == id {
			return &f.clusters[i]
		}
	}
	f.clusters = append(f.clusters, plan.Cluster{ID: id})
	return &f.clusters[len(f.clusters)-1]
}

func (f *fleet) offering(name string) *capacity.Offering {
	for i := range f.offerings {
		if f.offerings[i].Name == name {
			return &f.offerings[i]
		}
	}
	panic("no offering " + name)
}

func (f *fleet) domain(offering, name string) *capacity.Domain {
	o := f.offering(offering)
	for i := range o.Domains {
		if o.Domains[i].Name == name {
			return &o.Domains[i]
		}
	}
	panic("no domain " + name + " of " + offering)
}

// apply stores a plan like the autoscaler: assignments first, then launches as machines in flight. Cancelled machines are
// removed. Reclaims are left to the caller.
func (f *fleet) apply(p decision) []string {
	for i := range f.clusters {
		c := &f.clusters[i]
		for _, backoff := range p.Backoffs[c.ID] {
			c.SchedulingBackoffs = append(slices.DeleteFunc(c.SchedulingBackoffs, func(old plan.SchedulingBackoff) bool {
				return old.Need == backoff.Need && old.Offering == backoff.Offering && old.Domain == backoff.Domain
			}), backoff)
		}
		for j := range f.clusters[i].Machines {
			m := &f.clusters[i].Machines[j]
			m.Assignment = p.Assignments[m.ID]
		}
	}
	var ids []string
	for _, l := range p.Launches {
		f.machines++
		o := f.offering(l.Offering)
		d := f.domain(l.Offering, l.Domain)
		d.Available--
		labels := maps.Clone(o.Labels)
		if labels == nil {
			labels = map[string]string{}
		}
		maps.Copy(labels, d.Labels)
		maps.Copy(labels, l.Labels)
		id := fmt.Sprintf("m%02d", f.machines)
		c := f.cluster(l.Cluster)
		c.Machines = append(c.Machines, plan.Machine{
			ID: id, Offering: l.Offering, Domain: l.Domain, State: plan.MachineInFlight,
			Labels: labels, Allocatable: o.Allocatable, Taints: o.Taints, Cost: o.Cost, Assignment: l.Assignment,
		})
		ids = append(ids, id)
	}
	for _, id := range p.Cancel {
		f.remove(id)
	}
	return ids
}

func (f *fleet) remove(id string) {
	for i := range f.clusters {
		c := &f.clusters[i]
		c.Machines = slices.DeleteFunc(c.Machines, func(m plan.Machine) bool {
			if m.ID == id {
				f.domain(m.Offering, m.Domain).Available++
			}
			return m.ID == id
		})
	}
}

// stand reports the pods where the last plan has them, except pending ones, and allows consolidation.
func (f *fleet) stand() {
	for i := range f.clusters {
		c := &f.clusters[i]
		c.Consolidate = true
		c.FollowRunningPods = true
		c.PodsByNode = map[string]map[string]int32{}
		refused := map[string]int32{} // pending pods that the plan has on machines that are up
		for _, m := range c.Machines {
			c.PodsByNode[m.ID] = map[string]int32{}
			if m.State == plan.MachineActive {
				c.PodsByNode[m.ID] = maps.Clone(m.Assignment.Pods)
			}
			for id, n := range c.PodsByNode[m.ID] {
				refused[id] += n
			}
		}
		for _, n := range c.Needs {
			refused[n.ID] = max(0, min(refused[n.ID]-n.Count+n.Pending, n.Pending))
		}
		for _, m := range c.Machines {
			for id, pods := range c.PodsByNode[m.ID] {
				n := min(pods, refused[id])
				c.PodsByNode[m.ID][id] -= n
				refused[id] -= n
			}
		}
	}
}

// settle makes all machines in flight Active and Settled.
func (f *fleet) settle() {
	for i := range f.clusters {
		for j := range f.clusters[i].Machines {
			if m := &f.clusters[i].Machines[j]; m.State != plan.MachineReclaiming {
				m.State = plan.MachineActive
				m.Settled = true
			}
		}
	}
}

func (f *fleet) machine(id string) *plan.Machine {
	for i := range f.clusters {
		for j := range f.clusters[i].Machines {
			if f.clusters[i].Machines[j].ID == id {
				return &f.clusters[i].Machines[j]
			}
		}
	}
	return nil
}

func idle(p decision) bool { return len(p.Launches)+len(p.Reclaims)+len(p.Cancel) == 0 }

func describe(f *fleet, p decision) string {
	var b strings.Builder
	many := len(f.clusters) > 1
	last := ""
	n := 0
	flush := func() {
		if n > 0 {
			fmt.Fprintf(&b, "launch %d x %s\n", n, last)
		}
		n = 0
	}
	for _, l := range p.Launches {
		text := fmt.Sprintf("%s in %s for %s", l.Offering, l.Domain, assignment(l.Assignment))
		if len(l.Labels)+len(l.Alternatives) > 0 {
			text += fmt.Sprintf(", labels %v, or %v", l.Labels, l.Alternatives)
		}
		if many {
			text += ", cluster " + l.Cluster
		}
		if text != last {
			flush()
		}
		last = text
		n++
	}
	flush()
	if len(p.Cancel) > 0 {
		fmt.Fprintf(&b, "cancel %s\n", strings.Join(p.Cancel, " "))
	}
	reclaims := func(verb string, sets []plan.ReclaimSet) {
		for _, r := range sets {
			fmt.Fprintf(&b, "%s %d x %s in %s, by choice %s, of %s: %s\n",
				verb, r.Count, r.Offering, r.Domain, strings.Join(r.Surplus, " "), strings.Join(r.Candidates, " "), r.Reason)
		}
	}
	reclaims("reclaim", p.Reclaims)
	reclaims("withheld", p.Withheld)
	for i := range f.clusters {
		for _, m := range f.clusters[i].Machines {
			if a := p.Assignments[m.ID]; m.State == plan.MachineReclaiming && len(a.Pods) > 0 {
				fmt.Fprintf(&b, "keep %s after all, for %s\n", m.ID, assignment(a))
			}
		}
	}
	if b.Len() == 0 {
		b.WriteString("no action\n")
	}
	var names, texts []string
	for _, v := range p.Verdicts {
		name := v.NeedID
		if many {
			name = v.Cluster + "/" + name
		}
		text := fmt.Sprintf("%s, %d met, %d in flight, %d short\n", v.State, v.Met, v.InFlight, v.Short)
		if v.Short > 0 {
			text += fmt.Sprintf("  %s\n", v.Reason)
			if v.Nearest != "" {
				text += fmt.Sprintf("  nearest offering: %s\n", v.Nearest)
			}
		}
		names = append(names, name)
		texts = append(texts, text)
	}
	writeRuns(&b, names, texts)
	return b.String()
}

func assignment(a plan.Assignment) string {
	var texts []string
	if a.Leaving {
		texts = append(texts, "leaving")
	}
	if a.TargetUsage > 0 {
		texts = append(texts, fmt.Sprintf("keeps(%d)", a.TargetUsage))
	}
	for _, id := range slices.Sorted(maps.Keys(a.Pods)) {
		texts = append(texts, fmt.Sprintf("%s(%d)", id, a.Pods[id]))
	}
	for _, id := range a.Full {
		texts = append(texts, "full("+id+")")
	}
	if len(texts) == 0 {
		return "nothing"
	}
	return strings.Join(texts, " ")
}

// writeRuns writes one line for consecutive equal texts, with the first and the last name.
func writeRuns(b *strings.Builder, names, texts []string) {
	for i := 0; i < len(names); {
		last := i
		for last+1 < len(names) && texts[last+1] == texts[i] {
			last++
		}
		if last == i {
			fmt.Fprintf(b, "%s: %s", names[i], texts[i])
		} else {
			fmt.Fprintf(b, "%s to %s, each: %s", names[i], names[last], texts[i])
		}
		i = last + 1
	}
}

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
