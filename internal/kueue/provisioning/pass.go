package provisioning

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// pass has the requests of one pass. It implements booking.Class.
type pass struct {
	*booking.Cluster
	class     *Class
	entries   []*entry
	byRequest map[*autoscalingv1.ProvisioningRequest]*entry

	// active counts the served requests that have not ended, and owned counts their CapacityRequests. again is the time until the first request
	// is due.
	active, owned int32
	again         time.Duration
}

func (p *pass) add(e *entry) {
	p.entries = append(p.entries, e)
	p.byRequest[e.pr] = e
}

func (p *pass) Waiting() (out []booking.Waiting) {
	for _, e := range p.entries {
		if e.waitsInFlavor() {
			terms, _ := termsOf(e.pr, p.class.Defaults) // observe reports the error
			out = append(out, booking.Waiting{
				Request: e.pr, Workload: e.workload, TimedOut: timedOut(e.pr), Timeout: terms.ProvisionTimeout, Retries: e.retries,
				Change: e.change,
			})
		}
	}
	return out
}

func (p *pass) Booked() (out []booking.Booked) {
	for _, e := range p.entries {
		if e.reservesRoom() || (e.isLeftToKarpenter() && e.awaitsAdmission()) {
			out = append(out, booking.Booked{ReservedRoom: e.reservedRoom(), Request: e.pr, Workload: e.workload, Expires: p.expiryOf(e), Retries: e.retries})
		}
	}
	return out
}

// expiryOf returns booking.Booked.Expires for a request that reserves room.
func (p *pass) expiryOf(e *entry) time.Time {
	if ended(e.pr.Status.Conditions) {
		return time.Time{}
	}
	terms, _ := termsOf(e.pr, p.class.Defaults) // observe reports the error
	return meta.FindStatusCondition(e.pr.Status.Conditions, autoscalingv1.Provisioned).LastTransitionTime.Add(terms.BookingTTL)
}

func (p *pass) Serve(w booking.Waiting, verdict booking.Verdict, taken *ledger.Snapshot) bool {
	e := p.byRequest[w.Request]
	e.observed.verdict = verdict
	return p.decide(e, func() *ledger.Snapshot { return taken })
}

// change implements booking.Waiting.Change.
func (e *entry) change() booking.Change {
	d := e.decided
	if e.err != nil || d.Write || d.Release || d.Book {
		return booking.NewState
	}
	if ended(d.Conditions) || meta.IsStatusConditionTrue(d.Conditions, autoscalingv1.Provisioned) {
		return booking.NewState
	}
	change := booking.NoChange
	for _, want := range d.Conditions {
		have := meta.FindStatusCondition(e.pr.Status.Conditions, want.Type)
		if have == nil || have.Status != want.Status || have.Reason != want.Reason {
			return booking.NewReason
		}
		if have.Message != want.Message {
			change = booking.NewMessage
		}
	}
	return change
}

func (p *pass) Write(ctx context.Context, w booking.Waiting) error {
	return p.write(ctx, p.byRequest[w.Request])
}

func (p *pass) Finish(ctx context.Context, taken func() *ledger.Snapshot, reserved func() ([]nodefit.ReservedRoom, error)) (time.Duration, error) {
	var errs []error
	unused := map[types.UID][]corev1.PodTemplateSpec{}
	for _, e := range p.entries {
		if e.observed == nil {
			e.observed, e.err = p.class.observe(ctx, p, e)
		}
		if e.err == nil && len(e.observed.Vanished) > 0 && !e.observed.ofKueue {
			e.err = p.placeAgain(e, reserved)
		}
		if e.decided == nil {
			p.decide(e, taken)
			errs = append(errs, p.write(ctx, e))
		}
		unused[e.pr.UID] = e.templates.specs
	}
	p.class.unused = unused
	activeBookings.Set(float64(p.active))
	ownedPods.Set(float64(p.owned))
	return p.again, errors.Join(errs...)
}

// decide finds the next step for an observed request, and reports whether it has booked room.
func (p *pass) decide(e *entry, taken func() *ledger.Snapshot) (booked bool) {
	o := e.observed
	if e.err == nil && o.needsRoom() {
		e.err = p.place(e, taken)
	}
	if e.err != nil {
		e.decided = &Decision{}
		return false
	}
	d := Decide(*o)
	e.decided = &d
	booked = d.Book && o.Placement.Complete()
	if booked {
		taken().Assume(ledger.Assumption{Kind: ledger.Launching, Room: []nodefit.Placement{o.Placement}})
	}
	if d.Active {
		p.active++
		p.owned += o.Owned
		p.again = min(cmp.Or(p.again, booking.ResyncPeriod), cmp.Or(d.Again, booking.ResyncPeriod))
	}
	return booked
}

// needsRoom reports whether the request waits for its nodes, and may get them.
func (o Observation) needsRoom() bool {
	waits := !ended(o.Conditions) && !meta.IsStatusConditionTrue(o.Conditions, autoscalingv1.Provisioned)
	return waits && o.Invalid == "" && !o.NoQuota && o.verdict.Withheld == "" && o.verdict.Unserved == ""
}

// place adds to the observation where the request's pods fit.
func (p *pass) place(e *entry, taken func() *ledger.Snapshot) (err error) {
	o := e.observed
	o.outdated = p.outdated(e, o.verdict.Together)
	if o.Owned+o.HandedOver != o.Total || o.outdated {
		if o.Missing, err = p.useTemplates(e); err != nil || o.Missing != "" {
			return err
		}
	}
	ready := taken().For(o.verdict.Queue, e.PodSets).Ready().Members()
	free := nodefit.Of(slices.DeleteFunc(ready, func(n *fit.Node) bool { return !e.mayUse(n.Labels) }))
	o.Placement = free.Place(e.Outstanding(true))
	placed := []nodefit.Placement{o.Placement}
	nodefit.GiveBackAll(placed)
	isOnMachine := func(s nodefit.Share) bool { return podneeds.IsManaged(s.Node.Labels) }
	o.onStaticNodes = o.Placement.Complete() && !slices.ContainsFunc(nodefit.Shares(placed), isOnMachine)
	if !o.Placement.Complete() {
		o.Upcoming = p.upcoming(e.PodSets)
		o.verdict.Note += p.ClaimFailure(e.PodSets)
		o.outdated = e.Narrow(free) || o.outdated
	}
	return nil
}

// outdated reports whether some CapacityRequests have to be replaced or deleted. together is as in booking.Verdict.
func (p *pass) outdated(e *entry, together bool) bool {
	return e.Shrunk() || (!together && booking.AskForPreferred(p.Requests[booking.KeyOf("", e.pr.UID)]))
}

func (p *pass) write(ctx context.Context, e *entry) error {
	if e.err != nil {
		return expectations.IgnoreStale(e.err)
	}
	if p.class.usedOldTemplates(ctx, e) {
		p.again = time.Nanosecond
		return nil
	}
	return expectations.IgnoreStale(p.class.act(ctx, p.Cluster, e, *e.observed, *e.decided))
}

// vanished returns the booked nodes of a request that no longer exist.
func (p *pass) vanished(e *entry) []string {
	return slices.DeleteFunc(bookedNodes(e.pr.Status.ProvisioningClassDetails), func(name string) bool {
		return slices.ContainsFunc(p.Nodes(), func(n *corev1.Node) bool { return n.Name == name })
	})
}

// placeAgain adds to the observation where the pods of a Provisioned request fit, besides all other bookings and the reservations of the check.
func (p *pass) placeAgain(e *entry, reserved func() ([]nodefit.ReservedRoom, error)) error {
	ofCheck, err := reserved()
	if err != nil {
		return err
	}
	free := p.Room(func(n *corev1.Node) bool { return e.mayUse(n.Labels) })
	for _, reserved := range append(p.reservedRooms(e), ofCheck...) {
		free.TakeReserved(reserved)
	}
	e.observed.Placement = free.Place(e.Outstanding(false))
	e.observed.Upcoming = p.upcoming(e.PodSets)
	return nil
}

// reservedRooms returns the room that all requests except one have reserved.
func (p *pass) reservedRooms(except *entry) []nodefit.ReservedRoom {
	var out []nodefit.ReservedRoom
	for _, e := range p.entries {
		if e != except && e.reservesRoom() {
			out = append(out, e.reservedRoom())
		}
	}
	return out
}

func (e *entry) reservedRoom() nodefit.ReservedRoom {
	return nodefit.ReservedRoom{PodSets: e.Outstanding(false), Nodes: bookedNodes(e.pr.Status.ProvisioningClassDetails)}
}

// reservesRoom reports whether the request has room reserved. A consumed request still reserves the room for its pods without a node.
func (e *entry) reservesRoom() bool {
	conditions := e.pr.Status.Conditions
	expired := meta.FindStatusCondition(conditions, autoscalingv1.BookingExpired)
	consumed := expired != nil && expired.Reason == ReasonConsumed
	if !meta.IsStatusConditionTrue(conditions, autoscalingv1.Provisioned) || (ended(conditions) && !consumed) {
		return false
	}
	return slices.ContainsFunc(e.Outstanding(false), func(s nodefit.PodSet) bool { return s.Count > 0 })
}

// isLeftToKarpenter reports whether the request is Provisioned without a booking, and has not expired.
func (e *entry) isLeftToKarpenter() bool {
	provisioned := meta.FindStatusCondition(e.pr.Status.Conditions, autoscalingv1.Provisioned)
	return provisioned != nil && provisioned.Reason == reasonLeftToKarpenter && !ended(e.pr.Status.Conditions)
}

// upcoming counts the nodes on their way on which pods of the sets fit.
func (p *pass) upcoming(sets []nodefit.PodSet) (count int) {
	for _, u := range p.Upcoming {
		if u.Status.Phase == fleetv1alpha1.UpcomingNodeReady || u.Status.Phase == fleetv1alpha1.UpcomingNodeFailed {
			continue
		}
		node := p.UpcomingNode(&u)
		if nodefit.Suits(&node, sets) {
			count++
		}
	}
	return count
}

// mayUse reports whether a node with these labels counts for the request. A workload also runs on nodes that the autoscaler has not launched.
func (e *entry) mayUse(node map[string]string) bool {
	return node[fleetv1alpha1.LabelMachine] != "" || (e.workload != nil && !podneeds.IsManaged(node))
}
