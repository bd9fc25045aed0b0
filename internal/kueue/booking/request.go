package booking

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podsetslice"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// OfRequest is the booking of a ProvisioningRequest.
type OfRequest struct {
	*Booking
	pr       *autoscalingv1.ProvisioningRequest
	workload *kueue.Workload // with the labels of its pods; nil if unknown
}

// ForRequest returns the booking of a ProvisioningRequest. pods are its existing pods. The profiles of the pod sets come from the existing
// CapacityRequests; call SetTemplates if some of these are missing.
func ForRequest(c *Cluster, pr *autoscalingv1.ProvisioningRequest, pods []*corev1.Pod) OfRequest {
	return ForWorkload(c, pr, pods, nil, nil)
}

// ForWorkload is ForRequest for a request that Kueue has made for a workload, which may be nil. Kueue announces all pods of an elastic job
// that has grown. The booking leaves out those that were started before, those that the job does not want or have any more, and those
// beyond its minimum.
func ForWorkload(c *Cluster, pr *autoscalingv1.ProvisioningRequest, pods []*corev1.Pod, wl *kueue.Workload, started map[string]int32) OfRequest {
	owner := metav1.OwnerReference{
		APIVersion: autoscalingv1.SchemeGroupVersion.String(), Kind: "ProvisioningRequest", Name: pr.Name, UID: pr.UID,
	}
	sets := announced(pr)
	deleted := deletedPods(c, pr, wl)
	for i := range sets {
		sets[i].Count = max(0, sets[i].Count-started[sets[i].Name]-unwanted(wl, sets[i].Name)-deleted[sets[i].Name])
		if spec := podsets.Named(wl, sets[i].Name); spec != nil && !placedByKueue(wl, spec) {
			sets[i].Count -= podsets.Optional(wl, spec, sets[i].Count)
		}
	}
	b := New(c, pr.Namespace, owner, "", "", sets, pods)
	b.merged = mergedText(pr, wl)
	for name, cr := range b.requests {
		i, known := b.names[name]
		if !known || sets[i].Profile.Resources != nil {
			continue
		}
		sets[i].Profile = podneeds.ProfileOfRequest(&cr.Spec)
		if s, is := slicedOf(cr); is {
			sets[i].Profile = podneeds.ProfileOfRequest(&s.Spec)
			sets[i].Slices = podsetslice.Valid(s.Slices)
		}
	}
	return OfRequest{Booking: b, pr: pr}.WithRulesOf(c, wl)
}

// WithRulesOf returns the booking with the labels and the spreads that the pods of a workload will have. wl may be nil.
func (b OfRequest) WithRulesOf(c *Cluster, wl *kueue.Workload) OfRequest {
	if wl == nil {
		return b
	}
	b.workload = podsets.WithPodLabels(wl, c.PodByUID)
	for i := range b.PodSets {
		if spec := podsets.Named(b.workload, b.PodSets[i].Name); spec != nil {
			template := spec.Template
			template.Spec = podsets.CheckedSpec(wl, spec, template.Spec, placedByKueue(wl, spec))
			b.PodSets[i].Spread = podsets.SpreadOf(wl.Namespace, &template)
		}
	}
	return b
}

// announced returns the names and counts of a request's pod sets. Kueue names a pod template after the request and the pod set.
func announced(pr *autoscalingv1.ProvisioningRequest) []nodefit.PodSet {
	sets := make([]nodefit.PodSet, len(pr.Spec.PodSets))
	for i, set := range pr.Spec.PodSets {
		sets[i].Count = set.Count
		if name, is := strings.CutPrefix(set.PodTemplateRef.Name, "ppt-"+pr.Name+"-"); is {
			sets[i].Name = name
		}
	}
	return sets
}

// placedByKueue reports whether Kueue chooses the nodes of a pod set.
func placedByKueue(wl *kueue.Workload, set *kueue.PodSet) bool {
	return wl.Status.Admission != nil && slices.ContainsFunc(wl.Status.Admission.PodSetAssignments, func(a kueue.PodSetAssignment) bool {
		return a.Name == set.Name && podsets.PlacedByKueue(&a)
	})
}

// unwanted returns by how many pods a pod set has shrunk since the workload got its quota.
func unwanted(wl *kueue.Workload, name string) int32 {
	set := podsets.Named(wl, name)
	if set == nil || wl.Status.Admission == nil {
		return 0
	}
	for _, a := range wl.Status.Admission.PodSetAssignments {
		if a.Name == set.Name {
			return max(0, ptr.Deref(a.Count, set.Count)-podsets.Wanted(wl, set))
		}
	}
	return 0
}

// deletedPods returns how many pods a group of plain pods lacks, by the pod set of its request.
func deletedPods(c *Cluster, pr *autoscalingv1.ProvisioningRequest, wl *kueue.Workload) map[string]int32 {
	left := podsets.RemainingOf(wl, c.PodByUID)
	if left == nil || wl.Status.Admission == nil {
		return nil
	}
	merged := MergedSets(pr, wl)
	deleted := map[string]int32{}
	for _, a := range wl.Status.Admission.PodSetAssignments {
		name := string(a.Name)
		deleted[cmp.Or(merged[name], name)] += left.Absent(wl, &a)
	}
	return deleted
}

// Names returns the names of all CapacityRequests, written or not, each with the index of its pod set. There are none if the booking has
// more than MaxPods.
func (b OfRequest) Names() map[string]int { return b.names }

// Shrunk reports whether the booking owns requests for pods that are not announced any more. Write deletes them.
func (b OfRequest) Shrunk() bool {
	for name, cr := range b.requests {
		if _, announced := b.names[name]; !announced && podOf(cr) == "" {
			return true
		}
	}
	return false
}

// SetTemplates sets the profiles of the pod sets. pods has a pod for each of their templates, in order.
//
// Pod sets that require one topology domain (kueue.x-k8s.io/podset-required-topology, or required affinity to themselves) or have slices
// are a group each, or one group if Kueue places them together. All others are one group. The capacity of a group is provisioned completely
// or not at all.
func (b OfRequest) SetTemplates(pods []*corev1.Pod) {
	describe(b.PodSets, b.pr, pods, b.workload)
	b.keepGroupNames(pods)
}

// describe gives the sets the profiles and the topology of the pods. The topology of the workload, which may be nil, has precedence: for
// some kinds of jobs, Kueue's templates lack the annotations.
func describe(sets []nodefit.PodSet, pr *autoscalingv1.ProvisioningRequest, pods []*corev1.Pod, wl *kueue.Workload) {
	prefix := pr.Namespace + "/provisioning/" + stemOf(pr.Name, string(pr.UID)) + "/"
	for i, pod := range pods {
		set := &sets[i]
		if spec := podsets.Named(wl, set.Name); spec != nil {
			pod.Labels = labels.Merge(spec.Template.Labels, pod.Labels)
			pod.Spec = podsets.CheckedSpec(wl, spec, pod.Spec, placedByKueue(wl, spec))
		}
		set.Profile = podneeds.ProfileOfPod(pod)
		t := podsets.TopologyOf(ptr.Deref(podsets.Named(wl, set.Name), kueue.PodSet{}).TopologyRequest, pod.Annotations)
		if own := set.Profile.Group; own != nil && !t.Required() {
			t.Key = own.TopologyKey
		}
		alone := "all"
		if t.Required() {
			alone = "set-" + strconv.Itoa(i)
		}
		t.Group = Short(t.Group, maxStem)
		t.Apply(set, prefix, alone)
	}
	podsets.AllOrNone(sets)
}
