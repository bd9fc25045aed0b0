package model

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// limitByAntiAffinity returns how many more pods of the need anti-affinity allows on the node.
func (p *Placement) limitByAntiAffinity(node *Node, need *Need) int32 {
	n := ManyPods
	for i := range need.AntiAffinities {
		r := &need.AntiAffinities[i]
		if pods, applies := p.podsInDomainOf(node, r); pods > 0 {
			return 0
		} else if applies && r.MatchesSelf {
			n = 1
		}
	}
	return n
}

// meetsAllAffinities reports whether the node meets the affinity of the need.
func (p *Placement) meetsAllAffinities(node *Node, need *Need) bool {
	for i := range need.Affinities {
		if !p.MeetsAffinity(node, &need.Affinities[i]) {
			return false
		}
	}
	return true
}

// MeetsAffinity reports whether the node meets a term of required pod affinity.
func (p *Placement) MeetsAffinity(node *Node, r *Rule) bool {
	pods, applies := p.podsInDomainOf(node, r)
	running := p.domainsWithRunningPods(r)
	switch {
	case pods > 0:
		return true
	case !applies:
		return false
	case running.Len() > 0:
		return running.Has(node.Shape.Labels[r.Key])
	}
	matchesDaemon := slices.Contains(node.Shape.daemons.sets, r.Name)
	return matchesDaemon || p.isFirstOfSet(r)
}

// domainsWithRunningPods returns the domains in which pods with affinity to each other run now, also on machines that are being removed. Such pods
// move one by one, so each has to join the others in one of these domains.
func (p *Placement) domainsWithRunningPods(r *Rule) sets.Set[string] {
	if !r.MatchesSelf || r.Key == HostnameKey || r.running != nil {
		return r.running
	}
	r.running = sets.New[string]()
	for m := range p.AllMachines() {
		for need := range r.Needs {
			if value, labelled := m.Labels[r.Key]; labelled && m.Running[need.ID] > 0 {
				r.running.Insert(value)
			}
		}
	}
	return r.running
}

// conflictsWithDaemons reports whether there is anti-affinity between the need's pods and a DaemonSet on nodes of the shape.
func (shape *Shape) conflictsWithDaemons(need *Need) bool {
	daemons := &shape.daemons
	if need.onlyProvenDaemons {
		daemons = &shape.proven
	}
	isMember := func(set string) bool { return slices.Contains(need.memberOf, set) }
	if slices.ContainsFunc(daemons.avoids, isMember) {
		return true
	}
	selectsDaemon := func(r Rule) bool { return slices.Contains(daemons.sets, r.Name) }
	return len(daemons.sets) > 0 && slices.ContainsFunc(need.AntiAffinities, selectsDaemon)
}

// isFirstOfSet reports whether a pod with the affinity is the first of its set. The scheduler places that one anywhere.
func (p *Placement) isFirstOfSet(r *Rule) bool {
	if !r.MatchesSelf || len(r.Others) > 0 {
		return false
	}
	for need := range r.Needs {
		if p.StateOf(need).Placed > 0 {
			return false
		}
	}
	return true
}

// hasSelfAffinity reports whether the pods are a group only because of their affinity to pods like themselves.
func hasSelfAffinity(p *podneeds.Profile) bool {
	return len(p.Joins) > 0 && p.Group != nil && p.Group.MinCount == 0 && strings.Contains(p.Group.Name, "/affinity/")
}

// MovesOnlyTogether reports whether the pods can move only together: the first one to be evicted would have to join the others.
func (need *Need) MovesOnlyTogether() bool {
	return need.Unit.IsGang() || slices.ContainsFunc(need.Affinities, func(r Rule) bool { return r.MatchesSelf && r.Key == HostnameKey })
}

// dissolveGroups removes needs from a group that exists only because of their affinity to each other. Such a group lets the planner select a domain
// with room for all pods. That choice is over once a pod of the set runs, or the group's first node has got no pod. From then on, the pods may run in
// any domain that has one of them, and the scheduler places the first.
func dissolveGroups(needs []*Need, tried func(need string) bool) {
	var grouped []*Need
	for _, need := range needs {
		if hasSelfAffinity(&need.Profile) {
			grouped = append(grouped, need)
		}
	}
	if len(grouped) == 0 {
		return
	}
	running := map[string]bool{}
	begun := func(need *Need) bool {
		return running[need.Profile.Joins[0].Set] || len(need.Others[need.Profile.Joins[0]]) > 0 || tried(need.ID)
	}
	for _, need := range needs {
		for _, m := range need.Sets {
			running[m.Set] = running[m.Set] || (m.Pods > m.Pending && need.Headroom == 0)
		}
	}
	for _, need := range grouped {
		if p := &need.Profile; begun(need) {
			p.Group = nil
			p.Requirements = slices.DeleteFunc(slices.Clone(p.Requirements), func(r capacity.Requirement) bool { return r.Operator == capacity.OperatorSame })
		}
	}
}

// podsInDomainOf returns how many pods of the rule's set are in the node's domain, without its DaemonSets. A rule does not apply to nodes without its label.
func (p *Placement) podsInDomainOf(node *Node, r *Rule) (pods int32, applies bool) {
	if r.Key == HostnameKey {
		pods = r.podsOn(node)
	} else if value, labelled := node.Shape.Labels[r.Key]; labelled {
		pods = p.inDomain[domainOf{Term: r.Term, value: value}] + r.Others[value]
	} else {
		return 0, false
	}
	return pods, true
}
