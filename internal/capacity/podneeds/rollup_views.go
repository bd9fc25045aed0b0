package podneeds

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/digest"
)

// staticHost begins the domain of a static node by host name. The ID of a machine has no slash.
const staticHost = "node/"

// maxDomains bounds the domains without pods that a need lists for a topology key.
const maxDomains = 256

// domain returns the domain of the node's pods. A node that is being drained has none: its pods are about to leave, and counting them
// would keep their replacements out of its zone.
func (n *node) domain(key string) (string, bool) {
	value, has := n.labels[key]
	switch {
	case n.draining:
		return "", false
	case key != corev1.LabelHostname:
		return value, has
	case n.managed():
		machine := n.labels[fleetv1alpha1.LabelMachine]
		return machine, machine != ""
	}
	return staticHost + n.name, n.known
}

// view is the nodes that a spread constraint counts. Many constraints have the same.
type view struct {
	topologyKey string
	// nodes has the requirements and tolerations that the constraint honours.
	nodes       Profile
	honorTaints bool
	// keys are the topology keys of all hard constraints of the pod. A node has to have all of them.
	keys []string
	// static are the domains of the static nodes, sorted.
	static []string
	used   bool
}

// views keeps the views of the last Snapshot until a static node changes, as each one reads all nodes.
type views struct {
	nodes map[string]*node // shared with the Rollup
	byID  map[string]*view
}

// of returns the view of a hard constraint of a profile. origin has the pod's own requirements.
func (x *views) of(origin, p *Profile, s Spread) *view {
	v := view{topologyKey: s.TopologyKey, honorTaints: s.HonorTaints}
	if !s.IgnoreAffinity {
		v.nodes.Requirements = origin.Requirements
		v.nodes.Alternatives = origin.Alternatives
	}
	if s.HonorTaints {
		v.nodes.Tolerations = p.Tolerations
	}
	for _, other := range p.Spread {
		if other.hard() && other.TopologyKey != corev1.LabelHostname { // every node has a host name
			v.keys = append(v.keys, other.TopologyKey)
		}
	}
	var e digest.Encoder
	e.Texts(v.keys)
	e.Texts([]string{s.TopologyKey, strconv.FormatBool(s.HonorTaints)})
	if len(v.nodes.Requirements)+len(v.nodes.Alternatives)+len(v.nodes.Tolerations) > 0 { // most have none, and a hash takes time
		e.Text(v.nodes.id())
	}
	known := x.byID[string(e)]
	if known == nil {
		known = new(v) // not &v, which would allocate in each call
		known.static = x.staticDomains(known)
		x.byID[string(e)] = known
	}
	known.used = true
	return known
}

func (x *views) staticDomains(v *view) []string {
	domains := sets.Set[string]{}
	for _, n := range x.nodes {
		if n.static() && v.counts(n) {
			if domain, ok := n.domain(v.topologyKey); ok {
				domains.Insert(domain)
			}
		}
	}
	return sets.List(domains)
}

// dropUnused removes the views that were not asked for since its last call.
func (x *views) dropUnused() {
	maps.DeleteFunc(x.byID, func(_ string, v *view) bool { return !v.used })
	for _, v := range x.byID {
		v.used = false
	}
}

func (v *view) counts(n *node) bool {
	return !slices.ContainsFunc(v.keys, func(key string) bool { _, has := n.labels[key]; return !has }) &&
		v.nodes.MatchesLabels(n.labels) && (!v.honorTaints || Tolerates(v.nodes.Tolerations, n.taints))
}

// list returns an entry of Need.Elsewhere. If there are too many static domains to list, it has as many as the planner needs for the
// smallest count and for minDomains.
func (v *view) list(pods map[string]int32, minDomains int) map[string]int32 {
	if v.topologyKey == corev1.LabelHostname {
		return withFewestStatic(pods, v.static, minDomains)
	}
	empty := maxDomains
	if len(v.static) > maxDomains {
		empty = minDomains
	}
	out := emptyDomains(pods, v.static, empty)
	maps.Copy(out, pods)
	return out
}

// emptyDomains returns the first n of the domains that have no pods.
func emptyDomains(pods map[string]int32, domains []string, n int) map[string]int32 {
	out := map[string]int32{}
	for i := 0; i < len(domains) && len(out) < n; i++ {
		if pods[domains[i]] == 0 {
			out[domains[i]] = 0
		}
	}
	return out
}

// withFewestStatic returns counts by host name with all machines, but only the n static nodes with the fewest pods. static are the
// static nodes that count even without pods.
func withFewestStatic(pods map[string]int32, static []string, n int) map[string]int32 {
	out := emptyDomains(pods, static, n)
	n -= len(out)
	var occupied []string
	for host, count := range pods {
		if !strings.HasPrefix(host, staticHost) {
			out[host] = count
		} else if n > 0 {
			occupied = append(occupied, host)
		}
	}
	slices.SortFunc(occupied, func(a, b string) int { return cmp.Or(cmp.Compare(pods[a], pods[b]), cmp.Compare(a, b)) })
	for _, host := range atMost(n, occupied) {
		out[host] = pods[host]
	}
	return out
}
