package plannednodes

import (
	"crypto/sha256"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	fwk "k8s.io/kube-scheduler/framework"
	schedulerconfig "k8s.io/kubernetes/pkg/scheduler/apis/config"
	intree "k8s.io/kubernetes/pkg/scheduler/framework/plugins"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/preemption"
	"github.com/drover-sh/drover/internal/demand/newnode"
)

// equivalenceKey is equal for pods that filters and preemption cannot tell apart. If the scheduler finds no node for one of them, it would
// find none for the others.
//
// A need is not enough for that. It only says what a pod requires of an empty node, but filters also compare a pod with the pods that
// already run.
type equivalenceKey [sha256.Size]byte

// inPhase returns the key for a pod in this phase of a wait for a new node. The phase decides whether the pod may preempt. And a pod only
// begins its wait when it is tried, so it must not be held for a pod that waits already.
func (k equivalenceKey) inPhase(phase newnode.Phase) equivalenceKey {
	if phase == newnode.NotBegun {
		return k
	}
	return sha256.Sum256(append(k[:], byte(phase)))
}

// equivalence computes equivalenceKeys. The zero value is for a scheduler that has only the filters of Kubernetes and of Drover.
type equivalence struct {
	// antiAffinityKeys has the label keys that the required anti-affinity of any pod selects by. It only grows.
	antiAffinityKeys sets.Set[string]
	// hasUnknownFilters reports whether the scheduler has filters that may read any field of a pod. It may be nil.
	hasUnknownFilters func() bool
	cluster           eviction.Cluster
}

// isUnique reports whether the pod is equivalent to no other pod.
func (e *equivalence) isUnique(pod *corev1.Pod) bool {
	if pod.Status.NominatedNodeName != "" {
		return true // only this pod may use the room of its nomination
	}
	if preemption.IsRoomTaken(pod) {
		return true // other pods may still preempt
	}
	if slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Ephemeral != nil }) {
		return true // each pod has its own claim, whose volume may be in another zone
	}
	return e.hasUnknownFilters != nil && e.hasUnknownFilters()
}

// keyOf returns the pod's key. It covers only the labels that a selector reads, so that the pods of an Indexed Job, or of many Jobs with
// one template, are equivalent.
func (e *equivalence) keyOf(pod *corev1.Pod) equivalenceKey {
	if e.isUnique(pod) {
		return sha256.Sum256([]byte(pod.UID))
	}
	data, _ := withoutRuntimeFields(pod.Spec).Marshal() // it fails for no PodSpec
	data = fmt.Appendf(data, "%q %t", pod.Namespace, mayBeUnmovable(pod, e.cluster))
	data = fmt.Appendf(data, " %q", defaultSpreadOwner(pod))
	for _, key := range sets.List(e.antiAffinityKeys.Union(ownSelectorKeys(pod))) {
		if value, ok := pod.Labels[key]; ok {
			data = fmt.Appendf(data, " %q=%q", key, value)
		}
	}
	return sha256.Sum256(data)
}

// defaultSpreadOwner returns the controller over whose pods the default spread constraints of a scheduler profile would count. These may be
// hard constraints. The result is empty if they do not apply.
func defaultSpreadOwner(pod *corev1.Pod) types.UID {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil || len(pod.Spec.TopologySpreadConstraints) > 0 {
		return ""
	}
	if !slices.Contains([]string{"ReplicaSet", "StatefulSet", "ReplicationController"}, owner.Kind) {
		return ""
	}
	return owner.UID
}

// learnSelectors adds the label keys of the pod's required anti-affinity. If it returns true, the keys of other pods may have changed.
func (e *equivalence) learnSelectors(pod *corev1.Pod) (changed bool) {
	if pod.Spec.Affinity == nil || pod.Spec.Affinity.PodAntiAffinity == nil {
		return false
	}
	if e.antiAffinityKeys == nil {
		e.antiAffinityKeys = sets.New[string]()
	}
	before := e.antiAffinityKeys.Len()
	for _, term := range pod.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
		addSelectorKeys(e.antiAffinityKeys, term.LabelSelector)
	}
	return e.antiAffinityKeys.Len() > before
}

// ownSelectorKeys returns the label keys that the pod's required affinity and its spread constraints select by. The scheduler checks whether
// a pod matches these selectors itself.
func ownSelectorKeys(pod *corev1.Pod) sets.Set[string] {
	keys := sets.New[string]()
	if hasRequiredPodAffinity(pod) {
		for _, term := range pod.Spec.Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			addSelectorKeys(keys, term.LabelSelector)
		}
	}
	for _, constraint := range pod.Spec.TopologySpreadConstraints {
		addSelectorKeys(keys, constraint.LabelSelector)
		keys.Insert(constraint.MatchLabelKeys...)
	}
	return keys
}

func addSelectorKeys(keys sets.Set[string], selector *metav1.LabelSelector) {
	if selector == nil {
		return
	}
	for key := range selector.MatchLabels {
		keys.Insert(key)
	}
	for _, requirement := range selector.MatchExpressions {
		keys.Insert(requirement.Key)
	}
}

// withoutRuntimeFields returns the spec without the fields that often differ between the pods of a workload, and that no filter reads.
// All other fields stay, including those that a later version of Kubernetes adds.
func withoutRuntimeFields(spec corev1.PodSpec) *corev1.PodSpec {
	spec.Hostname = ""
	spec.Subdomain = ""
	spec.Containers = containersWithoutRuntimeFields(spec.Containers)
	spec.InitContainers = containersWithoutRuntimeFields(spec.InitContainers)
	spec.Volumes = slices.DeleteFunc(slices.Clone(spec.Volumes), func(v corev1.Volume) bool {
		return v.Projected != nil || v.ConfigMap != nil || v.Secret != nil
	})
	return &spec
}

func containersWithoutRuntimeFields(containers []corev1.Container) []corev1.Container {
	containers = slices.Clone(containers)
	for i := range containers {
		c := &containers[i]
		c.Name = ""
		c.Image = ""
		c.Command = nil
		c.Args = nil
		c.Env = nil
		c.EnvFrom = nil
		c.VolumeMounts = nil
	}
	return containers
}

// knownFilters are the plugins outside Kubernetes that tell no equivalent pods apart. Coscheduling only rejects the members of groups.
var knownFilters = []string{Name, "SharedNodes", "Coscheduling"}

// hasUnknownFilters reports whether the scheduler has an extender, or a plugin of a third party that can reject a pod. The handle only
// lists all plugins once the scheduler is built.
func hasUnknownFilters(handle fwk.Handle) bool {
	framework, ok := handle.(interface {
		ListPlugins() *schedulerconfig.Plugins
	})
	if !ok || len(handle.Extenders()) > 0 {
		return true
	}
	plugins := framework.ListPlugins()
	registry := intree.NewInTreeRegistry()
	for _, plugin := range slices.Concat(plugins.PreFilter.Enabled, plugins.Filter.Enabled) {
		if registry[plugin.Name] == nil && !slices.Contains(knownFilters, plugin.Name) {
			return true
		}
	}
	return false
}
