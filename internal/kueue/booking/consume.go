package booking

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podsetslice"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// Slot is a CapacityRequest of a booking.
type Slot struct {
	Name   string
	PodSet int
	// Pod is the UID of the pod that has taken over the request; empty while the booking owns it.
	Pod types.UID
	// Acknowledged: the autoscaler has acknowledged the request.
	Acknowledged bool
}

// Match returns which pod takes over which request, by the request's name. A pod gets the request of its pod set with its own rank, which
// is in its slice. Else it gets another of its pod set, else one with exactly its own resources, preferably with its claims, else one with
// enough, else any other. A pod never gets a second request. If no request is left for a pod, it counts as additional demand.
func Match(sets []nodefit.PodSet, slots []Slot, pods []*corev1.Pod) map[string]*corev1.Pod {
	served := map[types.UID]bool{}
	var owned []Slot
	for _, s := range slots {
		if s.Pod != "" {
			served[s.Pod] = true
		} else {
			owned = append(owned, s)
		}
	}
	slices.SortFunc(owned, func(a, b Slot) int {
		return cmp.Or(cmp.Compare(a.PodSet, b.PodSet), cmp.Compare(a.Name, b.Name))
	})
	pods = slices.Clone(pods)
	slices.SortFunc(pods, func(a, b *corev1.Pod) int { return cmp.Compare(a.Name, b.Name) })

	out := matchRanks(sets, owned, pods, served)
	owned = slices.DeleteFunc(owned, func(s Slot) bool { return out[s.Name] != nil })
	// Find all better matches first, so that a small pod does not take the request of a large one.
	for _, suits := range []func(*nodefit.PodSet, *newPod) bool{
		func(set *nodefit.PodSet, c *newPod) bool { return c.podSet != "" && c.podSet == set.Name },
		func(set *nodefit.PodSet, c *newPod) bool {
			return c.hasClaimsOf(set) && maps.Equal(set.Profile.Resources, c.requests)
		},
		func(set *nodefit.PodSet, c *newPod) bool { return maps.Equal(set.Profile.Resources, c.requests) },
		func(set *nodefit.PodSet, c *newPod) bool { return c.requests.Fits(set.Profile.Resources) },
		func(*nodefit.PodSet, *newPod) bool { return true },
	} {
		for _, pod := range pods {
			if len(owned) == 0 || served[pod.UID] {
				continue
			}
			c := &newPod{podSet: pod.Labels[podsets.LabelPodSet], requests: podneeds.RequestsOf(&pod.Spec), claims: devices.ClaimsOf(pod)}
			i := slices.IndexFunc(owned, func(s Slot) bool { return suits(&sets[s.PodSet], c) })
			if i < 0 {
				continue
			}
			served[pod.UID] = true
			out[owned[i].Name] = pod
			owned = slices.Delete(owned, i, i+1)
		}
	}
	return out
}

// newPod is what Match compares of a pod.
type newPod struct {
	podSet   string
	requests capacity.Resources
	// claims may be nil.
	claims *fleetv1alpha1.DeviceClaims
}

func (c *newPod) hasClaimsOf(set *nodefit.PodSet) bool {
	if c.claims == nil || set.Profile.Devices == nil {
		return c.claims == nil && set.Profile.Devices == nil
	}
	return c.claims.Claims == set.Profile.Devices.Claims
}

// matchRanks gives the pods of sets with slices the requests with their ranks, and adds them to served.
func matchRanks(sets []nodefit.PodSet, owned []Slot, pods []*corev1.Pod, served map[types.UID]bool) map[string]*corev1.Pod {
	type position struct{ set, rank int }
	names := map[position]string{}
	for _, s := range owned {
		names[position{set: s.PodSet, rank: rankOf(s.Name)}] = s.Name
	}
	out := map[string]*corev1.Pod{}
	for _, pod := range pods {
		i := slices.IndexFunc(sets, func(s nodefit.PodSet) bool {
			return len(s.Slices) > 0 && (len(sets) == 1 || s.Name == pod.Labels[podsets.LabelPodSet])
		})
		if i < 0 || served[pod.UID] {
			continue
		}
		rank, known := podsetslice.Rank(pod.Labels, sets[i].Count)
		if name := names[position{set: i, rank: int(rank)}]; known && name != "" && out[name] == nil {
			out[name] = pod
			served[pod.UID] = true
		}
	}
	return out
}

// Outstanding returns the pods that still need room: those that do not exist yet or have no node. The room of bound pods is
// not free any more.
func Outstanding(sets []nodefit.PodSet, slots []Slot, pods []*corev1.Pod) []nodefit.PodSet {
	unbound := map[types.UID]bool{}
	for _, p := range pods {
		unbound[p.UID] = p.Spec.NodeName == "" && !podneeds.IsTerminal(p)
	}
	out := slices.Clone(sets)
	for i := range out {
		out[i].Count = 0
	}
	for _, s := range slots {
		if s.Pod == "" || unbound[s.Pod] {
			out[s.PodSet].Count++
		}
	}
	return out
}
