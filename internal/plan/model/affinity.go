package model

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// limitByAntiAffinity returns how many more pods of d anti-affinity allows on the host.
func (p *Placement) limitByAntiAffinity(h *Host, d *Demand) int32 {
	n := ManyPods
	for i := range d.Avoids {
		r := &d.Avoids[i]
		if pods, applies := p.near(h, r); pods > 0 {
			return 0
		} else if applies && r.Self {
			n = 1
		}
	}
	return n
}

// joinedAll reports whether the host meets the affinity of d.
func (p *Placement) joinedAll(h *Host, d *Demand) bool {
	for i := range d.Joins {
		if !p.Joined(h, &d.Joins[i]) {
			return false
		}
	}
	return true
}

// Joined reports whether the host meets a term of affinity.
func (p *Placement) Joined(h *Host, r *Rule) bool {
	pods, applies := p.near(h, r)
	if running := p.runningIn(r); applies && running.Len() > 0 {
		return pods > 0 || running.Has(h.Shape.Labels[r.Key])
	}
	return pods > 0 || (applies && (slices.Contains(h.Shape.daemons.sets, r.Name) || p.first(r)))
}

// runningIn returns the domains in which the survey has pods that join each other, also on machines that go. They move one by one, so each
// has to join the others there.
func (p *Placement) runningIn(r *Rule) sets.Set[string] {
	if !r.Self || r.Key == HostnameKey || r.running != nil {
		return r.running
	}
	r.running = sets.New[string]()
	for m := range p.AllMachines() {
		for d := range r.Demands {
			if value, labelled := m.Labels[r.Key]; labelled && m.Running[d.ID] > 0 {
				r.running.Insert(value)
			}
		}
	}
	return r.running
}

// repels reports whether there is anti-affinity between pods of d and a DaemonSet of the nodes.
func (sh *Shape) repels(d *Demand) bool {
	daemons := &sh.daemons
	if d.onlyProvenDaemons {
		daemons = &sh.proven
	}
	return slices.ContainsFunc(daemons.avoids, func(set string) bool { return slices.Contains(d.within, set) }) ||
		(len(daemons.sets) > 0 && slices.ContainsFunc(d.Avoids, func(r Rule) bool { return slices.Contains(daemons.sets, r.Name) }))
}

// first reports whether a pod with the affinity is the first of its set. The scheduler places that one anywhere.
func (p *Placement) first(r *Rule) bool {
	if !r.Self || len(r.Others) > 0 {
		return false
	}
	for d := range r.Demands {
		if p.TallyOf(d).Placed > 0 {
			return false
		}
	}
	return true
}

// joinsItself reports whether the pods are a group only because of their affinity to pods like themselves.
func joinsItself(p *podneeds.Profile) bool {
	return len(p.Joins) > 0 && p.Group != nil && p.Group.MinCount == 0 && strings.Contains(p.Group.Name, "/affinity/")
}

// Grouped reports whether the pods can move only together: the first one to be evicted would have to join the others.
func (d *Demand) Grouped() bool {
	return d.Unit.Gang() || slices.ContainsFunc(d.Joins, func(r Rule) bool { return r.Self && r.Key == HostnameKey })
}

// dissolveGroups takes demands out of such a group if a pod of its set runs, or if the group's first node has got none. The group selects a domain
// with room for all pods. That choice is over then: the pods may run in each domain that has one, and the scheduler places the first.
func dissolveGroups(demands map[string]*Demand, tried func(need string) bool) {
	running := map[string]bool{}
	begun := func(d *Demand) bool {
		return running[d.Profile.Joins[0].Set] || len(d.Others[d.Profile.Joins[0]]) > 0 || tried(d.ID)
	}
	for _, d := range demands {
		for _, m := range d.Sets {
			running[m.Set] = running[m.Set] || (m.Pods > m.Pending && d.Headroom == 0)
		}
	}
	for _, d := range demands {
		if p := &d.Profile; joinsItself(p) && begun(d) {
			p.Group = nil
			p.Requirements = slices.DeleteFunc(slices.Clone(p.Requirements), func(r capacity.Requirement) bool { return r.Operator == capacity.OperatorSame })
		}
	}
}

// near returns how many pods of the rule's set are in the host's domain, without its DaemonSets. A rule does not apply to nodes without its label.
func (p *Placement) near(h *Host, r *Rule) (pods int32, applies bool) {
	if r.Key == HostnameKey {
		pods = r.on(h)
	} else if value, labelled := h.Shape.Labels[r.Key]; labelled {
		pods = p.inDomain[domainOf{Term: r.Term, value: value}] + r.Others[value]
	} else {
		return 0, false
	}
	return pods, true
}
