package eviction

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

const (
	kindDeployment  = "Deployment"
	kindReplicaSet  = "ReplicaSet"
	kindStatefulSet = "StatefulSet"
)

// Workload identifies the pods that replace each other. Kind and Name are empty for a pod without a controller.
type Workload struct{ Namespace, Kind, Name string }

// Replicated reports whether a ReplicaSet creates the pods.
func (w Workload) Replicated() bool { return w.Kind == kindDeployment || w.Kind == kindReplicaSet }

func (w Workload) String() string { return w.Kind + " " + w.Namespace + "/" + w.Name }

// WorkloadOf returns the pod's Deployment, which includes all of its ReplicaSets, or else the pod's controller.
func WorkloadOf(pod *corev1.Pod) Workload {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil {
		return Workload{Namespace: pod.Namespace}
	}
	if set := pod.Annotations[fleetv1alpha1.AnnotationReleased]; set != "" && (owner.Kind == "Node" || owner.Kind == "Rollout") {
		owner = &metav1.OwnerReference{Kind: kindReplicaSet, Name: set} // that owner holds the pod only until its successor is Ready
	}
	// A Deployment names its ReplicaSets after itself and this label. So no ReplicaSet has to be read.
	if hash := pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]; hash != "" && owner.Kind == kindReplicaSet {
		if name, hashed := strings.CutSuffix(owner.Name, hash); hashed && strings.HasSuffix(name, "-") {
			return Workload{Namespace: pod.Namespace, Kind: kindDeployment, Name: name[:len(name)-1]}
		}
	}
	return Workload{Namespace: pod.Namespace, Kind: owner.Kind, Name: owner.Name}
}

// NoSuccessor returns why no successor of the pod can be Ready on another node while the pod runs. It is empty if one can.
func (p *Pod) NoSuccessor(c Cluster) string {
	switch w := p.Workload; {
	case w.Kind == "":
		return "it has no controller"
	case !w.Replicated():
		return "its controller is a " + w.Kind
	case w.Kind == kindDeployment && c.Deployment != nil:
		if why := forbidsSurge(c.Deployment(w.Namespace, w.Name)); why != "" {
			return why
		}
	}
	if claim := p.exclusiveClaim(c); claim != "" {
		return "only one node can use its volume " + claim
	}
	return p.obstacle
}

// TiedTo reports whether another pod uses a volume of the pod that only one node can use. Neither can take over on another node.
func (p *Pod) TiedTo(other *corev1.Pod, c Cluster) bool {
	return len(p.claims) > 0 && slices.ContainsFunc(claimsOf(other), func(name string) bool {
		return slices.Contains(p.claims, name) && (c.Claim == nil || !shared(c.Claim(p.Workload.Namespace, name)))
	})
}

// exclusiveClaim returns the name of a claim of the pod that only one node can use; empty if it has none.
func (p *Pod) exclusiveClaim(c Cluster) string {
	for _, name := range p.claims {
		if c.Claim == nil || !shared(c.Claim(p.Workload.Namespace, name)) {
			return name
		}
	}
	return ""
}

// forbidsSurge returns how a Deployment says that it never runs more pods than its replicas. It is empty if it does not, or is nil.
func forbidsSurge(d *appsv1.Deployment) string {
	if d == nil {
		return ""
	}
	if d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
		return "its Deployment has the strategy Recreate"
	}
	if rolling := d.Spec.Strategy.RollingUpdate; rolling != nil && rolling.MaxSurge != nil {
		if surge, err := intstr.GetScaledValueFromIntOrPercent(rolling.MaxSurge, 1, true); err == nil && surge == 0 {
			return "its Deployment has maxSurge 0"
		}
	}
	return ""
}

// shared reports whether several nodes can use the claim's volume at once. It is false for nil.
func shared(claim *corev1.PersistentVolumeClaim) bool {
	if claim == nil {
		return false
	}
	modes := claim.Spec.AccessModes
	return slices.Contains(modes, corev1.ReadWriteMany) || slices.Equal(modes, []corev1.PersistentVolumeAccessMode{corev1.ReadOnlyMany})
}

// claimsOf leaves out ephemeral volumes, as a successor gets its own.
func claimsOf(pod *corev1.Pod) (names []string) {
	for i := range pod.Spec.Volumes {
		if claim := pod.Spec.Volumes[i].PersistentVolumeClaim; claim != nil {
			names = append(names, claim.ClaimName)
		}
	}
	return names
}

// obstacleOf does not count host ports and anti-affinity by host name: a successor starts on another node in any case.
func obstacleOf(pod *corev1.Pod) string {
	for i := range pod.Spec.ResourceClaims {
		if name := pod.Spec.ResourceClaims[i].ResourceClaimName; name != nil {
			return "it holds the devices of the ResourceClaim " + *name
		}
	}
	if a := pod.Spec.Affinity; a != nil && a.PodAffinity != nil {
		for i := range a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			if term := &a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution[i]; term.TopologyKey == corev1.LabelHostname && selects(term, pod.Namespace, pod) {
				return "a pod like itself has to join it on its node"
			}
		}
	}
	if key := exclusiveKeyOf(pod); key != "" {
		return "it allows no pod like itself in its " + key
	}
	return ""
}

// exclusiveKeyOf returns the topology key of a required anti-affinity of the pod to itself, other than the host name. It is empty if there is none.
func exclusiveKeyOf(pod *corev1.Pod) string {
	if a := pod.Spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		for i := range a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			if term := &a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[i]; term.TopologyKey != corev1.LabelHostname && selects(term, pod.Namespace, pod) {
				return term.TopologyKey
			}
		}
	}
	return ""
}

// selects reports whether a term of a pod in ownNamespace selects a pod. It assumes that a selector of namespaces selects all of them.
func selects(term *corev1.PodAffinityTerm, ownNamespace string, pod *corev1.Pod) bool {
	isInNamespace := slices.Contains(term.Namespaces, pod.Namespace) || (len(term.Namespaces) == 0 && pod.Namespace == ownNamespace)
	if term.NamespaceSelector == nil && !isInNamespace {
		return false
	}
	selector, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
	return err == nil && selector.Matches(labels.Set(pod.Labels))
}
