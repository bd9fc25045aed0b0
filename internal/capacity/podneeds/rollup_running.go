package podneeds

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// running has what a bound pod needs of its next node, beyond its request: the request was made before the pod's volumes were
// provisioned, and before any resize.
type running struct {
	// volumes has the bound volumes by claim and name, and claims the claim of each.
	volumes map[types.NamespacedName]map[string]Volume
	claims  map[string]types.NamespacedName
	// users has the pods of each claim.
	users podsBy[types.NamespacedName]
	// templates has the requests of the workloads' next pods, and resized their pods that may have others.
	templates map[eviction.Workload]capacity.Resources
	resized   podsBy[eviction.Workload]
	// rows counts the pods with a runningRow.
	rows int
	// local has the volumes that keep their nodes, also without a pod.
	local localVolumes
}

func newRunning() running {
	return running{volumes: map[types.NamespacedName]map[string]Volume{}, claims: map[string]types.NamespacedName{}, local: newLocalVolumes(),
		users: podsBy[types.NamespacedName]{}, templates: map[eviction.Workload]capacity.Resources{}, resized: podsBy[eviction.Workload]{}}
}

type podsBy[K comparable] map[K]sets.Set[*pod]

func (x podsBy[K]) add(key K, p *pod) {
	if x[key] == nil {
		x[key] = sets.New[*pod]()
	}
	x[key].Insert(p)
}

func (x podsBy[K]) remove(key K, p *pod) {
	if x[key].Delete(p).Len() == 0 {
		delete(x, key)
	}
}

func (p *pod) claim(name string) types.NamespacedName {
	return types.NamespacedName{Namespace: p.key.Namespace, Name: name}
}

func (s *running) add(p *pod, object *corev1.Pod) {
	for _, name := range p.terms.Claims() {
		s.users.add(p.claim(name), p)
	}
	if eviction.MayBeResized(object) {
		p.granted = RequestsOf(eviction.Granted(object))
		s.resized.add(p.terms.Workload, p)
	}
}

func (s *running) remove(p *pod) {
	for _, name := range p.terms.Claims() {
		s.users.remove(p.claim(name), p)
	}
	if p.granted != nil {
		p.granted = nil
		s.resized.remove(p.terms.Workload, p)
	}
}

// setVolume replaces a volume, and returns the pods that it may affect. v is nil for one that no claim has.
func (s *running) setVolume(name, namespace string, v *Volume) sets.Set[*pod] {
	last := s.claims[name]
	delete(s.claims, name)
	delete(s.volumes[last], name)
	if len(s.volumes[last]) == 0 {
		delete(s.volumes, last)
	}
	if v == nil {
		return s.users[last]
	}
	claim := types.NamespacedName{Namespace: namespace, Name: v.Claim}
	if s.volumes[claim] == nil {
		s.volumes[claim] = map[string]Volume{}
	}
	s.volumes[claim][name] = *v
	s.claims[name] = claim
	return s.users[last].Union(s.users[claim])
}

// setTemplate replaces the template of a workload, and returns the pods that it may affect. spec is nil for a deleted workload.
func (s *running) setTemplate(w eviction.Workload, spec *corev1.PodSpec) sets.Set[*pod] {
	last := s.templates[w]
	delete(s.templates, w)
	if spec != nil {
		s.templates[w] = RequestsOf(spec)
	}
	if maps.Equal(last, s.templates[w]) {
		return nil
	}
	return s.resized[w]
}

// volumesOf leaves out a claim that two volumes name, as one of them is about to be released.
func (s *running) volumesOf(p *pod) (out []Volume) {
	for _, name := range p.terms.Claims() {
		if named := s.volumes[p.claim(name)]; len(named) == 1 {
			out = slices.AppendSeq(out, maps.Values(named))
		}
	}
	return out
}

// isLocal reports whether a volume names the node. The planner knows no host names.
// n is nil for a pending pod.
func (n *node) isLocal(v Volume) bool {
	name := ""
	if n != nil {
		name = n.name
	}
	return slices.ContainsFunc(slices.Concat(v.Requirements, slices.Concat(v.AnyOf...)), func(r capacity.Requirement) bool {
		return eviction.NamesNode(r.Key, r.Values, name)
	})
}

// pinned reports whether the pod can run on no other node.
func (s *running) pinned(p *pod) bool { return slices.ContainsFunc(s.volumesOf(p), p.node.isLocal) }

// isStranded reports whether the pod has a local volume on a node that was deleted. No new node helps its successor.
func (s *running) isStranded(p *pod) bool { return p.node.lost() && s.pinned(p) }

// shrunk reports whether the pod's successor would be larger than the pod.
func (s *running) shrunk(p *pod) bool {
	return p.granted != nil && !eviction.Resize(p.granted, s.templates[p.terms.Workload]).Fits(p.granted)
}

// sizeShrunkPods updates node.holdsTemplates. Such pods count with their larger size, so that a plan can move them. On another node that
// would cause a launch for pods that run.
func (r *Rollup) sizeShrunkPods() {
	if len(r.running.resized) == 0 {
		return
	}
	for _, n := range r.nodes {
		if n.sized {
			continue
		}
		shrunk := sets.New[*pod]()
		var growth capacity.Resources
		for _, p := range n.pods {
			if !p.ended && p.row != nil && r.running.shrunk(p) {
				shrunk.Insert(p)
				own := p.row.profile.Resources
				growth = growth.Add(eviction.Resize(own, own, p.granted, r.running.templates[p.terms.Workload]).Sub(own))
			}
		}
		if holds := shrunk.Len() > 0 && growth.Fits(n.free()); holds != n.holdsTemplates {
			n.holdsTemplates = holds
			r.recountAll(shrunk)
		}
		n.sized = true
	}
}

// rowOf acquires the row of a bound pod. It returns nil if that is the row of its request, or its own without a request. Members of a gang keep
// their row, so that the gang stays one need. On a cordoned node, or one with the room, a resized pod stands for its successor.
// A pod with a GangMember has the row of that gang, also while it is pending.
func (s *running) rowOf(r *Rollup, o *owner) *row {
	p := o.pod
	if p.gangMember().MinCount > 0 && !p.ended {
		return r.gangRow(p)
	}
	if p == nil || !p.node.managed() || p.ended || (p.granted == nil && len(p.terms.Claims()) == 0) {
		return nil
	}
	base := p.baseRow()
	if base == nil || base.profile.Group != nil {
		return nil
	}
	profile := base.profile.WithVolumes(slices.DeleteFunc(s.volumesOf(p), p.node.isLocal))
	switch {
	case p.granted == nil:
	case p.node.cordoned || p.node.holdsTemplates:
		profile.Resources = eviction.Resize(profile.Resources, p.granted, s.templates[p.terms.Workload])
	default:
		profile.Resources = eviction.Resize(profile.Resources, p.granted)
	}
	w, _ := r.acquire(profile) // with too many requirements, the pod counts without its volumes
	if w == base {
		r.release(w)
		return nil
	}
	return w
}

// setRow keeps the result of rowOf, and releases the last one. p may be nil.
func (s *running) setRow(r *Rollup, p *pod, w *row) {
	if p != nil {
		s.rows += CompareBools(w != nil, p.runningRow != nil)
		r.release(p.runningRow)
		p.runningRow = w
	}
}
