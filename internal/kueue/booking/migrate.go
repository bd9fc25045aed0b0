package booking

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/expectations"
)

// Stored CapacityRequests of the admission check may have other labels and names. A booking takes them over. Otherwise it
// would write its own beside them, and the demand would count twice.

const (
	// labelWorkload had the UID that is now in LabelBooking.
	labelWorkload = "fleet.lucy.sh/workload-uid"
	// annotationCheck had the full name of the check.
	annotationCheck = "fleet.lucy.sh/admission-check"
	// maxCheck is the length to which the admission check shortens its name for LabelCheck.
	maxCheck = 44
	// annotationPodSetGroup is Kueue's annotation for pod sets that share a domain. Their group is named after it.
	annotationPodSetGroup = "kueue.x-k8s.io/podset-group-name"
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
	b.adopted = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(b.requests)) {
		match := earlierName.FindStringSubmatch(name)
		if match == nil {
			continue
		}
		today := prefix + match[1]
		pod := podOf(b.requests[name])
		podSet, announced := b.names[today]
		current := pod == "" || slices.ContainsFunc(b.pods, func(p *corev1.Pod) bool { return p.UID == pod })
		if announced && current && b.requests[today] == nil {
			delete(b.names, today)
			b.names[name] = podSet
			b.adopted[name] = today
		}
	}
}

// releaseAdopted deletes the adopted requests among the obsolete ones, and takes them out of obsolete. Their replacements get today's
// names, which a pass also writes if its cache shows neither. A request that has changed meanwhile stays, and so gets no replacement.
func (b *Booking) releaseAdopted(ctx context.Context, c client.Client, obsolete map[string]*fleetv1alpha1.CapacityRequest) error {
	adopted := maps.Clone(obsolete)
	maps.DeleteFunc(adopted, func(name string, _ *fleetv1alpha1.CapacityRequest) bool { return b.adopted[name] == "" })
	var mu sync.Mutex
	return forEach(slices.Collect(maps.Keys(adopted)), func(name string) error {
		cr := adopted[name]
		err := c.Delete(ctx, cr, client.Preconditions{UID: &cr.UID, ResourceVersion: &cr.ResourceVersion})
		if expectations.IgnoreStale(err) != nil {
			return fmt.Errorf("deleting CapacityRequest %s/%s: %w", cr.Namespace, name, err)
		}
		mu.Lock()
		defer mu.Unlock()
		delete(obsolete, name)
		if !apierrors.IsConflict(err) {
			b.names[b.adopted[name]] = b.names[name]
			delete(b.names, name)
		}
		return nil
	})
}

// keepGroupNames keeps the stored names of groups in which a long name is shortened together with its prefix "group-". If existing requests
// have such a name, the pod sets get it too, so that a gang stays one group. pods are those given to SetTemplates.
func (b OfRequest) keepGroupNames(pods []*corev1.Pod) {
	existing := map[string]bool{}
	for _, cr := range b.requests {
		if g := cr.Spec.Group; g != nil {
			existing[g.Name] = true
		}
	}
	for i, pod := range pods {
		group := b.PodSets[i].Profile.Group
		together := pod.Annotations[annotationPodSetGroup]
		stem, is := strings.CutSuffix(group.Name, "group-"+Short(together, maxStem))
		if name := stem + Short("group-"+together, maxStem); is && existing[name] {
			group.Name = name
		}
	}
}
