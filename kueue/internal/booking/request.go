package booking

import (
	"context"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// annotationPodSetGroup is Kueue's annotation for pod sets of a workload that have to share one domain.
const annotationPodSetGroup = "kueue.x-k8s.io/podset-group-name"

// OfRequest is the booking of a ProvisioningRequest.
type OfRequest struct {
	*Booking
	pr *autoscalingv1.ProvisioningRequest
}

// ForRequest returns the booking of a ProvisioningRequest. pods are its existing pods. The profiles of the pod sets are those of the existing
// CapacityRequests; call SetTemplates if some of these are missing.
func ForRequest(c *Cluster, pr *autoscalingv1.ProvisioningRequest, pods []*corev1.Pod) OfRequest {
	owner := metav1.OwnerReference{
		APIVersion: autoscalingv1.SchemeGroupVersion.String(), Kind: "ProvisioningRequest", Name: pr.Name, UID: pr.UID,
	}
	sets := make([]room.PodSet, len(pr.Spec.PodSets))
	for i := range sets {
		sets[i].Count = pr.Spec.PodSets[i].Count
	}
	b := New(c, pr.Namespace, owner, "", "", sets, pods)
	for name, cr := range b.requests {
		if i, known := b.names[name]; known && sets[i].Profile.Resources == nil {
			sets[i].Profile = capacity.ProfileOfRequest(&cr.Spec)
		}
	}
	return OfRequest{b, pr}
}

// Names returns the names of all CapacityRequests, written or not, each with the index of its pod set. There are none if the booking has
// more than MaxPods.
func (b OfRequest) Names() map[string]int { return b.names }

// SetTemplates sets the profiles of the pod sets. pods has a pod for each of their templates, in order.
func (b OfRequest) SetTemplates(pods []*corev1.Pod) {
	b.PodSets = PodSetsOf(b.pr, pods)
	b.keepGroupNames(pods)
}

// Release deletes the CapacityRequests that no pod has taken over.
func (b OfRequest) Release(ctx context.Context, c client.Client) error {
	return Release(ctx, c, b.requests)
}

// PodSetsOf returns the pod sets of a ProvisioningRequest. pods has a pod for each of their templates, in order.
//
// Pod sets that require one topology domain (kueue.x-k8s.io/podset-required-topology, or required affinity to themselves) are a group each,
// or one group if Kueue places them together. All others are one group. The capacity of a group is provisioned completely or not at all.
func PodSetsOf(pr *autoscalingv1.ProvisioningRequest, pods []*corev1.Pod) []room.PodSet {
	var sets []room.PodSet
	members := map[string]int32{}
	for i, pod := range pods {
		p := capacity.ProfileOfPod(pod)
		part, key := "all", ""
		if p.Group != nil && p.Group.TopologyKey != "" {
			part, key = "set-"+strconv.Itoa(i), p.Group.TopologyKey
			if together := pod.Annotations[annotationPodSetGroup]; together != "" {
				part = "group-" + Short(together, maxStem)
			}
		}
		p.Group = &capacity.Group{
			Name: pr.Namespace + "/provisioning/" + stemOf(pr.Name, string(pr.UID)) + "/" + part, TopologyKey: key,
		}
		members[p.Group.Name] += pr.Spec.PodSets[i].Count
		sets = append(sets, room.PodSet{Profile: p.Canonical(), Count: pr.Spec.PodSets[i].Count})
	}
	for i := range sets {
		sets[i].Profile = sets[i].Profile.WithMinCount(members[sets[i].Profile.Group.Name])
	}
	return sets
}
