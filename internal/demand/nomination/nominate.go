// Package nomination decides which pending pods are nominated for the nodes that were launched for them. It never reads or writes an
// object: the manager and the simulator do. Start reading at Changes.
//
// Only pods whose place others could take are nominated, and at most 50 at a time, as more would slow kube-scheduler down. One node gets at most
// maxSkew of the pods that a required spread counts, because more would block each other. A nomination from a preemption is never overwritten.
// kube-scheduler clears a nomination after a failed attempt, so it is written again when the node exists. A plan leaves out pods that prefer a
// spread over zones, unless some of them are pending. So the scheduler's scores place the successors of evicted pods.
package nomination

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// maxNominated bounds the nominated pods. More would slow kube-scheduler down: whenever it filters a node for a pod, it copies all pods
// that are nominated for the node.
const maxNominated = 50

// PlanHold is how long the plan of a machine counts after the feed has dropped it, as its node became Ready and pods are being bound.
const PlanHold = time.Minute

// Node is the node of a machine with a plan. It may not exist yet.
type Node struct {
	Name   string
	Exists bool
	Labels map[string]string
	Taints []corev1.Taint
	// TaintsNow is the number of taints that the Node has, with those of its start.
	TaintsNow int
	// Free are the allocatable resources that no pod requests.
	Allocatable, Free capacity.Resources
	// Plan is the number of pods of each need that are not bound to the node yet.
	Plan map[string]int32
}

// Pod is a pending pod of a scheduler that does not read plans.
type Pod struct {
	*corev1.Pod // shared with the cache: read only
	Need        string
	// Nominated is its status.nominatedNodeName, after the writes that the cache does not have yet.
	Nominated string
	// Keep: the nomination must not be changed, as another component wrote it.
	Keep bool
	// Cleared is the node of a nomination that the scheduler has cleared. The pod is not nominated for it again before it exists.
	Cleared string
}

// Change is a new value for a pod's status.nominatedNodeName. If Node is empty, the field is removed.
type Change struct {
	Pod  *Pod
	Node string
}

// Changes returns the nominations to write so that pods get the nodes that were launched for them: kube-scheduler reserves the resources of
// a nominated pod, except for pods of higher priority. The largest pods come first, and of these the oldest, as the caller may write only some.
// After all are written, Changes returns none.
//
// A pod is nominated only if pods of another need could take its place, or if it could take the place of pods with a required spread. Of those
// only a few can be nominated: see skews.
func Changes(nodes []*Node, pods []*Pod, needs map[string]podneeds.Profile) (changes []Change) {
	p := &nominator{places: map[string][]*place{}, pending: map[string]int32{}, needs: needs,
		nominated: map[string][]*Pod{}, intruders: map[string]bool{}}
	for _, pod := range pods {
		p.pending[pod.Need]++
	}
	nodes = slices.Clone(nodes)
	slices.SortFunc(nodes, func(a, b *Node) int {
		// Existing nodes first: the scheduler may bind pods to them now.
		return cmp.Or(podneeds.CompareBools(b.Exists, a.Exists), cmp.Compare(a.Name, b.Name))
	})
	total := capacity.Resources{}
	for _, node := range nodes {
		total = total.Add(node.Allocatable)
		changing := *node
		for need, count := range node.Plan {
			if profile, pending := needs[need]; pending && count > 0 {
				p.places[need] = append(p.places[need], &place{node: &changing, request: profile.Resources, left: count})
			}
		}
	}
	sizes := map[string]float64{}
	for need, profile := range needs {
		sizes[need] = shareOf(profile.Resources, total)
	}
	pods = slices.Clone(pods)
	slices.SortFunc(pods, func(a, b *Pod) int {
		return cmp.Or(cmp.Compare(sizes[b.Need], sizes[a.Need]), cmp.Compare(needs[b.Need].Priority, needs[a.Need].Priority),
			a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})

	left := maxNominated
	pods = slices.DeleteFunc(pods, func(pod *Pod) bool {
		confirmed := p.confirm(pod)
		if confirmed {
			left--
		}
		return confirmed || pod.Keep
	})
	for _, pod := range pods {
		node := ""
		if left > 0 {
			node = p.take(pod)
		}
		if node != "" {
			left--
			changes = append(changes, Change{Pod: pod, Node: node})
		} else if pod.Nominated != "" {
			changes = append(changes, Change{Pod: pod})
		}
	}
	return changes
}

// nominator is the state of one call of Changes.
type nominator struct {
	needs   map[string]podneeds.Profile
	pending map[string]int32
	places  map[string][]*place // by need
	// nominated has the pods that have a place, by node.
	nominated map[string][]*Pod
	// intruders has the results of intrudes.
	intruders map[string]bool
}

// place is the part of a node's plan for one need.
type place struct {
	node    *Node
	request capacity.Resources
	left    int32 // pods
}

// contested reports whether pods of other needs could take the places of the need's pods on the node.
func (p *nominator) contested(need string, node *Node) bool {
	for other := range p.pending {
		if p.displaces(other, need, node) {
			return true
		}
	}
	return false
}

// intrudes reports whether the need's pods could take the places of pods with a required spread.
func (p *nominator) intrudes(need string) bool {
	intrudes, known := p.intruders[need]
	if known {
		return intrudes
	}
	for other, places := range p.places {
		intrudes = intrudes || (hasHardSpread(p.needs[other]) &&
			slices.ContainsFunc(places, func(at *place) bool { return p.displaces(need, other, at.node) }))
	}
	p.intruders[need] = intrudes
	return intrudes
}

// displaces reports whether pods of one need could run on the node beyond its plan, and then leave pods of another need without a node. They do
// not if these can use the places that they have left.
func (p *nominator) displaces(need, displaced string, node *Node) bool {
	taker := p.needs[need]
	owner := p.needs[displaced]
	if need == displaced || p.pending[need] <= node.Plan[need] || taker.Priority > owner.Priority {
		return false
	}
	swap := owner.Resources.Fits(taker.Resources) && !hasRules(owner) && len(taker.AntiAffinity)+len(taker.Avoids) == 0
	return !swap && taker.MatchesLabels(node.Labels) && podneeds.Tolerates(taker.Tolerations, node.Taints)
}

// confirm reports whether the pod is nominated for a node that was launched for it. If so, it uses the place.
func (p *nominator) confirm(pod *Pod) bool {
	for _, at := range p.places[pod.Need] {
		if at.node.Name == pod.Nominated && at.left > 0 && !skews(p.nominated[at.node.Name], pod) {
			p.use(at, pod)
			return true
		}
	}
	return false
}

// take uses a contested place for the pod, and returns its node; empty if there is none.
func (p *nominator) take(pod *Pod) string {
	for _, at := range p.places[pod.Need] {
		if at.left <= 0 || !at.request.Fits(at.node.Free) {
			continue
		}
		if (!p.contested(pod.Need, at.node) && !p.intrudes(pod.Need)) || skews(p.nominated[at.node.Name], pod) {
			at.left = 0 // do not check it again
			continue
		}
		p.use(at, pod)
		if !at.node.Exists && at.node.Name == pod.Cleared {
			return "" // it keeps the place, or a younger pod would get it and this one a later node
		}
		return at.node.Name
	}
	return ""
}

func (p *nominator) use(at *place, pod *Pod) {
	p.nominated[at.node.Name] = append(p.nominated[at.node.Name], pod)
	at.left--
	at.node.Free = at.node.Free.Sub(at.request)
}

// shareOf returns the largest share of any resource that is requested.
func shareOf(request, allocatable capacity.Resources) (share float64) {
	for name, amount := range request {
		if has := allocatable[name]; has > 0 {
			share = max(share, float64(amount)/float64(has))
		}
	}
	return share
}
