package nominations

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// maxNominated bounds the nominated pods. More would slow kube-scheduler down: whenever it filters a node for a pod, it copies all pods
// that are nominated for the node.
const maxNominated = 50

// plannedNode is the node of a machine with a plan. It may not exist yet.
type plannedNode struct {
	name   string
	exists bool
	labels map[string]string
	taints []corev1.Taint
	// free are the allocatable resources that no pod requests.
	allocatable, free capacity.Resources
	// plan is the number of pods of each need that are not bound to the node yet.
	plan map[string]int32
}

// pendingPod is a pending pod of a scheduler that does not read plans.
type pendingPod struct {
	*corev1.Pod // shared with the cache: read only
	need        string
	// nominated is its status.nominatedNodeName, after the writes that the cache does not have yet.
	nominated string
	// keep: the nomination must not be changed, as another component wrote it.
	keep bool
	// cleared is the node of a nomination that the scheduler has cleared. The pod is not nominated for it again before it exists.
	cleared string
}

// nomination is a new value for a pod's status.nominatedNodeName. If node is empty, the field is removed.
type nomination struct {
	pod  *pendingPod
	node string
}

// nominate returns the nominations to write so that pods get the nodes that were launched for them: kube-scheduler reserves the resources of
// a nominated pod, except for pods of higher priority. The largest pods come first, as the caller may write only some. After all are written,
// nominate returns none.
//
// A pod is nominated only if others could take its resources: if pods of another need fit on the node, are smaller in a resource, and more of
// them are pending than the node's plan has.
func nominate(nodes []*plannedNode, pods []*pendingPod, needs map[string]capacity.Profile) (changes []nomination) {
	p := &nominator{places: map[string][]*place{}, pending: map[string]int32{}, needs: needs}
	for _, pod := range pods {
		p.pending[pod.need]++
	}
	nodes = slices.Clone(nodes)
	slices.SortFunc(nodes, func(a, b *plannedNode) int {
		// Existing nodes first: the scheduler may bind pods to them now.
		return cmp.Or(capacity.CompareBools(b.exists, a.exists), cmp.Compare(a.name, b.name))
	})
	total := capacity.Resources{}
	for _, node := range nodes {
		total = total.Add(node.allocatable)
		changing := *node
		for need, count := range node.plan {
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
	slices.SortFunc(pods, func(a, b *pendingPod) int {
		return cmp.Or(cmp.Compare(sizes[b.need], sizes[a.need]), cmp.Compare(needs[b.need].Priority, needs[a.need].Priority),
			cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})

	left := maxNominated
	pods = slices.DeleteFunc(pods, func(pod *pendingPod) bool {
		confirmed := p.confirm(pod)
		if confirmed {
			left--
		}
		return confirmed || pod.keep
	})
	for _, pod := range pods {
		node := ""
		if left > 0 {
			node = p.take(pod)
		}
		if node != "" {
			left--
			changes = append(changes, nomination{pod, node})
		} else if pod.nominated != "" {
			changes = append(changes, nomination{pod: pod})
		}
	}
	return changes
}

// nominator is the state of one call of nominate.
type nominator struct {
	needs   map[string]capacity.Profile
	pending map[string]int32
	places  map[string][]*place // by need
}

// place is the part of a node's plan for one need.
type place struct {
	node    *plannedNode
	request capacity.Resources
	left    int32 // pods
}

// contested reports whether pods of other needs could take the resources that the plan has for the need's pods on the node.
func (p *nominator) contested(need string, node *plannedNode) bool {
	own := p.needs[need]
	for other, count := range p.pending {
		profile := p.needs[other]
		if other != need && count > node.plan[other] && profile.Priority <= own.Priority && !own.Resources.Fits(profile.Resources) &&
			profile.MatchesLabels(node.labels) && capacity.Tolerates(profile.Tolerations, node.taints) {
			return true
		}
	}
	return false
}

// confirm reports whether the pod is nominated for a node that was launched for it. If so, it uses the place.
func (p *nominator) confirm(pod *pendingPod) bool {
	for _, at := range p.places[pod.need] {
		if at.node.name == pod.nominated && at.left > 0 {
			at.use()
			return true
		}
	}
	return false
}

// take uses a contested place for the pod, and returns its node; empty if there is none.
func (p *nominator) take(pod *pendingPod) string {
	for _, at := range p.places[pod.need] {
		if at.left <= 0 || !at.request.Fits(at.node.free) || !at.node.exists && at.node.name == pod.cleared {
			continue
		}
		if !p.contested(pod.need, at.node) {
			at.left = 0 // do not check it again
			continue
		}
		at.use()
		return at.node.name
	}
	return ""
}

func (at *place) use() {
	at.left--
	at.node.free = at.node.free.Sub(at.request)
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
