package gangs

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
)

// Kubernetes' own PodGroup. The Key of a gang has the newer version.
var (
	nativeGroup      = Kind{"PodGroup", schema.GroupVersionResource{Group: "scheduling.k8s.io", Version: "v1beta1", Resource: "podgroups"}}
	nativeGroupAlpha = Kind{"PodGroup", nativeGroup.Resource.GroupResource().WithVersion("v1alpha2")}
)

func nativeGroupName(pod *corev1.Pod) string {
	if pod.Spec.SchedulingGroup == nil {
		return ""
	}
	return ptr.Deref(pod.Spec.SchedulingGroup.PodGroupName, "")
}

// parseNativeGroup gives a minimum of at least 2 to a group that may only be disrupted as a whole.
func parseNativeGroup(u *unstructured.Unstructured) (podGroup, error) {
	var g podGroup
	var mode any // a string in v1alpha2, and a union in v1beta1
	err := cmp.Or(decode(u, "spec.schedulingPolicy.gang.minCount", &g.minMember), decode(u, "spec.disruptionMode", &mode))
	union, _ := mode.(map[string]any)
	if mode == "PodGroup" || union["all"] != nil {
		g.minMember = max(g.minMember, 2)
	}
	return g, err
}

// protectNative keeps the nodes of a running group from being replaced, for which its row needs a minimum above 1. Members that were bound at
// once have no request with a minimum. While members are pending, only the requests decide.
func (p *pass) protectNative(g *gang) {
	o, found := p.tracker.find(g.key)
	if !found {
		o, _ = p.tracker.find(Key{nativeGroupAlpha, g.key.Namespace, g.key.Name})
	}
	var next capacity.GangMember
	if o.err == nil && o.group.minMember > 1 && len(g.pending) == 0 && !slices.ContainsFunc(g.members, isBooked) {
		next = capacity.GangMember{Gang: g.key.Name, MinCount: int32(o.group.minMember)}
	}
	for _, m := range g.members {
		p.rollup.SetGangMember(nameOf(m.pod), next)
	}
}
