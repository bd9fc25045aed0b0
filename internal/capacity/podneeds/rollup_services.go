package podneeds

import (
	"cmp"
	"hash/fnv"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// Services without a rule share a need if their pods are equal, so the counts of a survey do not show whether a saving would bring one of
// them to a single node. This file adds the machines of each such service to the survey.

// ServiceID identifies a workload in a survey. It is a hash, so the autoscaler learns no name.
type ServiceID = uint64

// Replicas has the need of one pod of each service on a machine.
type Replicas = map[ServiceID]string

// listedMachines is the most machines that a survey lists for one service. The planner keeps the listed pods on two nodes, which is
// enough for the whole service. With more than three, the removal of one or two machines needs no such care.
const listedMachines = 4

// listings keeps Survey.Replicas between surveys, so that a survey reads only the pods of the services that have changed.
type listings struct {
	// machines has the machines for which each service is listed. It lacks the services that have changed since the last survey.
	machines map[eviction.Workload][]string
	// byMachine shares its values with earlier surveys. copied has the machines whose values are newer than the last survey, and may be modified.
	byMachine map[string]Replicas
	copied    sets.Set[string]
	// epoch is Rollup.surveyEpoch at the last survey.
	epoch uint64
}

func newListings() listings {
	return listings{machines: map[eviction.Workload][]string{}, byMachine: map[string]Replicas{}, copied: sets.New[string]()}
}

// edit returns the replicas of a machine in a map that no survey has.
func (l *listings) edit(machine string) Replicas {
	if !l.copied.Has(machine) || l.byMachine[machine] == nil {
		own := Replicas{}
		maps.Copy(own, l.byMachine[machine])
		l.byMachine[machine] = own
		l.copied.Insert(machine)
	}
	return l.byMachine[machine]
}

// replicas returns Survey.Replicas.
func (r *Rollup) replicas() map[string]Replicas {
	l := &r.evictions.listings
	if l.epoch != r.surveyEpoch {
		*l = newListings()
		l.epoch = r.surveyEpoch
	}
	for workload, pods := range r.evictions.serving {
		if _, current := l.machines[workload]; !current {
			l.add(workload, listReplicas(pods))
		}
	}
	clear(l.copied)
	if len(l.byMachine) == 0 {
		return nil
	}
	return maps.Clone(l.byMachine)
}

// add takes the result of listReplicas for a service.
func (l *listings) add(service eviction.Workload, listed []*pod) {
	l.machines[service] = nil
	if len(listed) < 2 {
		return
	}
	id := serviceIDOf(service)
	for _, p := range listed {
		machine := p.node.labels[fleetv1alpha1.LabelMachine]
		l.edit(machine)[id] = p.countedIn().id
		l.machines[service] = append(l.machines[service], machine)
	}
}

// forget is for a change of a service's pods, or of one of their nodes.
func (l *listings) forget(service eviction.Workload) {
	for _, machine := range l.machines[service] {
		replicas := l.edit(machine)
		delete(replicas, serviceIDOf(service))
		if len(replicas) == 0 {
			delete(l.byMachine, machine)
		}
	}
	delete(l.machines, service)
}

// listReplicas returns one pod for each of the first machines of a service, by node name. It returns none for a service with a pod on a
// static node. That pod stays, and staticRules keeps the last other pod off its node.
func listReplicas(pods []*pod) (listed []*pod) {
	for _, p := range pods {
		need := p.countedIn()
		switch {
		case !p.wish.Default || p.node == nil:
		case p.node.static():
			return nil
		case need != nil && !need.omitted && p.node.labels[fleetv1alpha1.LabelMachine] != "":
			listed = insertByNode(listed, p)
		}
	}
	return listed
}

// insertByNode keeps the list sorted and short. Of two pods on a node it keeps the one with the lower need, so the order of calls does not matter.
func insertByNode(listed []*pod, p *pod) []*pod {
	i, found := slices.BinarySearchFunc(listed, p, func(a, b *pod) int { return cmp.Compare(a.node.name, b.node.name) })
	if !found {
		listed = slices.Insert(listed, i, p)
	} else if p.countedIn().id < listed[i].countedIn().id {
		listed[i] = p
	}
	return listed[:min(len(listed), listedMachines)]
}

func serviceIDOf(w eviction.Workload) ServiceID {
	hash := fnv.New64a()
	hash.Write([]byte(w.String()))
	return hash.Sum64()
}

// mayNarrow reports whether emptying one node could narrow a workload. Without a rule by zone, the workload must run on exactly two nodes for that.
func mayNarrow(pods []*pod) bool {
	if slices.ContainsFunc(pods, func(p *pod) bool { return p.wish.Zones }) {
		return true
	}
	return len(someNodesOf(pods)) == 2
}

// addsListedMachine reports whether a pod that becomes Ready adds a node to a service that has too few for a complete list in the survey.
func addsListedMachine(others []*pod, p *pod) bool {
	if !p.wish.Default || p.node == nil || len(others) == 0 {
		return false
	}
	nodes := someNodesOf(others)
	return len(nodes) < listedMachines && !slices.Contains(nodes, p.node)
}

// someNodesOf returns the nodes of the pods, but at most listedMachines.
func someNodesOf(pods []*pod) []*node {
	nodes := make([]*node, 0, listedMachines)
	for _, p := range pods {
		if p.node != nil && !slices.Contains(nodes, p.node) {
			nodes = append(nodes, p.node)
		}
		if len(nodes) == listedMachines {
			break
		}
	}
	return nodes
}
