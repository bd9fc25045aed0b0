package simulate

import (
	"maps"
	"math/rand/v2"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// idleLocalVolumes returns, for a third of the seeds, the events of workloads that leave their local volumes without a pod. Some return.
func idleLocalVolumes(seed uint64) string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 700))} //nolint:gosec // the clusters have to be reproducible
	if !g.chance(33) {
		return ""
	}
	g.line("- {at: 0s, cluster: c, apply: {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: local, "+
		"volumeBindingMode: WaitForFirstConsumer, parameters: {topologyKey: %s}}}", hostKey)
	for i := range 1 + g.IntN(2) {
		g.line("- {at: 0s, cluster: c, apply: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: idle%d}, "+
			"spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}", i)
		start := g.IntN(30)
		end := start + 5 + g.IntN(30)
		kind := pick(g.Rand, kindDeployment, kindStatefulSet)
		g.line("- {at: %dm, cluster: c, create: {name: idle%d, kind: %s, template: {metadata: {labels: {app: idle%[2]d}}, "+
			"spec: {%[4]s, volumes: [{name: data, persistentVolumeClaim: {claimName: idle%[2]d}}]}}}}", start, i, kind, containersOf(pick(g.Rand, 500, 3500)))
		g.line("- {at: %dm, cluster: c, scale: {name: idle%d, replicas: 0}}", end, i)
		if g.chance(30) {
			g.line("- {at: %dm, cluster: c, scale: {name: idle%d, replicas: 1}}", end+5+g.IntN(20), i)
		}
	}
	return g.String()
}

// localClaimOn returns a bound claim with a volume on the node that no pod owns. It is empty if there is none.
func (o *observer) localClaimOn(n *node) string {
	for _, claim := range list[*corev1.PersistentVolumeClaim](o.c.objects) {
		volume, bound := get[*corev1.PersistentVolume](o.c.objects, "", claim.Spec.VolumeName)
		owner := metav1.GetControllerOf(claim)
		if !bound || volume.Spec.NodeAffinity == nil || (owner != nil && owner.Kind == podKind.Kind) {
			continue
		}
		requirement := volume.Spec.NodeAffinity.Required.NodeSelectorTerms[0].MatchExpressions[0]
		if requirement.Key == hostKey && slices.Contains(requirement.Values, n.Labels[hostKey]) {
			return claim.Name
		}
	}
	return ""
}

// checkVolumes checks that only the provider ends a machine with the local volume of a bound claim.
func (o *observer) checkVolumes() {
	for _, n := range o.c.nodes {
		if m := o.cloud.machines[n.machine]; m != nil {
			o.machines[n] = m
		}
	}
	var lost []string
	maps.DeleteFunc(o.machines, func(n *node, m *machine) bool {
		if o.cloud.machines[m.ID] == m {
			return false
		}
		if claim := o.localClaimOn(n); claim != "" && !m.interrupted && !n.crashed {
			lost = append(lost, claim)
		}
		return true
	})
	if len(lost) > 0 {
		o.find("1-volume", "the machine with the local volume of the claim %s is terminated", slices.Min(lost))
	}
}
