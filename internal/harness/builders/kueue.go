package builders

import corev1 "k8s.io/api/core/v1"

// AdmittedAlone marks the pod as one that Kueue has admitted with its own Workload, like a pod of a Deployment.
func (b *PodBuilder) AdmittedAlone() *PodBuilder { return b.Label("kueue.x-k8s.io/managed", "true") }

// AdmittedInGroup marks the pod as one that shares its Workload in Kueue, like a pod of a StatefulSet.
func (b *PodBuilder) AdmittedInGroup() *PodBuilder {
	return b.AdmittedAlone().Annotation("kueue.x-k8s.io/pod-group-name", "group")
}

// PlacedByKueue binds the pod to a node that Topology Aware Scheduling has chosen.
func (b *PodBuilder) PlacedByKueue(node string) *PodBuilder {
	b.Annotation("kueue.x-k8s.io/workload", "workload").Annotation("kueue.x-k8s.io/podset-unconstrained-topology", "true")
	return b.NodeSelector(corev1.LabelHostname, node).Node(node)
}
