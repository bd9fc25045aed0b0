package provisioning

import (
	"maps"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// The admission check of release b39c076 gave its CapacityRequests other labels and names. A booking takes them over. Otherwise it
// would write its own beside them, and the demand would count twice.

const (
	// labelWorkload had the UID that is now in LabelBooking.
	labelWorkload = "fleet.lucy.sh/workload-uid"
	// annotationCheck had the full name of the check.
	annotationCheck = "fleet.lucy.sh/admission-check"
	// maxCheck is the length to which the admission check shortens its name for LabelCheck.
	maxCheck = 44
)

// earlierName matches the name of such a request. The match is the suffix with the numbers of the pod set and the pod.
var earlierName = regexp.MustCompile(`^kueue-.*(-\d+-\d+)$`)

// bookingOf returns the key of a request's booking.
func bookingOf(cr *fleetv1alpha1.CapacityRequest) string {
	if uid, is := cr.Labels[LabelBooking]; is {
		return KeyOf(cr.Labels[LabelCheck], types.UID(uid))
	}
	return KeyOf(Short(cr.Annotations[annotationCheck], maxCheck), types.UID(cr.Labels[labelWorkload]))
}

// adopt uses the names of existing requests of the earlier form in place of names with this prefix. Those names have no round, so it
// leaves out requests that pods of an earlier admission own. It also leaves out those that have a duplicate in today's form: Write
// deletes them.
func (b *Booking) adopt(prefix string) {
	for _, name := range slices.Sorted(maps.Keys(b.requests)) {
		match := earlierName.FindStringSubmatch(name)
		if match == nil {
			continue
		}
		today, pod := prefix+match[1], podOf(b.requests[name])
		podSet, announced := b.names[today]
		current := pod == "" || slices.ContainsFunc(b.pods, func(p *corev1.Pod) bool { return p.UID == pod })
		if announced && current && b.requests[today] == nil {
			delete(b.names, today)
			b.names[name] = podSet
		}
	}
}
