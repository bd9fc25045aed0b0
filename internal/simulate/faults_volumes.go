package simulate

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/storage/volume"
)

func lacksVolume(claim *corev1.PersistentVolumeClaim) bool { return claim.Spec.VolumeName == "" }

// volumeIsLate reports whether the pod has to wait for a provisioner. The simulator cannot hold devices for an unbound pod.
func (c *cluster) volumeIsLate(p *pod) bool {
	return c.faults.has(volumesLate) && p.workload != nil && len(p.claims) == 0 && slices.ContainsFunc(volumeClaimsOf(c.objects, p), lacksVolume)
}

// assumed returns the pod as the scheduler's cache has it while its volume is provisioned.
func assumed(p *pod) *corev1.Pod {
	object := *p.Pod
	object.Spec.NodeName = p.chosen.Name
	return &object
}

// beginProvisioning lets a pod hold its room on a node.
func (c *cluster) beginProvisioning(ctx context.Context, p *pod, n *node) {
	p.unreserve = func() { c.scheduler.unreserve(ctx, p.Pod, n.Name) }
	p.chosen = n
	p.why = "its volume is being provisioned"
	c.nominations.withdraw(p)
	must(c.scheduler.cache.AddPod(c.scheduler.logger, assumed(p)))
	c.selectNode(p)
}

// endProvisioning is the reverse.
func (c *cluster) endProvisioning(p *pod) {
	if p.chosen != nil {
		must(c.scheduler.cache.RemovePod(c.scheduler.logger, assumed(p)))
		p.chosen = nil
		c.selectNode(p)
	}
}

// selectNode writes the chosen node to the pod's claims.
func (c *cluster) selectNode(p *pod) {
	for _, claim := range volumeClaimsOf(c.objects, p) {
		claim = claim.DeepCopy()
		delete(claim.Annotations, volume.AnnSelectedNode)
		if p.chosen != nil && lacksVolume(claim) {
			metav1.SetMetaDataAnnotation(&claim.ObjectMeta, volume.AnnSelectedNode, p.chosen.Name)
		}
		c.objects.set(claim)
	}
	c.reschedule()
}

// resumeProvisioner binds the pods that have waited for their volumes.
func (c *cluster) resumeProvisioner() {
	for _, p := range c.waiting {
		if n := p.chosen; n != nil && !c.faults.has(volumesLate) {
			c.endProvisioning(p)
			c.bind(p, n)
		}
	}
	c.trimWaiting()
}
