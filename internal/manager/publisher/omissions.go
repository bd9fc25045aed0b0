package publisher

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/manager/operator"
)

// omission is an object that is not in the roll-up, or not with all that it says.
type omission struct {
	object client.Object // shared with the cache: read only
	reason string
}

const (
	// omissionEvents bounds the events about omissions per namespace and omissionPeriod.
	omissionEvents = 10
	omissionPeriod = time.Minute
)

// omissionKind is the reason of an event, and the start of its message.
type omissionKind struct{ reason, message string }

var (
	objectLeftOut = omissionKind{reason: "CapacityNotRequested", message: "Left out of the cluster's demand"}
	rollUpFailed  = omissionKind{reason: "RollUpFailed", message: "The autoscaler takes no demand reports"}
	weightIgnored = omissionKind{reason: "InvalidEvictionWeight", message: "Ignored"}
	gangRefused   = omissionKind{reason: "PodGroupRefused", message: "No node is launched for the pod"}
	gangUnread    = omissionKind{reason: "PodGroupUnreadable", message: "The pod may get a node that it cannot use"}
)

// omissions writes an event for each omission of one kind, once per reason.
type omissions struct {
	kind     omissionKind
	recorder events.EventRecorder
	clock    clock.PassiveClock

	announced map[types.UID]string
	written   map[string]int // events since then, by namespace
	since     time.Time
}

// announce writes the events. list has all omissions of the current roll-up.
func (o *omissions) announce(list []omission) {
	if len(list) == 0 {
		o.announced = nil
		return
	}
	if now := o.clock.Now(); now.Sub(o.since) >= omissionPeriod {
		o.since = now
		o.written = map[string]int{}
	}
	slices.SortFunc(list, func(a, b omission) int {
		return cmp.Or(cmp.Compare(a.object.GetNamespace(), b.object.GetNamespace()), cmp.Compare(a.object.GetName(), b.object.GetName()))
	})
	announced := make(map[types.UID]string, len(list))
	for _, omitted := range list {
		uid := omitted.object.GetUID()
		ns := omitted.object.GetNamespace()
		if o.announced[uid] != omitted.reason {
			if o.written[ns] >= omissionEvents {
				continue // with a later roll-up
			}
			o.written[ns]++
			regarding := operator.Regarding(omitted.object, o.clock.Now())
			o.recorder.Eventf(regarding, nil, corev1.EventTypeWarning, o.kind.reason, "RollUp", "%s: %s", o.kind.message, operator.Truncate(omitted.reason))
		}
		announced[uid] = omitted.reason
	}
	o.announced = announced
}

// recordInvalid records that an object is invalid; or valid, if err is nil. The caller holds the lock.
func (d *Demand) recordInvalid(o client.Object, err error) { d.record(d.invalid, o, err) }

// checkWeight records whether a pod or namespace has an invalid eviction weight. The caller holds the lock.
func (d *Demand) checkWeight(o client.Object) { d.record(d.invalidWeights, o, eviction.CheckWeight(o)) }

func (d *Demand) record(in map[types.UID]omission, o client.Object, err error) {
	if err == nil {
		delete(in, o.GetUID())
	} else if in[o.GetUID()].reason != err.Error() {
		in[o.GetUID()] = omission{object: o, reason: err.Error()}
		d.signal() // the next roll-up writes the event
	}
}

// ignoredWeights returns the pods and namespaces with an invalid eviction weight.
func (d *Demand) ignoredWeights() []omission {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Values(d.invalidWeights))
}

// omitted returns the invalid objects, and one request for each namespace that exceeds its share of the roll-up. left has the number of
// omitted rows by namespace. The caller holds the lock.
func (d *Demand) omitted(left map[string]int) []omission {
	list := slices.Collect(maps.Values(d.invalid))
	first := map[string]*fleetv1alpha1.CapacityRequest{}
	for name, r := range d.unacknowledged {
		if known := first[name.Namespace]; left[name.Namespace] > 0 && !d.rollup.Counted(name) && (known == nil || name.Name < known.Name) {
			first[name.Namespace] = r.object
		}
	}
	for ns, cr := range first {
		list = append(list, omission{object: cr, reason: fmt.Sprintf("namespace %s has more pods of different shapes than its share of a demand report allows; "+
			"shapes with running pods are sent first, then those of higher priority", ns)})
	}
	return list
}
