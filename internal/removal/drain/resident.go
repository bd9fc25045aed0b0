package drain

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podspread"
	"github.com/drover-sh/drover/internal/capacity/volumes"
)

// Resident is a pod that has to move to another node if its own node is drained.
type Resident struct {
	fit.Pod
	// Name identifies the pod in messages. It has the form namespace/name.
	Name string
	// ProfileID caches the result of Profile.ID().
	ProfileID string
	// Zonal is true if the pod uses a PersistentVolumeClaim. Such a pod is assumed to be tied to its zone.
	Zonal bool
	// Unmovable says why the pod must not be evicted. It is empty if the pod may be evicted.
	Unmovable string
	// Pending is true if the pod has no node yet.
	Pending bool

	workload eviction.Workload
	// profileWithVolumes is the pod's profile plus the node requirements of its volumes. It says exactly where the pod can run, so the pod
	// need not be assumed to be tied to its current zone. It is nil if the pod has no volumes, or if any of them is unknown.
	profileWithVolumes *podneeds.Profile
	// successorRequests are the resource requests of the pod's successor. They are set only if the pod may have been resized in place.
	successorRequests capacity.Resources
	spreadRules       podspread.SpreadRules
	// startTime is nil until the kubelet has accepted the pod.
	startTime *metav1.Time
}

// describeFunc converts a pod to a Resident.
type describeFunc = func(*corev1.Pod, fit.Cluster, time.Time) Resident

// ResidentOf describes a pod for Choose.
func ResidentOf(pod *corev1.Pod, fitCluster fit.Cluster, now time.Time) Resident {
	fitPod := fitCluster.Pod(pod)
	terms := eviction.Of(pod)
	return Resident{
		Pod:         fitPod,
		Name:        nameOf(pod),
		ProfileID:   fitPod.ID(),
		Zonal:       slices.ContainsFunc(pod.Spec.Volumes, usesClaim),
		Unmovable:   UnmovableReason(pod, now),
		workload:    terms.Workload,
		spreadRules: podneeds.SpreadRulesOf(pod, &fitPod.Profile, &terms),
	}
}

func usesClaim(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil || v.Ephemeral != nil }

// successor returns the Resident that will replace this pod after its eviction.
func (r Resident) successor() Resident {
	if r.successorRequests != nil {
		r.Resources = r.successorRequests
	}
	return r
}

// addDetails adds the information that ResidentOf leaves out: the pod's start time, its in-place resizes, and the requirements of its volumes.
func (r *Resident) addDetails(pod *corev1.Pod, cluster eviction.Cluster) {
	r.startTime = pod.Status.StartTime
	if eviction.NeedsAdmission(pod) {
		r.spreadRules = r.spreadRules.WithSuccessorFirst()
	}
	if eviction.MayBeResized(pod) {
		r.addResizedRequests(pod, cluster)
	}
	if r.Zonal && cluster.Volume != nil {
		r.addVolumeRequirements(pod, cluster)
	}
}

// addResizedRequests sets the requests of a pod that may have been resized in place, and the requests of its successor.
func (r *Resident) addResizedRequests(pod *corev1.Pod, cluster eviction.Cluster) {
	granted := podneeds.RequestsOf(eviction.Granted(pod))
	template := cmp.Or(cluster.RolloutOf(r.workload).Template, &corev1.PodSpec{})
	r.successorRequests = eviction.Resize(r.Resources, granted, podneeds.RequestsOf(template))
	// For the running pod, do as the scheduler does: count the granted or the desired requests, whichever are larger.
	r.Resources = eviction.Resize(r.Resources, granted, r.Resources)
}

// addVolumeRequirements sets profileWithVolumes and updates ProfileID. It does nothing if any volume of the pod is unknown.
func (r *Resident) addVolumeRequirements(pod *corev1.Pod, cluster eviction.Cluster) {
	var boundVolumes []podneeds.Volume
	podInfo := eviction.Of(pod)
	for _, claim := range podInfo.Claims() {
		volume := cluster.Volume(volumeNameOf(cluster, pod.Namespace, claim))
		if volume == nil {
			return
		}
		boundVolumes = append(boundVolumes, volumes.Bound(claim, volume))
	}
	r.profileWithVolumes = new(r.WithVolumes(boundVolumes))
	r.ProfileID = r.profileWithVolumes.ID()
}

// volumeNameOf returns the name of the PersistentVolume that a claim is bound to. It returns "" if the claim is unknown or not bound.
func volumeNameOf(cluster eviction.Cluster, namespace, claimName string) string {
	if cluster.Claim == nil {
		return ""
	}
	claim := cluster.Claim(namespace, claimName)
	if claim == nil {
		return ""
	}
	return claim.Spec.VolumeName
}
