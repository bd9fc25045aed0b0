package podindex

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	fwk "k8s.io/kube-scheduler/framework"
)

// affinityRule is the rule of InterPodAffinity. The plugin counts the pods that the pod's terms select, and those whose terms select the pod.
type affinityRule struct{}

func newAffinityRule(runtime.Object, fwk.Handle) rule { return affinityRule{} }

func (affinityRule) showForFilter(v *View, pod *corev1.Pod) {
	showRelated(v, pod, requiredTerms(pod))
	// With the feature gate InterPodAffinityHostnameFastPath, one such pod anywhere keeps the plugin from skipping Filter.
	v.addAnyOf(v.cluster.pods.aloneOnHost)
}

func (affinityRule) showForScore(v *View, pod *corev1.Pod) { showRelated(v, pod, preferredTerms(pod)) }

func showRelated(v *View, pod *corev1.Pod, terms []*corev1.PodAffinityTerm) {
	for _, term := range terms {
		v.addTopologyKey(term.TopologyKey)
		v.addSelected(selectionOfTerm(pod, term))
	}
	for b := range bucketsOf(pod) {
		for other := range v.cluster.pods.byTerm[b] {
			v.addPod(other)
			for _, key := range other.terms.topologyKeys {
				v.addTopologyKey(key)
			}
		}
	}
}
