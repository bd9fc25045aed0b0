package simulate

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/utils/ptr"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// draManager reports allocations immediately, as there is no API call between Reserve and the changed claim.
type draManager struct {
	fwk.SharedDRAManager
	allocated func(*resourcev1.ResourceClaim)
}

func (m draManager) ResourceClaims() fwk.ResourceClaimTracker {
	return claimTracker{ResourceClaimTracker: m.SharedDRAManager.ResourceClaims(), allocated: m.allocated}
}

type claimTracker struct {
	fwk.ResourceClaimTracker
	allocated func(*resourcev1.ResourceClaim)
}

func (t claimTracker) SignalClaimPendingAllocation(_ types.UID, claim *resourcev1.ResourceClaim) error {
	t.allocated(claim)
	return nil
}

// publish creates ResourceSlices for a node.
func (c *cluster) publish(n *node, published ...*resourcev1.ResourceSlice) {
	c.storeSlices(published)
	n.devices = append(n.devices, published...)
	n.hardware = allocation.HardwareOf(n.devices)
	c.manager.heard = false
}

// storeSlices shows slices to the scheduler, with the taints of the rules.
func (c *cluster) storeSlices(published []*resourcev1.ResourceSlice) {
	for _, slice := range c.classes().Tainted(published) {
		c.objects.set(slice)
	}
}

// classes returns nil if there are none.
func (c *cluster) classes() *allocation.Classes {
	return allocation.NewClasses(list[*resourcev1.DeviceClass](c.objects)).WithRules(list[*allocation.TaintRule](c.objects))
}

// supplies returns the devices of a roll-up.
func (c *cluster) supplies(needs []podneeds.Need, feed *fleetpb.FeedState) *fleetpb.ClusterDevices {
	classes := c.classes()
	if classes == nil {
		return nil
	}
	machines := allocation.Machines{Hardware: map[string]*allocation.Hardware{}}
	if len(list[*allocation.TaintRule](c.objects)) > 0 {
		machines.Claims = list[*resourcev1.ResourceClaim](c.objects)
	}
	for _, n := range c.nodes {
		if n.machine != "" && n.hardware != nil {
			machines.Hardware[n.machine] = n.hardware
		}
	}
	return allocation.Supplies(classes, needs, feed.GetDeviceTemplates(), machines)
}

// publishListed moves the node's amount of a DeviceClass's resource to a ResourceSlice, like its driver. The driver's name
// is that of the class.
func (c *cluster) publishListed(n *node) {
	for _, class := range list[*resourcev1.DeviceClass](c.objects) {
		name := demand.ResourceOf(class)
		amount, ok := n.Status.Allocatable[name]
		if !ok {
			continue
		}
		n.Status.Allocatable = n.Status.Allocatable.DeepCopy()
		delete(n.Status.Allocatable, name)
		slice := &resourcev1.ResourceSlice{ObjectMeta: metav1.ObjectMeta{Name: n.Name + "-" + class.Name}}
		slice.Spec = resourcev1.ResourceSliceSpec{NodeName: &n.Name, Driver: class.Name,
			Pool: resourcev1.ResourcePool{Name: n.Name, Generation: 1, ResourceSliceCount: 1}}
		for i := range amount.Value() {
			slice.Spec.Devices = append(slice.Spec.Devices, resourcev1.Device{Name: fmt.Sprintf("device-%d", i)})
		}
		c.publish(n, slice)
	}
}

// makeDeviceClaims creates the pod's ResourceClaims from their templates.
func makeDeviceClaims(o *objects, p *pod) {
	for _, ref := range p.Spec.ResourceClaims {
		if ref.ResourceClaimName != nil {
			p.claims = append(p.claims, *ref.ResourceClaimName)
		}
		if template, ok := get[*resourcev1.ResourceClaimTemplate](o, p.Namespace, ptr.Deref(ref.ResourceClaimTemplateName, "")); ok {
			claim := &resourcev1.ResourceClaim{ObjectMeta: *template.Spec.ObjectMeta.DeepCopy(), Spec: *template.Spec.Spec.DeepCopy()}
			claim.Namespace = p.Namespace
			claim.Name = string(p.UID) + "-" + ref.Name
			claim.UID = types.UID("resourceclaim/" + claim.Name)
			claim.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(p, podKind)}
			o.set(claim)
			p.claims = append(p.claims, claim.Name)
			p.Status.ResourceClaimStatuses = append(p.Status.ResourceClaimStatuses,
				corev1.PodResourceClaimStatus{Name: ref.Name, ResourceClaimName: &claim.Name})
		}
	}
}

// describeMissingClaim says why a ResourceClaim of the pod does not exist.
func (c *cluster) describeMissingClaim(p *pod) string {
	for _, ref := range p.Spec.ResourceClaims {
		name := ptr.Deref(ref.ResourceClaimTemplateName, "")
		if _, exists := get[*resourcev1.ResourceClaimTemplate](c.objects, p.Namespace, name); name != "" && !exists {
			return fmt.Sprintf("the ResourceClaimTemplate %q does not exist", name)
		}
	}
	return c.judge.Decide(p.Pod, nil).Message
}

// useDeviceClaims stores the claims that the scheduler has just allocated, and adds the pod to the users of its claims.
func useDeviceClaims(o *objects, p *pod, allocated []*resourcev1.ResourceClaim) {
	for _, claim := range allocated {
		if metav1.IsControlledBy(claim, p) && claim.GenerateName != "" { // for an extended resource
			claim.Name = claim.GenerateName + "1"
			p.claims = append(p.claims, claim.Name)
			p.Pod = ptr.To(*p.Pod) // the caller stores it
			p.Status.ExtendedResourceClaimStatus = &corev1.PodExtendedResourceClaimStatus{ResourceClaimName: claim.Name}
		}
		o.set(claim)
	}
	for _, name := range p.claims {
		if claim, ok := get[*resourcev1.ResourceClaim](o, p.Namespace, name); ok {
			claim = claim.DeepCopy()
			claim.Status.ReservedFor = append(claim.Status.ReservedFor,
				resourcev1.ResourceClaimConsumerReference{Resource: "pods", Name: p.Name, UID: p.UID})
			o.set(claim)
		}
	}
}

// releaseDeviceClaims deletes the claims that were created for the pod, and removes the pod from the users of others. It returns the
// remaining users of these.
func releaseDeviceClaims(o *objects, p *pod) (users []types.NamespacedName) {
	for _, name := range p.claims {
		switch claim, ok := get[*resourcev1.ResourceClaim](o, p.Namespace, name); {
		case ok && metav1.IsControlledBy(claim, p):
			o.remove(claim)
		case ok && p.node != nil:
			claim = claim.DeepCopy()
			claim.Status.ReservedFor = slices.DeleteFunc(claim.Status.ReservedFor,
				func(r resourcev1.ResourceClaimConsumerReference) bool { return r.UID == p.UID })
			if len(claim.Status.ReservedFor) == 0 {
				claim.Status.Allocation = nil
			}
			o.set(claim)
			for _, user := range claim.Status.ReservedFor {
				users = append(users, types.NamespacedName{Namespace: p.Namespace, Name: user.Name})
			}
		}
	}
	return users
}
