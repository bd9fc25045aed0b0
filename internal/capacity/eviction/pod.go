package eviction

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// Annotations of other autoscalers that forbid to evict a pod.
const (
	AnnotationSafeToEvict  = "cluster-autoscaler.kubernetes.io/safe-to-evict"
	AnnotationDoNotDisrupt = "karpenter.sh/do-not-disrupt"
)

// Labels and annotations that make a pod a member of a gang. They are copied because this package must not import their projects.
const (
	// LabelPodGroup is the PodGroup's name, as the plugin Coscheduling reads it.
	LabelPodGroup = "scheduling.x-k8s.io/pod-group"
	// LabelKueuePodGroup names the plain pods that Kueue admits together.
	LabelKueuePodGroup = "kueue.x-k8s.io/pod-group-name"
	// AnnotationRequiredTopology is Kueue's annotation for pods that have to run in one domain.
	AnnotationRequiredTopology = "kueue.x-k8s.io/podset-required-topology"
	// labelLeaderWorkerGroup names the pods of a LeaderWorkerSet that restart together.
	labelLeaderWorkerGroup = "leaderworkerset.sigs.k8s.io/group-key"
)

// Pod is what a pod's own object says about its eviction. It keeps no reference to that object. It is not meant for the pods of
// DaemonSets and mirror pods, which end with their node.
type Pod struct {
	// Workload is the service that the pod is a replica of.
	Workload Workload
	// Ready: the pod is Ready and not terminating.
	Ready bool
	// Protection is the result of ProtectionOf.
	Protection string
	// AllowsDowntime: it has fleetv1alpha1.AnnotationAllowDowntime.
	AllowsDowntime bool

	// weight is the value of a valid annotation, if weighed is set.
	weight  float64
	weighed bool
	// finite: it runs to completion.
	finite, gang bool
	// gangByGroup: only its PodGroup shows that it is in a gang.
	gangByGroup bool
	// obstacle is why its own spec lets no successor start first; empty if it does.
	obstacle string
	// onePerDomain: it allows no pod like itself in a domain that is larger than a node.
	onePerDomain bool
	// claims are the PersistentVolumeClaims that a successor would use, too.
	claims []string
	// kueue is what its successor needs from Kueue.
	kueue kueueRole
	// gated is the result of IsGatedByKueue.
	gated bool
}

// Of reads a pod. It is cheap: for most pods it allocates nothing.
func Of(pod *corev1.Pod) Pod {
	p := Pod{Workload: WorkloadOf(pod), Ready: IsReady(pod), Protection: ProtectionOf(pod), obstacle: obstacleOf(pod), claims: claimsOf(pod)}
	p.onePerDomain = exclusiveKeyOf(pod) != ""
	p.AllowsDowntime = pod.Annotations[fleetv1alpha1.AnnotationAllowDowntime] == "true"
	p.weight, p.weighed, _ = parseWeight(pod.Annotations) // CheckWeight reports the error
	p.finite = p.Workload.Kind == "Job" || pod.Spec.RestartPolicy == corev1.RestartPolicyNever || pod.Spec.RestartPolicy == corev1.RestartPolicyOnFailure
	p.gang = p.Workload.Kind == "RayCluster" || inGang(pod)
	p.kueue = kueueRoleOf(pod)
	p.gated = IsGatedByKueue(pod)
	return p
}

// WithGang returns the pod with the answer of Cluster.InGang.
func (p Pod) WithGang(inGang bool) Pod {
	p.gangByGroup = inGang
	return p
}

// Stays returns why the pod must not be evicted when its node would be removed only to save money, as a phrase that follows the pod's
// name. It is empty if the pod may be evicted. lastReady: no other pod of its workload is Ready. A protection that ends at some time is
// left to the caller, which has the clock: see podneeds.ProtectedUntil.
func (p *Pod) Stays(c Cluster, lastReady bool) string {
	if p.Protection != "" {
		return p.Protection
	}
	if why := p.losesWork(c); why != "" {
		return why
	}
	if why := p.HeldByVolume(c); why != "" {
		return why
	}
	if lastReady && p.Serves() && !p.AllowsDowntime {
		if why := p.NoSuccessor(c); why != "" {
			return "is the last Ready pod of its workload, and no replacement pod can start first: " + why
		}
	}
	return ""
}

// losesWork is the part of Stays for Jobs and gangs. An eviction weight allows their eviction, unless the successor depends on Kueue.
func (p *Pod) losesWork(c Cluster) string {
	if p.finite && p.DependsOnKueue() {
		return "runs to completion, and Kueue may not run its replacement pod"
	}
	return p.lacksWeight(c)
}

// HasWorkToLose reports whether the pod runs to completion or is a member of a gang, and no eviction weight allows its eviction.
func (p *Pod) HasWorkToLose(c Cluster) bool { return p.lacksWeight(c) != "" }

// IsGangMember reports whether the pod fails together with other pods.
func (p *Pod) IsGangMember() bool { return p.gang || p.gangByGroup }

// lacksWeight is losesWork without regard to Kueue.
func (p *Pod) lacksWeight(c Cluster) string {
	gang := p.IsGangMember()
	if (p.finite || gang) && !p.weighed {
		what := "runs to completion"
		if gang {
			what = "is a member of a gang"
		}
		switch weight, weighed := p.annotatedWeight(c); {
		case !weighed:
			return what + ", and has no " + fleetv1alpha1.AnnotationEvictionWeight
		case weight > OrdinaryWeight: // who makes a namespace dear to move does not ask for more evictions
			return what + ", and the " + fleetv1alpha1.AnnotationEvictionWeight + " of its namespace is above 1"
		}
	}
	return ""
}

// EndsByItself reports whether the pod runs to completion. KubeVirt's pods never finish: it migrates the virtual machine when its pod is evicted.
func (p *Pod) EndsByItself() bool { return p.finite && p.Workload.Kind != "VirtualMachineInstance" }

// MustComplete reports whether only a deadline may end the pod before it has finished.
func (p *Pod) MustComplete(c Cluster) bool { return p.EndsByItself() && p.losesWork(c) != "" }

// Claims returns the names of the PersistentVolumeClaims that a successor would use, too.
func (p *Pod) Claims() []string { return p.claims }

// ExclusiveClaims counts those that only one node can use.
func (p *Pod) ExclusiveClaims(c Cluster) (n int) {
	for _, name := range p.claims {
		if !shared(c.Claim(p.Workload.Namespace, name)) {
			n++
		}
	}
	return n
}

// HeldByVolume is the part of Stays for the pods of a ReplicaSet with a claim that only one node can use. They all name that claim, so
// none can start on another node until all have stopped. It is empty for a caller that cannot read claims.
func (p *Pod) HeldByVolume(c Cluster) string {
	if c.Claim != nil && p.Serves() && p.Workload.Replicated() && !p.AllowsDowntime {
		if claim := p.exclusiveClaim(c); claim != "" {
			return "cannot move without an outage of its workload: only one node can use its volume " + claim
		}
	}
	return ""
}

// Serves reports whether the pod is a Ready replica of a service, which is down without such a pod. A pod that runs to completion is none.
func (p *Pod) Serves() bool { return p.Ready && p.IsReplica() }

// IsReplica is Serves for a pod that need not be Ready.
func (p *Pod) IsReplica() bool { return !p.finite && p.Workload.Kind != "" }

// SameTerms reports whether two versions of a pod differ at most in whether they are Ready.
func (p *Pod) SameTerms(o *Pod) bool {
	return p.Workload == o.Workload && p.Protection == o.Protection && p.weight == o.weight && p.weighed == o.weighed &&
		p.AllowsDowntime == o.AllowsDowntime && p.finite == o.finite && p.gang == o.gang && p.gangByGroup == o.gangByGroup &&
		p.obstacle == o.obstacle && p.onePerDomain == o.onePerDomain && slices.Equal(p.claims, o.claims) && p.kueue == o.kueue && p.gated == o.gated
}

// ProtectionOf returns why only a forced removal may evict the pod. It is empty if the pod has no such protection.
func ProtectionOf(pod *corev1.Pod) string {
	switch {
	case pod.Annotations[AnnotationSafeToEvict] == "false":
		return "carries " + AnnotationSafeToEvict + ": false"
	case pod.Annotations[AnnotationDoNotDisrupt] == "true":
		return "carries " + AnnotationDoNotDisrupt + ": true"
	case metav1.GetControllerOfNoCopy(pod) == nil:
		return noController
	}
	return ""
}

// noController is the only protection that no user has asked for.
const noController = "has no controller that would create it again"

// HasProtectingAnnotation reports whether a user has protected the pod without a time limit.
func (p *Pod) HasProtectingAnnotation() bool {
	return p.Protection != "" && p.Protection != noController
}

// TiedToNode reports whether the pods of a group, which may be nil, have to share a node. A drain finds no place for such a pod, as its
// successor would have to join the pods that are still there.
func TiedToNode(g *fleetv1alpha1.Group) bool {
	return g != nil && g.TopologyKey == corev1.LabelHostname
}

// IsReady reports whether the pod is Ready and not terminating.
func IsReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && conditions.PodHas(pod, corev1.PodReady)
}

// inGang does not count an affinity of pods to each other: they run together, but do not fail together.
func inGang(pod *corev1.Pod) bool {
	group := pod.Spec.SchedulingGroup
	sharesDomain := pod.Annotations[AnnotationRequiredTopology] != "" && !NeedsAdmission(pod) // Kueue places such a pod on its own
	return pod.Labels[LabelPodGroup] != "" || pod.Labels[LabelKueuePodGroup] != "" || pod.Labels[labelLeaderWorkerGroup] != "" ||
		sharesDomain || (group != nil && group.PodGroupName != nil && *group.PodGroupName != "")
}
