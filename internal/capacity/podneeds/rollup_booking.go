package podneeds

import (
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

const (
	// labelBooking is on the requests that the packages for Kueue write for pods that do not exist yet.
	labelBooking = "fleet.lucy.sh/booking"
	// These annotations of a pod name the owner of its booking: a Workload, in an annotation with this prefix, or a ProvisioningRequest.
	annotationPromise  = "fleet.lucy.sh/promise-"
	annotationConsumes = "autoscaling.x-k8s.io/consume-provisioning-request"
)

// AnnotationMergedSets is on the requests of a booking that is also for pods which do not name it. It has the PodSetKey of each of their
// pod sets, separated by commas.
const AnnotationMergedSets = "fleet.lucy.sh/merged-pod-sets"

// PodSetKey identifies a pod set of a Workload within its namespace.
func PodSetKey(workload, set string) string { return workload + "/" + set }

// bookingID is a name by which pods know their booking: the UID of a Workload, the name of a ProvisioningRequest, or a PodSetKey.
type bookingID struct {
	namespace, request, podSet string
	workload                   types.UID
}

// bookingHolding returns the names of the booking of a request that no pod has taken over.
func bookingHolding(cr *fleetv1alpha1.CapacityRequest) []bookingID {
	owner := metav1.GetControllerOfNoCopy(cr)
	if owner == nil || cr.Labels[labelBooking] == "" || podOwner(cr) != "" {
		return nil
	}
	if owner.Kind != "ProvisioningRequest" {
		return []bookingID{{namespace: cr.Namespace, workload: owner.UID}}
	}
	ids := []bookingID{{namespace: cr.Namespace, request: owner.Name}}
	for set := range strings.SplitSeq(cr.Annotations[AnnotationMergedSets], ",") {
		if set != "" {
			ids = append(ids, bookingID{namespace: cr.Namespace, podSet: set})
		}
	}
	return ids
}

// bookingsOf returns the bookings from which a pod may get a request.
// Only its latest promises count: the pod of a copied job also has those of the original.
func bookingsOf(p *corev1.Pod) (out []bookingID) {
	var latest int64
	for name, value := range p.Annotations {
		if !strings.HasPrefix(name, annotationPromise) {
			continue
		}
		var promise struct {
			Workload types.UID
			Reserved int64
		}
		if json.Unmarshal([]byte(value), &promise) != nil || promise.Workload == "" || promise.Reserved < latest {
			continue
		}
		if promise.Reserved > latest {
			out = nil
			latest = promise.Reserved
		}
		out = append(out, bookingID{namespace: p.Namespace, workload: promise.Workload})
	}
	if request := p.Annotations[annotationConsumes]; request != "" {
		out = append(out, bookingID{namespace: p.Namespace, request: request})
	} else if workload := p.Annotations[annotationKueueWorkload]; workload != "" {
		out = append(out, bookingID{namespace: p.Namespace, podSet: PodSetKey(workload, p.Labels[labelKueuePodSet])})
	}
	return out
}

// bookings knows which pods are about to take over a request of their booking. Until they have, these requests stand for them. If the
// pods counted too, the autoscaler would launch their nodes a second time.
type bookings struct {
	held counter[bookingID]
	pods map[bookingID]sets.Set[*pod]
}

// hold sets the booking that holds a request, and returns the pods that have to be counted again.
func (b bookings) hold(req *request, ids []bookingID) (changed []*pod) {
	before := req.heldBy
	req.heldBy = ids
	if slices.Equal(before, ids) {
		return nil
	}
	for _, id := range before {
		b.held.add(id, -1)
		if b.held[id] == 0 {
			changed = append(changed, b.pods[id].UnsortedList()...)
		}
	}
	for _, id := range ids {
		b.held.add(id, 1)
		if b.held[id] == 1 {
			changed = append(changed, b.pods[id].UnsortedList()...)
		}
	}
	return changed
}

// join sets the bookings of a pod.
func (b bookings) join(p *pod, ids []bookingID) {
	for _, id := range p.bookings {
		if b.pods[id].Delete(p).Len() == 0 {
			delete(b.pods, id)
		}
	}
	for _, id := range ids {
		if b.pods[id] == nil {
			b.pods[id] = sets.New[*pod]()
		}
		b.pods[id].Insert(p)
	}
	p.bookings = ids
}

// standFor reports whether a request that a booking still holds stands for the pod.
func (b bookings) standFor(p *pod) bool {
	return slices.ContainsFunc(p.bookings, func(id bookingID) bool { return b.held[id] > 0 }) &&
		!slices.ContainsFunc(p.owner.requests, func(req *request) bool { return req.booked })
}

// withoutEarlyRows removes the rows of gangs that consist only of a booking with fewer requests than the gang needs. The requests are
// written one by one. For the first of them, the autoscaler would launch a node in a rack that may have no room for the others.
// changed reports whether other rows are removed than last time.
func withoutEarlyRows(rows []*row) (_ []*row, changed bool) {
	type gang struct{ count, booked, minCount int32 }
	gangs := map[string]gang{}
	for _, w := range rows {
		if w.profile.Group == nil {
			continue
		}
		g := gangs[w.profile.Group.Name]
		g.count += w.count
		g.booked += w.booked
		for n := range w.minCounts {
			g.minCount = max(g.minCount, n)
		}
		gangs[w.profile.Group.Name] = g
	}
	rows = slices.DeleteFunc(rows, func(w *row) bool {
		if w.profile.Group == nil {
			return false
		}
		g := gangs[w.profile.Group.Name]
		early := g.booked == g.count && g.count < g.minCount
		changed = changed || early != w.early
		w.early = early
		return early
	})
	return rows, changed
}
