package pass

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/phase"
	"github.com/drover-sh/drover/internal/kueue/reservationmark"
)

func (it *item) owner() metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: kueue.SchemeGroupVersion.String(), Kind: "Workload", Name: it.object.Name, UID: it.object.UID}
}

func (it *item) booking(c *cluster) *booking.Booking {
	round := strconv.FormatInt(it.w.QuotaReservedAt.Unix(), 10)
	return booking.New(c.Cluster, it.object.Namespace, it.owner(), reservationmark.CheckID(it.check), round, it.podSets(), it.pods)
}

// provision requests nodes, and returns Ready when they are Ready.
func (e *entry) provision() (d Decision) {
	b := e.booking(e.pass.cluster)
	if what := b.TooMany(); what != "" {
		e.transition(phase.NeverFits)
		return Decision{State: kueue.CheckStateRejected, Reason: ReasonTooManyPods, Message: "can never be provisioned: " + what}
	}
	if e.assessment.Outlook != assess.RoomOnNodes {
		b.Narrow(e.world.Taken.For(e.w.StrictQueue, b.PodSets).Ready())
	}
	refused := e.history.refusal
	if !refused.isPersistent() {
		e.assumeForPhase()
	}
	switch {
	case refused.times > 0:
		e.transition(phase.RequestsRefused)
		e.start = shownStart{}
		d = wait(&e.w, e.world, assess.ReasonProvisioning, e.w.NeedsText()+refused.text)
	case e.assessment.Outlook == assess.RoomOnNodes:
		d = e.awaitAcknowledgement(b.Acknowledged())
	default:
		d = e.awaitNodes(b.Acknowledged())
	}
	d.request = &Request{Key: e.w.Key, Booking: b, Spare: e.pass.takeSpare(e.item), DryRun: refused.isPersistent()}
	return d
}

func (e *entry) acknowledgedText(requests int32) string {
	return fmt.Sprintf("the autoscaler has acknowledged %d of %s", requests, describe.Count(e.assessment.Wanted, "request"))
}

// awaitNodes returns the decision for a workload with requests whose pods have no room on Ready nodes.
func (e *entry) awaitNodes(requests int32) Decision {
	a := &e.assessment
	need := e.w.NeedsText()
	why := fmt.Sprintf("%sReady nodes have room for %d of %s, %s", need, a.Ready, describe.Count(a.Wanted, "pod"), e.acknowledgedText(requests))
	if eta := provisioningTime(a.Offerings); eta > 0 {
		why += ", a node takes about " + eta.String()
	}
	if a.LacksCapacity() || !e.alwaysRequests(a) {
		why += "; " + strings.TrimPrefix(a.Text, need)
	} else {
		why += a.Notes
	}
	return e.wait(a.Reason, why)
}

// awaitAcknowledgement returns the decision for a workload with requests whose pods have room. Until the autoscaler has acknowledged the demand,
// it may reclaim these nodes as surplus, unless it is unreachable.
func (e *entry) awaitAcknowledgement(requests int32) Decision {
	names := nodefit.NodesOf(e.assessment.Room)
	managed := func(name string) bool { return podneeds.IsManaged(e.pass.cluster.nodeByName()[name].Labels) }
	if requests < e.assessment.Wanted && slices.ContainsFunc(names, managed) && !e.world.AutoscalerUnreachable(&e.w) {
		why := e.w.NeedsText() + "Ready nodes have room, and " + e.acknowledgedText(requests)
		if !e.alwaysRequests(&e.assessment) && !e.world.Now.Before(e.launchEnds()) {
			e.transition(phase.LaunchTooLong)
			return e.wait(assess.ReasonLaunchTimeout, why)
		}
		return e.wait(assess.ReasonProvisioning, why)
	}
	e.transition(phase.NodesReady)
	nodes := strings.Join(names[:min(len(names), 5)], ", ")
	if len(names) > 5 {
		nodes += ", …"
	}
	message := fmt.Sprintf("%d nodes are Ready and have room: %s", len(names), nodes)
	if len(names) == 1 {
		message = "1 node is Ready and has room: " + nodes
	}
	return Decision{
		State: kueue.CheckStateReady, Reason: assess.ReasonNodesReady, Updates: e.assessment.Updates,
		Message: message,
	}
}

// withdraw deletes the requests of a workload that still has its quota.
func (e *entry) withdraw() {
	if len(e.pass.cluster.Requests[e.w.Key]) > 0 {
		e.pass.addChain(Withdraw{Key: e.w.Key})
	}
}

// provisioningTime returns the shortest provisioning time of the offerings; 0: unknown.
func provisioningTime(offerings []*assess.Offering) time.Duration {
	var eta time.Duration
	for _, o := range offerings {
		if o.ProvisioningTime > 0 && (eta == 0 || o.ProvisioningTime < eta) {
			eta = o.ProvisioningTime
		}
	}
	return eta
}

// handOverRequests hands over CapacityRequests to new pods, and deletes those that are not needed any more: their workload has
// left the check, all of its pods run, or the reservation has timed out.
func (p *pass) handOverRequests() {
	c := p.cluster
	q := p.queue
	needed := map[string]bool{}
	for _, it := range q.waiting {
		if _, has := c.Requests[it.w.Key]; has {
			needed[it.w.Key] = true // the decision about it may withdraw them
		}
	}
	for _, it := range q.passed {
		if len(c.Requests[it.w.Key]) > 0 {
			p.addChain(HandOver{Booking: it.booking(c)})
			needed[it.w.Key] = it.awaitsPods
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c.Requests)) {
		if ofCheck := !strings.HasPrefix(key, booking.KeyOf("", "")); ofCheck && !isSpare(key) && !needed[key] {
			p.addChain(Release{Requests: c.Requests[key]})
		}
	}
}
