package provisioning

import (
	"maps"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

func specWithCores(n int64) corev1.PodSpec {
	return corev1.PodSpec{Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: *resource.NewQuantity(n, resource.DecimalSI)},
	}}}}
}

func TestDeprecatedRoomIsWhatPodsDaemonSetsAndPromisesLeave(t *testing.T) {
	daemons := DaemonsOf([]appsv1.DaemonSet{
		{Spec: appsv1.DaemonSetSpec{Template: corev1.PodTemplateSpec{Spec: specWithCores(1)}}},
		{
			ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: &metav1.Time{}},
			Spec:       appsv1.DaemonSetSpec{Template: corev1.PodTemplateSpec{Spec: specWithCores(8)}},
		},
	})
	node := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "a"},
		Status:     corev1.NodeStatus{Allocatable: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("16")}},
	}
	pods := []corev1.Pod{{Spec: specWithCores(2)}, {Spec: specWithCores(4), Status: corev1.PodStatus{Phase: corev1.PodSucceeded}}}
	oneCore := capacity.ProfileOfPod(&corev1.Pod{Spec: specWithCores(1)})
	for name, c := range map[string]struct {
		promised []string
		want     int32
	}{"on the node": {[]string{"a"}, 8}, "on another node": {[]string{"b"}, 13}, "on no node": {nil, 13}} {
		room := NewRoom([]Node{NodeOf(node, pods, daemons)})
		room.Promise([]PodSet{{Profile: oneCore, Count: 5}}, c.promised) //nolint:staticcheck // the deprecated method has to keep working
		if got := room.Fit(PodSet{Profile: oneCore, Count: 100}).Placed; got != c.want {
			t.Errorf("a promise %s: %d cores are free, want %d", name, got, c.want)
		}
	}
}

func TestDeprecatedBookingHasARequestForEachPod(t *testing.T) {
	pr := &autoscalingv1.ProvisioningRequest{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "train", UID: "uid"},
		Spec:       autoscalingv1.ProvisioningRequestSpec{PodSets: []autoscalingv1.PodSet{{Count: 1}, {Count: 2}}},
	}
	withPriority := specWithCores(2)
	withPriority.Priority = new(int32(20))
	booking := BookingOf(pr, []PodTemplate{
		{Template: corev1.PodTemplateSpec{Spec: specWithCores(1)}, Priority: 10},
		{Template: corev1.PodTemplateSpec{Spec: withPriority}, Priority: 10},
	})
	byPriority := map[int32]int{}
	for name, podSet := range Slots(pr) {
		cr := booking.Request(name, podSet) //nolint:staticcheck // the deprecated method has to keep working
		p := capacity.ProfileOfRequest(&cr.Spec)
		byPriority[p.Priority]++
		if cr.Namespace != "ns" || cr.Name != name || !metav1.IsControlledBy(cr, pr) ||
			cr.Labels[LabelBooking] != "uid" || cr.Annotations[AnnotationBooking] != "train" {
			t.Errorf("metadata %+v", cr.ObjectMeta)
		}
		if p.Group == nil || p.Group.MinCount != 3 {
			t.Errorf("%s: group %+v, want one of 3 pods", name, p.Group)
		}
	}
	if want := map[int32]int{10: 1, 20: 2}; !maps.Equal(byPriority, want) {
		t.Errorf("requests by priority: %v, want %v", byPriority, want)
	}
	pr.Spec.PodSets[1].Count = MaxPods
	if n := len(Slots(pr)); n != 0 {
		t.Errorf("%d slots for too many pods, want none", n)
	}
}

func TestDeprecatedTermsAreTheDefaultsOfTheManager(t *testing.T) {
	var config configv1alpha1.ManagerConfiguration
	config.Default()
	if k := config.Kueue; k.ProvisionTimeout.Duration != DefaultProvisionTimeout || k.BookingTTL.Duration != DefaultBookingTTL {
		t.Errorf("the defaults are %v and %v", k.ProvisionTimeout, k.BookingTTL)
	}
}
