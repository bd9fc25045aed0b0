package publisher

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/read"
)

// claimChanged recounts the pods that own or use a claim.
func (d *Demand) claimChanged(claim *resourcev1.ResourceClaim) {
	d.signalIfTainted()
	recount := func(name string) {
		var pod corev1.Pod
		if d.devices.Reader.Get(context.Background(), client.ObjectKey{Namespace: claim.Namespace, Name: name}, &pod) == nil {
			d.countPod(&pod)
		}
	}
	if owner := metav1.GetControllerOfNoCopy(claim); owner != nil && owner.Kind == "Pod" {
		recount(owner.Name)
	}
	for _, user := range claim.Status.ReservedFor {
		if user.Resource == "pods" {
			recount(user.Name)
		}
	}
}

// signalIfTainted is called when a claim changes. A tainted device counts for as long as a claim holds it.
func (d *Demand) signalIfTainted() {
	if len(d.devices.TaintRules.Rules()) > 0 {
		d.signal()
	}
}

// classChanged recounts all pods with devices. The answers of the allocator change, too.
func (d *Demand) classChanged(*resourcev1.DeviceClass) {
	d.signal()
	var pods corev1.PodList
	if d.devices.Reader.List(context.Background(), &pods, client.UnsafeDisableDeepCopy) != nil {
		return // the cache is being stopped
	}
	for _, pod := range pods.Items {
		if len(pod.Spec.ResourceClaims) > 0 {
			d.countPod(&pod)
		}
	}
}

// followSlices returns a handler that keeps d.hardware up to date.
func (d *Demand) followSlices() toolscache.ResourceEventHandler {
	changed := func(obj any) {
		if gone, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
			obj = gone.Obj
		}
		if slice, ok := obj.(*resourcev1.ResourceSlice); ok && slice.Spec.NodeName != nil {
			d.readHardware(*slice.Spec.NodeName)
		}
	}
	return toolscache.ResourceEventHandlerFuncs{AddFunc: changed, DeleteFunc: changed, UpdateFunc: func(_, obj any) { changed(obj) }}
}

func (d *Demand) readHardware(node string) {
	published, err := d.devices.SlicesOf(context.Background(), node)
	if err != nil {
		return // the cache is being stopped
	}
	hardware := allocation.HardwareOf(published)
	d.mu.Lock()
	defer d.mu.Unlock()
	// A driver withdraws its slices when it restarts or fails. Its pods keep their devices, so they count until the Node is gone. If further
	// pods get none, the autoscaler sees them stay pending.
	if (hardware == nil && d.nodes.seen[node] != nil) || hardware.Equal(d.hardware[node]) {
		return
	}
	d.hardware[node] = hardware
	if hardware == nil {
		delete(d.hardware, node)
	}
	d.signal()
}

// deleteNode is called with the lock held.
func (d *Demand) deleteNode(key client.ObjectKey) {
	delete(d.hardware, key.Name)
	d.nodes.delete(key)
}

// machinesWithDevices is called with the lock held.
func (d *Demand) machinesWithDevices() allocation.Machines {
	machines := allocation.Machines{Hardware: map[string]*allocation.Hardware{}, Nodes: map[string]*corev1.Node{}}
	for name, hardware := range d.hardware {
		if node := d.nodes.seen[name]; node != nil && machineOf(node) != "" {
			machines.Hardware[machineOf(node)] = hardware
			machines.Nodes[machineOf(node)] = node
		}
	}
	return machines
}

func machineOf(node *corev1.Node) string { return node.Labels[fleetv1alpha1.LabelMachine] }

// supplies returns the devices of a roll-up; nil without DeviceClasses.
func (d *Demand) supplies(needs []podneeds.Need, offered []*fleetpb.DeviceTemplate, machines allocation.Machines) *fleetpb.ClusterDevices {
	if d.devices.Reader == nil {
		return nil
	}
	all, _ := d.devices.Classes() // it fails only while the cache is being stopped
	rules := d.devices.TaintRules.Rules()
	if len(rules) > 0 {
		var claims resourcev1.ResourceClaimList
		_ = d.devices.Reader.List(context.Background(), &claims, client.UnsafeDisableDeepCopy) // as above
		machines.Claims = read.Pointers(claims.Items)
	}
	return allocation.Supplies(allocation.NewClasses(all).WithRules(rules), needs, offered, machines)
}

func sameTemplates(a, b []*fleetpb.DeviceTemplate) bool {
	return slices.EqualFunc(a, b, func(a, b *fleetpb.DeviceTemplate) bool { return a.GetId() == b.GetId() })
}
