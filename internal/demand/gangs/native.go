package gangs

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Kubernetes' own PodGroup. The Key of a gang has the newer version.
var (
	nativeGroup = Kind{
		Name:     "PodGroup",
		Resource: schema.GroupVersionResource{Group: "scheduling.k8s.io", Version: "v1beta1", Resource: "podgroups"},
	}
	nativeGroupAlpha = Kind{Name: "PodGroup", Resource: nativeGroup.Resource.GroupResource().WithVersion("v1alpha2")}
)

// NativeKinds returns the versions of Kubernetes' own PodGroup. They are never in Result.Unseen, as requests have their minimum, too.
func NativeKinds() []Kind { return []Kind{nativeGroup, nativeGroupAlpha} }

func nativeGroupName(pod *corev1.Pod) string {
	if pod.Spec.SchedulingGroup == nil {
		return ""
	}
	return ptr.Deref(pod.Spec.SchedulingGroup.PodGroupName, "")
}

func parseNativeGroup(u *unstructured.Unstructured) (podGroup, error) {
	var g podGroup
	var topology []any
	var mode any // a string in v1alpha2, and a union in v1beta1
	err := cmp.Or(
		decode(u, "spec.schedulingPolicy.gang.minCount", &g.minMember),
		decode(u, "spec.schedulingConstraints.topology", &topology),
		decode(u, "spec.disruptionMode", &mode))
	union, _ := mode.(map[string]any)
	g.disruptedTogether = mode == "PodGroup" || union["all"] != nil
	g.inOneDomain = len(topology) > 0
	return g, err
}

// decideNative treats a gang with pending members like those of other schedulers. A running group gets a minimum above 1, which keeps its
// nodes from being replaced: members that were bound at once have no request with one. Otherwise only the requests decide.
func (p *pass) decideNative(g *gang) {
	o, found := p.tracker.watched[g.key]
	if !found {
		o, found = p.tracker.watched[Key{Kind: nativeGroupAlpha, Namespace: g.key.Namespace, Name: g.key.Name}]
	}
	if !found {
		p.warn(g, g.key.String()+" does not exist, or cannot be read")
	}
	if o.err == nil && !slices.ContainsFunc(g.members, isBooked) {
		g.podGroup = o.group
	}
	if g.minMember > 1 && len(g.pending) > 0 {
		p.decide(g)
		return
	}
	var next podneeds.GangMember
	if g.minMember > 1 || (g.disruptedTogether && len(g.bound) > 1) {
		next = podneeds.GangMember{Gang: g.key.Name, MinCount: int32(max(g.minMember, 2))}
	}
	for _, m := range g.members {
		p.rollup.SetGangMember(nameOf(m.pod), next)
	}
}
