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
	"github.com/drover-sh/drover/internal/kueue/promisemark"
)

func (it *item) owner() metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: kueue.SchemeGroupVersion.String(), Kind: "Workload", Name: it.object.Name, UID: it.object.UID}
}

func (it *item) booking(c *cluster) *booking.Booking {
	round := strconv.FormatInt(it.w.Reserved.Unix(), 10)
	return booking.New(c.Cluster, it.object.Namespace, it.owner(), promisemark.CheckID(it.check), round, it.podSets(), it.pods)
}

// provision requests nodes, and returns Ready when they are Ready.
func (t *turn) provision() (d Decision) {
	b := t.booking(t.round.cluster)
	if what := b.TooMany(); what != "" {
		t.enter(phase.NeverFits)
		return Decision{State: kueue.CheckStateRejected, Reason: ReasonTooManyPods, Message: "can never be provisioned: " + what}
	}
	if t.got.Outlook != assess.RoomOnNodes {
		b.Narrow(t.world.Taken.For(t.w.StrictQueue, b.PodSets).Ready())
	}
	refused := t.history.refusal
	if !refused.lasts() {
		t.keep()
	}
	switch {
	case refused.times > 0:
		t.enter(phase.RequestsRefused)
		t.start = shownStart{}
		d = wait(&t.w, t.world, assess.ReasonProvisioning, t.w.Needs()+refused.text)
	case t.got.Outlook == assess.RoomOnNodes:
		d = t.awaitAcknowledgement(b.Acknowledged())
	default:
		d = t.awaitNodes(b.Acknowledged())
	}
	d.request = &Request{Key: t.w.Key, Booking: b, Spare: t.round.takeSpare(t.item), DryRun: refused.lasts()}
	return d
}

func (t *turn) acknowledgedText(requests int32) string {
	return fmt.Sprintf("the autoscaler has acknowledged %d of %s", requests, describe.Count(t.got.Wanted, "request"))
}

// awaitNodes returns the decision for a workload with requests whose pods have no room on Ready nodes.
func (t *turn) awaitNodes(requests int32) Decision {
	a := &t.got
	need := t.w.Needs()
	why := fmt.Sprintf("%sReady nodes have room for %d of %s, %s", need, a.Ready, describe.Count(a.Wanted, "pod"), t.acknowledgedText(requests))
	if eta := provisioningTime(a.Hints); eta > 0 {
		why += ", a node takes about " + eta.String()
	}
	if a.Lacks() || !t.standing(a) {
		why += "; " + strings.TrimPrefix(a.Text, need)
	} else {
		why += a.Notes
	}
	return t.wait(a.Reason, why)
}

// awaitAcknowledgement returns the decision for a workload with requests whose pods have room. Until the autoscaler has acknowledged the
// demand, it may reclaim these nodes as surplus, unless it is away.
func (t *turn) awaitAcknowledgement(requests int32) Decision {
	names := nodefit.NodesOf(t.got.Room)
	managed := func(name string) bool { return podneeds.IsManaged(t.round.cluster.nodeByName()[name].Labels) }
	if requests < t.got.Wanted && slices.ContainsFunc(names, managed) && !t.world.AutoscalerIsAway(&t.w) {
		why := t.w.Needs() + "Ready nodes have room, and " + t.acknowledgedText(requests)
		if !t.standing(&t.got) && !t.world.Now.Before(t.launchEnds()) {
			t.enter(phase.LaunchTooLong)
			return t.wait(assess.ReasonLaunchTimeout, why)
		}
		return t.wait(assess.ReasonProvisioning, why)
	}
	t.enter(phase.NodesReady)
	nodes := strings.Join(names[:min(len(names), 5)], ", ")
	if len(names) > 5 {
		nodes += ", …"
	}
	message := fmt.Sprintf("%d nodes are Ready and have room: %s", len(names), nodes)
	if len(names) == 1 {
		message = "1 node is Ready and has room: " + nodes
	}
	return Decision{
		State: kueue.CheckStateReady, Reason: assess.ReasonNodesReady, Updates: t.got.Updates,
		Message: message,
	}
}

// withdraw deletes the requests of a workload that still has its quota.
func (t *turn) withdraw() {
	if len(t.round.cluster.Requests[t.w.Key]) > 0 {
		t.round.do(Withdraw{Key: t.w.Key})
	}
}

// provisioningTime returns the shortest provisioning time of the hints; 0: unknown.
func provisioningTime(hints []*assess.Hint) time.Duration {
	var eta time.Duration
	for _, h := range hints {
		if h.Ready > 0 && (eta == 0 || h.Ready < eta) {
			eta = h.Ready
		}
	}
	return eta
}

// handOverRequests hands over CapacityRequests to new pods, and deletes those that are not needed any more: their workload has
// left the check, all of its pods run, or the promise has timed out.
func (r *round) handOverRequests() {
	c := r.cluster
	q := r.queue
	needed := map[string]bool{}
	for _, it := range q.waiting {
		if _, has := c.Requests[it.w.Key]; has {
			needed[it.w.Key] = true // the decision about it may withdraw them
		}
	}
	for _, it := range q.passed {
		if len(c.Requests[it.w.Key]) > 0 {
			r.do(HandOver{Booking: it.booking(c)})
			needed[it.w.Key] = it.waits
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c.Requests)) {
		if ofCheck := !strings.HasPrefix(key, booking.KeyOf("", "")); ofCheck && !isSpare(key) && !needed[key] {
			r.do(Release{Requests: c.Requests[key]})
		}
	}
}
