package provisioning

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/kueue/internal/booking"
)

// AnnotationBooking has the name of the ProvisioningRequest on a CapacityRequest that Booking.Request returns. The manager does
// not set it.
//
// Deprecated: Use LabelBooking, which has the UID of the ProvisioningRequest.
const AnnotationBooking = booking.AnnotationBooking

// The manager's defaults for Options.Terms.
//
// Deprecated: Call Default of a ManagerConfiguration, and read its field Kueue.
const (
	DefaultProvisionTimeout = 15 * time.Minute
	DefaultBookingTTL       = 10 * time.Minute
)

// Daemon is a DaemonSet whose pods need room on nodes.
//
// Deprecated: Use fit.Daemon.
type Daemon = fit.Daemon

// DaemonsOf reads the DaemonSets that are not being deleted.
//
// Deprecated: Use fit.DaemonsOf, which also leaves out those that run on few nodes.
func DaemonsOf(sets []appsv1.DaemonSet) []Daemon {
	daemons := make([]Daemon, 0, len(sets))
	for i := range sets {
		if sets[i].DeletionTimestamp == nil {
			daemons = append(daemons, Daemon{UID: sets[i].UID, Daemon: capacity.DaemonOf(&sets[i])})
		}
	}
	return daemons
}

// Node is a node with its free resources.
//
// Deprecated: Use fit.Node.
type Node = fit.Node

// NodeOf reads a node and the pods bound to it. The requests of DaemonSets are subtracted even if their pods are not created yet.
//
// Deprecated: Use fit.Cluster.Node.
func NodeOf(n *corev1.Node, pods []corev1.Pod, daemons []Daemon) Node {
	bound := make([]*corev1.Pod, len(pods))
	for i := range pods {
		bound[i] = &pods[i]
	}
	return fit.Cluster{Daemons: daemons}.Node(n, bound)
}

// PodTemplate is the template of a pod set.
//
// Deprecated: Use a corev1.Pod with its priority, as PodSetsOf does.
type PodTemplate struct {
	Template corev1.PodTemplateSpec
	// Priority is the value of the template's priority class. It is used if the template has no priority.
	Priority int32
}

// BookingOf reads a ProvisioningRequest. templates are those of its pod sets, in order.
//
// Deprecated: Use PodSetsOf and NewBooking.
func BookingOf(pr *autoscalingv1.ProvisioningRequest, templates []PodTemplate) Booking {
	pods := make([]*corev1.Pod, len(pr.Spec.PodSets))
	for i := range pods {
		t := templates[i]
		pods[i] = &corev1.Pod{ObjectMeta: t.Template.ObjectMeta, Spec: t.Template.Spec}
		pods[i].Namespace = pr.Namespace
		pods[i].Name = pr.Name
		if t.Template.Spec.Priority == nil {
			pods[i].Spec.Priority = &t.Priority
		}
	}
	b := booking.ForRequest(&Cluster{}, pr, nil)
	b.SetTemplates(pods)
	return *b.Booking
}

// Slots returns the names of the CapacityRequests of a booking, each with the index of its pod set. It returns none if there
// are more than MaxPods.
//
// Deprecated: Use Booking.Write, which creates the requests.
func Slots(pr *autoscalingv1.ProvisioningRequest) map[string]int {
	return booking.ForRequest(&Cluster{}, pr, nil).Names()
}
