package booking

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

const (
	// LabelBooking is on every CapacityRequest of a booking, even after a pod has taken it over. Its value is the UID of the
	// booking's owner.
	LabelBooking = "fleet.lucy.sh/booking"
	// LabelCheck is also on the requests of an admission check's booking for a Workload. Its value is the name of the check.
	LabelCheck = "fleet.lucy.sh/admission-check"

	// maxStem bounds the owner's name in a CapacityRequest's name, which has at most 63 characters.
	maxStem = 32
	// writers bounds concurrent writes of CapacityRequests.
	writers = 16
)

// MaxPods is how many pods a booking may have. There is an object for each, and users choose the number of a Job's pods.
const MaxPods = 100_000

// Transfers counts the requests that pods have taken over. internal/kueue/provisioning registers it.
var Transfers = prometheus.NewCounter(prometheus.CounterOpts{
	Name: "drover_kueue_provisioning_handovers_total",
	Help: "CapacityRequests that were written in advance, and that a pod has taken over.",
})

// Booking requests capacity for pods that do not exist yet, with a CapacityRequest for each. A new pod takes over one of them.
type Booking struct {
	PodSets []nodefit.PodSet

	namespace string
	// owner is the ProvisioningRequest or Workload. The requests that no pod has taken over are deleted with it.
	owner metav1.OwnerReference
	check string // empty for a ProvisioningRequest
	// merged is the result of mergedText.
	merged string
	// names has the pod set of every request of the booking by name. It is empty if there are too many pods.
	names    map[string]int
	requests map[string]*fleetv1alpha1.CapacityRequest
	written  expectations.Written[*fleetv1alpha1.CapacityRequest]
	pods     []*corev1.Pod
	// adopted has the current name for each name in names that has the earlier stored form.
	adopted map[string]string
	// domains returns the domains that Narrow has chosen, by group.
	domains func() map[string]string
	// replaced is the result of obsolete, which is costly; nil unless Acknowledged was called.
	replaced map[string]*fleetv1alpha1.CapacityRequest
}

// New returns a booking with its existing requests. check distinguishes several bookings of a Workload. round distinguishes its admissions, as
// ended pods keep the requests of an earlier admission. pods are the existing pods of the booking.
func New(c *Cluster, namespace string, owner metav1.OwnerReference, check, round string, sets []nodefit.PodSet, pods []*corev1.Pod) *Booking {
	owner.Controller = new(true)
	b := &Booking{
		PodSets: sets, namespace: namespace, owner: owner, check: check, names: map[string]int{}, pods: pods,
		requests: c.Requests[KeyOf(check, owner.UID)], written: c.written,
	}
	b.domains = sync.OnceValue(func() map[string]string { return readDomains(b.requests) })
	if b.TooMany() != "" {
		return b
	}
	prefix := "booking-" + stemOf(owner.Name, check+string(owner.UID)+round)
	for i, set := range sets {
		for n := range set.Count {
			b.names[fmt.Sprintf("%s-%d-%d", prefix, i, n)] = i
		}
	}
	b.adopt(prefix)
	return b
}

// SpareCheck is the LabelCheck of spare requests. No admission check can have this name.
const SpareCheck = "SpareNodes"

// NewSpare returns a booking of single pods that no pod takes over. Its owner is not the controller, so the roll-up counts the owner's
// pods beside it.
func NewSpare(c *Cluster, namespace string, owner metav1.OwnerReference, sets []nodefit.PodSet) *Booking {
	sets = slices.Clone(sets)
	for i := range sets {
		sets[i].Profile.Group = nil
		sets[i].Slices = nil
	}
	b := New(c, namespace, owner, SpareCheck, "", sets, nil)
	b.owner.Controller = nil
	return b
}

// KeyOf returns a unique key of a booking.
func KeyOf(check string, owner types.UID) string { return check + "/" + string(owner) }

// TooMany returns an error message if the booking has too many pods, and otherwise an empty string.
func (b *Booking) TooMany() string {
	var total int64
	for i := range b.PodSets {
		total += int64(b.PodSets[i].Count)
	}
	if total <= MaxPods {
		return ""
	}
	return fmt.Sprintf("%d pods: must be at most %d", total, MaxPods)
}

// stemOf returns a part of names that identifies a booking: the shortened name of its owner and a hash.
func stemOf(name, unique string) string {
	return strings.TrimRight(name[:min(len(name), maxStem)], ".-") + "-" + hash(unique)
}

// Short shortens a text to a number of bytes, and appends a hash to keep it unique. Shorter texts are unchanged.
func Short(s string, length int) string {
	if len(s) <= length {
		return s
	}
	return s[:length] + "-" + hash(s)
}

func hash(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:])[:10]
}

// specOf returns the spec for pods that do not exist yet. It has no affinity to other pods: without a pod, the roll-up does not know which
// pods that selects, and no node would be launched.
func specOf(p podneeds.Profile) fleetv1alpha1.CapacityRequestSpec {
	p.Joins = nil
	return p.RequestSpec()
}

// essentialsOf returns the profile of a spec without the sets of rules between pods. Stored requests may lack them, and a CRD
// without these fields drops them. That is no reason to replace a request.
func essentialsOf(spec *fleetv1alpha1.CapacityRequestSpec) podneeds.Profile {
	p := podneeds.ProfileOfRequest(spec)
	p.Avoids = nil
	for i := range p.Spread {
		p.Spread[i].Set = ""
		p.Spread[i].IgnoreAffinity = false
	}
	return p.Canonical()
}

// sameEssentials compares the essentials of an existing request with what its pod asks for. Stored requests may also lack the claims, so a
// request without them is compared by its counts of devices.
func sameEssentials(existing, asked podneeds.Profile) bool {
	if existing.Devices == nil {
		asked.Devices = nil
	}
	return equality.Semantic.DeepEqual(existing, asked)
}

// request returns a new CapacityRequest. It counts as demand until it is deleted, or until the pod that takes it over has ended.
func (b *Booking) request(name string) *fleetv1alpha1.CapacityRequest {
	set := b.PodSets[b.names[name]]
	p := partOf(set, rankOf(name), b.domains)
	cr := &fleetv1alpha1.CapacityRequest{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: b.namespace, Name: name, OwnerReferences: []metav1.OwnerReference{b.owner},
			Labels: map[string]string{LabelBooking: string(b.owner.UID)},
		},
		Spec: specOf(p.Profile),
	}
	if len(set.Slices) > 0 {
		text, _ := json.Marshal(sliced{Spec: specOf(set.Profile), Slices: set.Slices, Domains: p.domains}) // never fails
		cr.Annotations = map[string]string{annotationSlices: string(text)}
	}
	if b.merged != "" {
		metav1.SetMetaDataAnnotation(&cr.ObjectMeta, podneeds.AnnotationMergedSets, b.merged)
	}
	if b.check != "" {
		cr.Labels[LabelCheck] = b.check
	}
	return cr
}

// slots returns the existing requests. With missing set, it also returns those that are not written yet, without a pod.
func (b *Booking) slots(missing bool) []Slot {
	var slots []Slot
	for name, podSet := range b.names {
		if cr := b.requests[name]; cr != nil {
			slots = append(slots, Slot{Name: name, PodSet: podSet, Pod: podOf(cr),
				Acknowledged: cr.Status.Phase == fleetv1alpha1.CapacityRequestAcknowledged})
		} else if missing {
			slots = append(slots, Slot{Name: name, PodSet: podSet})
		}
	}
	return slots
}

// podOf returns the UID of the pod that has taken over the request; empty if none has.
func podOf(cr *fleetv1alpha1.CapacityRequest) types.UID {
	for _, ref := range cr.OwnerReferences {
		if ref.Kind == "Pod" {
			return ref.UID
		}
	}
	return ""
}

// Count returns how many requests the booking owns, how many it has handed over to pods, and how many of its own are acknowledged.
func (b *Booking) Count() (owned, handedOver, acknowledged int32) {
	for _, slot := range b.slots(false) {
		switch {
		case slot.Pod != "":
			handedOver++
		case slot.Acknowledged:
			owned++
			acknowledged++
		default:
			owned++
		}
	}
	return owned, handedOver, acknowledged
}

// Outstanding returns the pods that still need room, like the function Outstanding. With missing set, requests that are not
// written yet count too.
func (b *Booking) Outstanding(missing bool) []nodefit.PodSet {
	return Outstanding(b.PodSets, b.slots(missing), b.pods)
}

// TransferToPods makes each new pod of the booking the owner of one request. The object stays the same, so it remains in the same
// row of the roll-up.
func (b *Booking) TransferToPods(ctx context.Context, c client.Client) error {
	pods := Match(b.PodSets, b.slots(false), b.pods)
	before := maps.Clone(b.requests)
	for name, pod := range pods {
		after := before[name].DeepCopy()
		after.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID}}
		after.Labels[fleetv1alpha1.LabelPodUID] = string(pod.UID)
		b.requests[name] = after
	}
	var mu sync.Mutex
	return forEach(slices.Collect(maps.Keys(pods)), func(name string) error {
		if err := c.Patch(ctx, b.requests[name], expectations.ChangeOf(before[name])); err != nil {
			return fmt.Errorf("handing CapacityRequest %s/%s over to pod %s: %w", b.namespace, name, pods[name].Name, err)
		}
		Transfers.Inc()
		mu.Lock()
		defer mu.Unlock()
		b.written.Add(before[name], b.requests[name])
		return nil
	})
}

// forEach calls write for all names concurrently. It returns the error of the first name, so that the same fault always
// gives the same message.
func forEach(names []string, write func(name string) error) error {
	slices.Sort(names)
	errs := make([]error, len(names))
	var g errgroup.Group
	g.SetLimit(writers)
	for i, name := range names {
		g.Go(func() error {
			errs[i] = write(name)
			return nil // continue with the others
		})
	}
	_ = g.Wait()
	return cmp.Or(errs...)
}

// obsolete returns the requests that differ from the announced pods.
func (b *Booking) obsolete() map[string]*fleetv1alpha1.CapacityRequest {
	type part struct {
		podSet int
		group  string
	}
	known := map[part]podneeds.Profile{}
	asked := func(name string) podneeds.Profile {
		p := partOf(b.PodSets[b.names[name]], rankOf(name), b.domains)
		key := part{podSet: b.names[name], group: ptr.Deref(p.Profile.Group, podneeds.Group{}).Name}
		if _, is := known[key]; !is {
			spec := specOf(p.Profile)
			known[key] = essentialsOf(&spec)
		}
		return known[key]
	}
	obsolete := map[string]*fleetv1alpha1.CapacityRequest{}
	for name, cr := range b.requests {
		_, announced := b.names[name]
		if podOf(cr) == "" && (!announced || !sameEssentials(essentialsOf(&cr.Spec), asked(name))) {
			obsolete[name] = cr
		}
	}
	return obsolete
}

// Acknowledged returns how many acknowledged requests the booking owns after Write. The pod sets must not change before that.
func (b *Booking) Acknowledged() (n int32) {
	b.replaced = b.obsolete()
	for _, slot := range b.slots(false) {
		if slot.Pod == "" && slot.Acknowledged && b.replaced[slot.Name] == nil {
			n++
		}
	}
	return n
}

// Write creates the missing requests, and deletes those that differ from the announced pods.
func (b *Booking) Write(ctx context.Context, c client.Client) error {
	obsolete := b.replaced
	if obsolete == nil {
		obsolete = b.obsolete()
	}
	for name := range obsolete {
		delete(b.requests, name)
	}
	if err := b.releaseAdopted(ctx, c, obsolete); err != nil {
		return err
	}
	if err := Release(ctx, c, obsolete); err != nil {
		return err
	}
	var missing []string
	for name := range b.names {
		if b.requests[name] == nil {
			missing = append(missing, name)
		}
	}
	return forEach(missing, func(name string) error {
		if err := c.Create(ctx, b.request(name)); err != nil && !apierrors.IsAlreadyExists(err) {
			return fmt.Errorf("writing CapacityRequest %s/%s: %w", b.namespace, name, err)
		}
		return nil
	})
}

// Release deletes the requests that no pod has taken over. If a pod takes over a request at the same time, its version has
// changed and it is not deleted.
func Release(ctx context.Context, c client.Client, requests map[string]*fleetv1alpha1.CapacityRequest) error {
	var owned []string
	for name, cr := range requests {
		if podOf(cr) == "" {
			owned = append(owned, name)
		}
	}
	return forEach(owned, func(name string) error {
		cr := requests[name]
		err := c.Delete(ctx, cr, client.Preconditions{UID: &cr.UID, ResourceVersion: &cr.ResourceVersion})
		if expectations.IgnoreStale(err) != nil {
			return fmt.Errorf("deleting CapacityRequest %s/%s: %w", cr.Namespace, cr.Name, err)
		}
		return nil
	})
}

// Withdraw is Release for requests that may be written again. Later passes do not see them, even if the cache still has them: they would
// take the demand for acknowledged, and then for consumed.
func Withdraw(ctx context.Context, c client.Client, in *Cluster, key string) error {
	if err := Release(ctx, c, in.Requests[key]); err != nil {
		return err
	}
	for _, cr := range in.Requests[key] {
		if podOf(cr) == "" && cr.UID != "" {
			deleted := cr.DeepCopy()
			deleted.DeletionTimestamp = &metav1.Time{}
			in.written.Add(cr, deleted)
		}
	}
	return nil
}
