package admission

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	resourcev1 "k8s.io/api/resource/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/provisioning"
	"github.com/drover-sh/drover/internal/kueue/reservationmark"
)

// addDeviceWatches adds watches that trigger a pass when a Dynamic Resource Allocation object changes.
func (c *Controller) addDeviceWatches(b *sharded.Builder, mgr manager.Manager) error {
	taintRules, err := c.cluster.WatchTaintRules(mgr)
	if err != nil {
		return err
	}
	specChanged := builder.WithPredicates(predicate.GenerationChangedPredicate{})
	b.WatchesRawSource(taintRules).
		Watches(&resourcev1.ResourceClaimTemplate{}, booking.OneRequest, specChanged).
		Watches(&resourcev1.ResourceSlice{}, booking.OneRequest, specChanged).
		Watches(&resourcev1.DeviceClass{}, booking.OneRequest, specChanged)
	return nil
}

// addWatches adds watches that trigger a pass whenever an input of its decisions changes, apart from devices, ProvisioningRequests and
// the autoscaler's kinds.
func (c *Controller) addWatches(b *sharded.Builder) {
	t := &c.triggers
	classIsBusy := predicate.NewPredicateFuncs(t.classIsBusy)
	queueChanged := predicate.And(predicate.Or[client.Object](classIsBusy, booking.BeforeOrAfter(t.queue)), booking.QuotaChanged())
	podMoved := predicate.Or(
		predicate.And[client.Object](predicate.NewPredicateFuncs(t.busy), booking.PodMoved(isPodOfCheckOrClass)),
		predicate.And[client.Object](classIsBusy, booking.PodMoved(provisioning.MayConsume)),
	)
	enqueuePass := booking.OneRequest
	specChanged := builder.WithPredicates(predicate.GenerationChangedPredicate{})
	b.Watches(&kueue.Workload{}, enqueuePass, builder.WithPredicates(booking.BeforeOrAfter(t.workload))).
		Watches(&kueue.AdmissionCheck{}, enqueuePass).
		Watches(&kueue.ResourceFlavor{}, enqueuePass, specChanged).
		Watches(&kueue.Topology{}, enqueuePass, specChanged).
		Watches(&kueue.ClusterQueue{}, enqueuePass, builder.WithPredicates(queueChanged)).
		Watches(&fleetv1alpha1.CapacityCheckConfig{}, enqueuePass, specChanged).
		Watches(&corev1.Node{}, enqueuePass, builder.WithPredicates(booking.NodeChanged())).
		Watches(&corev1.Pod{}, enqueuePass, builder.WithPredicates(podMoved)).
		Watches(&appsv1.DaemonSet{}, enqueuePass, specChanged).
		Watches(&corev1.PersistentVolumeClaim{}, enqueuePass).
		Watches(&corev1.PersistentVolume{}, enqueuePass, specChanged).
		Watches(&storagev1.StorageClass{}, enqueuePass).
		Watches(&nodev1.RuntimeClass{}, enqueuePass).
		Watches(&schedulingv1.PriorityClass{}, enqueuePass)
}

// addAutoscalerWatches adds the watches of the kinds that the autoscaler writes or reads.
func (c *Controller) addAutoscalerWatches(b *sharded.Builder) {
	classIsBusy := predicate.NewPredicateFuncs(c.triggers.classIsBusy)
	upcomingChanged := predicate.Or[client.Object](classIsBusy, predicate.GenerationChangedPredicate{})
	enqueuePass := booking.OneRequest
	b.Watches(&fleetv1alpha1.AvailableCapacity{}, enqueuePass).
		Watches(&fleetv1alpha1.UpcomingNode{}, enqueuePass, builder.WithPredicates(upcomingChanged)).
		Watches(&fleetv1alpha1.CapacityRequest{}, enqueuePass, builder.WithPredicates(predicate.NewPredicateFuncs(isOfBooking)))
}

// requestsOfClass selects the events of the ProvisioningRequests that have Drover's class.
var requestsOfClass = predicate.NewPredicateFuncs(func(o client.Object) bool {
	return provisioning.IsOfClass(o.(*autoscalingv1.ProvisioningRequest))
})

// isOfBooking reports whether a CapacityRequest was created by the admission check or for a ProvisioningRequest.
func isOfBooking(request client.Object) bool {
	labels := request.GetLabels()
	return labels[booking.LabelCheck] != "" || labels[booking.LabelBooking] != ""
}

// isPodOfCheckOrClass reports whether the pod's workload has passed the admission check, or uses Drover's ProvisioningRequest class.
func isPodOfCheckOrClass(pod client.Object) bool {
	return reservationmark.IsMarked(pod) || pod.GetAnnotations()[autoscalingv1.ProvisioningClassPodAnnotationKey] == booking.ClassName
}
