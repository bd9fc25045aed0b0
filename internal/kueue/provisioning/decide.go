package provisioning

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// Reasons of the conditions.
const (
	// ReasonAccepted: the capacity is requested.
	ReasonAccepted = "CapacityRequested"
	// ReasonNoQuota: the workload has no quota at the moment, so nothing is requested.
	ReasonNoQuota = "NoQuotaReserved"
	// ReasonWaiting: a part of the capacity is missing.
	ReasonWaiting = "WaitingForCapacity"
	// ReasonProvisioned: all pods have room on Ready nodes, and the booking reserves it.
	ReasonProvisioned = "CapacityReady"
	// ReasonInvalid: the ProvisioningRequest is invalid. The message names the field and the value.
	ReasonInvalid = "InvalidProvisioningRequest"
	// ReasonTimedOut: the capacity was not available in time. Another attempt may succeed.
	ReasonTimedOut = "CapacityNotFound"
	// ReasonExpired: some pods were not created in time.
	ReasonExpired = "BookingTimedOut"
	// ReasonConsumed: all pods were created, and the booking reserves nothing any more.
	ReasonConsumed = "BookingConsumed"
	// ReasonNodesVanished: nodes of the booking were deleted, the others have too little room, and none is on its way.
	ReasonNodesVanished = "NodesVanished"
)

// reasonLeftToKarpenter is the reason of a request that is Provisioned without nodes, as the fence keeps its pods off Drover's nodes.
const reasonLeftToKarpenter = assess.ReasonLeftToKarpenter

// missingGrace is how long the pod templates of a new ProvisioningRequest may be missing.
const missingGrace = 30 * time.Second

// Terms are the timeouts of a booking.
type Terms struct {
	// ProvisionTimeout starts at the creation, or when the workload gets its quota. If capacity is still missing then, the request fails.
	ProvisionTimeout time.Duration
	// BookingTTL starts when the request is Provisioned. Room that no pod has used by then is released.
	BookingTTL time.Duration
}

// Observation is the input of Decide.
type Observation struct {
	Now     time.Time
	Created time.Time
	// Quota is when the workload got its quota; zero if unknown.
	Quota time.Time
	// NoQuota: the workload has no quota. Kueue keeps the request of a workload that it evicts.
	NoQuota bool
	Terms   Terms
	// Conditions of the ProvisioningRequest.
	Conditions []metav1.Condition
	// Invalid is why the request is invalid, and Missing which object it refers to does not exist. Both are usually empty.
	Invalid, Missing string

	// Total is how many pods the request announces. Owned is how many of their CapacityRequests the booking owns, and HandedOver how many pods
	// own. The others are missing: not written yet or, once Provisioned, deleted with their pod.
	Total, Owned, HandedOver int32
	// Acknowledged is how many of the owned ones the autoscaler has acknowledged.
	Acknowledged int32
	// Placement is where the outstanding pods fit: on Ready nodes until the request is Provisioned, and after that on all
	// existing nodes, as a node that is not Ready may recover.
	Placement nodefit.Placement
	// Vanished are nodes of the booking that no longer exist.
	Vanished []string
	// Upcoming is how many nodes on their way fit the pods.
	Upcoming int

	// ofKueue: a Workload owns the request.
	ofKueue bool
	// keepsQuota is as in entry.
	keepsQuota string
	// variant: the workload is a variant of a concurrent admission. Its request fails only if it is invalid, as the requests of the other
	// variants are then invalid, too. After a failure Kueue would give it new quota, and evict a running variant for that. The pass limits its
	// launch instead.
	variant bool
	// lastAttempt: Kueue would deactivate the workload for good if the request timed out or expired. So it does neither, and the pass of the
	// admission check lets the workload back off.
	lastAttempt bool
	// awaitsAdmission: the request is of a workload that is not admitted.
	awaitsAdmission bool
	// retries is the result of retriesText.
	retries string
	// onStaticNodes: all pods have room on nodes that the autoscaler has not launched.
	onStaticNodes bool
	// outdated: some CapacityRequests have to be replaced or deleted.
	outdated bool
	// unconsumable: the request is of an admitted variant of a concurrent admission. Kueue does not tell its pods about the request.
	unconsumable bool
	// verdict is what the admission check has decided about the workload.
	verdict booking.Verdict
}

// Decision is the result of Decide.
type Decision struct {
	// Write: create missing CapacityRequests. Release: delete those that the booking still owns.
	Write, Release bool
	// Conditions to set; none if nothing changes.
	Conditions []metav1.Condition
	// Book: record the nodes of the observed Placement together with the conditions.
	Book bool
	// Active is false if nothing is left to do for the request.
	Active bool
	// Again is when to decide again without an event; zero: never.
	Again time.Duration
}

// Decide returns the next step for a ProvisioningRequest. Its conditions are Accepted, then Provisioned or Failed, and after
// Provisioned either BookingExpired or CapacityRevoked. The last three are final. Conditions never become false again.
func Decide(o Observation) Decision {
	if ended(o.Conditions) {
		return Decision{Release: o.Owned > 0}
	}
	provisioned := meta.FindStatusCondition(o.Conditions, autoscalingv1.Provisioned)
	switch {
	case provisioned == nil || provisioned.Status != metav1.ConditionTrue:
		return o.waiting()
	case provisioned.Reason == reasonLeftToKarpenter:
		return o.leftToKarpenter(provisioned.LastTransitionTime.Time)
	}
	return o.provisioned(provisioned.LastTransitionTime.Time)
}

func (o Observation) waiting() Decision {
	if o.Invalid != "" {
		return o.end(autoscalingv1.Failed, ReasonInvalid, o.Invalid)
	}
	if o.Missing != "" {
		// The cache may show objects that are created together in any order.
		if left := missingGrace - o.Now.Sub(o.Created); left > 0 {
			return Decision{Active: true, Again: left}
		}
		if o.variant {
			return Decision{Active: true, Conditions: []metav1.Condition{condition(autoscalingv1.Provisioned, false, ReasonInvalid, o.Missing)}}
		}
		return o.end(autoscalingv1.Failed, ReasonInvalid, o.Missing)
	}
	if o.NoQuota {
		return Decision{Release: o.Owned > 0, Active: true, Conditions: []metav1.Condition{
			condition(autoscalingv1.Provisioned, false, ReasonNoQuota, "the workload has no quota; capacity is requested once it has"),
		}}
	}
	if o.verdict.Unserved != "" {
		return Decision{Release: o.Owned > 0, Conditions: []metav1.Condition{
			condition(autoscalingv1.Provisioned, true, reasonLeftToKarpenter, o.verdict.Unserved),
		}}
	}
	if o.verdict.Withheld != "" {
		conditions := []metav1.Condition{condition(autoscalingv1.Provisioned, false, reasonWithheld, o.verdict.Withheld)}
		if o.verdict.Behind { // Kueue shows the message only for an accepted request
			conditions = []metav1.Condition{o.accepted(), condition(autoscalingv1.Provisioned, false, ReasonWaiting, o.verdict.Withheld+o.retries)}
		}
		return Decision{Release: o.Owned > 0, Active: true, Conditions: conditions}
	}
	missing := o.Total - o.Owned - o.HandedOver
	requestsAreWritten := missing == 0 && !o.outdated
	podsCanStart := o.Placement.Complete() || o.verdict.Preempts
	if requestsAreWritten && podsCanStart && o.nodesStay() {
		message := fmt.Sprintf("capacity for %s is held on %s for %s", describe.Count(o.Total, "pod"),
			describe.Count(len(o.Placement.Nodes), "Ready node"), o.Terms.BookingTTL)
		if !o.Placement.Complete() {
			message = fmt.Sprintf("its %s can preempt enough others", describe.Count(o.Total, "pod"))
		}
		return Decision{
			Book: true, Active: true, Again: o.Terms.BookingTTL,
			Conditions: []metav1.Condition{o.accepted(), condition(autoscalingv1.Provisioned, true, ReasonProvisioned, message+o.verdict.Note)},
		}
	}
	since := slices.MaxFunc([]time.Time{o.Created, o.Quota, o.verdict.Since}, time.Time.Compare)
	left := o.Terms.ProvisionTimeout - o.Now.Sub(since)
	switch {
	case o.variant, left <= 0 && o.lastAttempt:
		left = 0
	case left <= 0 && o.keepsQuota == "":
		return o.end(autoscalingv1.Failed, ReasonTimedOut, messages.RequestTimedOut(o.Terms.ProvisionTimeout, o.progress())+o.retries)
	case left <= 0:
		// The request cannot fail. To keep too few nodes only for a bounded time, it withdraws its demand in every second period.
		period := max(o.Terms.ProvisionTimeout, time.Second)
		late := -left % (2 * period)
		left = period - late%period
		if late < period && !o.Placement.Complete() {
			return Decision{Release: o.Owned > 0, Active: true, Again: left, Conditions: []metav1.Condition{
				condition(autoscalingv1.Provisioned, false, ReasonTimedOut, messages.RequestPaused(o.progress(), period)+o.waitsText()),
			}}
		}
	}
	return Decision{
		Write: missing > 0 || o.outdated, Active: true, Again: left,
		Conditions: []metav1.Condition{
			o.accepted(), condition(autoscalingv1.Provisioned, false, ReasonWaiting, o.progress()+o.verdict.Note+o.retries),
		},
	}
}

// nodesStay reports whether the autoscaler will not reclaim the nodes of the placement as surplus.
func (o Observation) nodesStay() bool {
	return o.Acknowledged == o.Owned || o.onStaticNodes || o.verdict.AutoscalerUnreachable
}

// progress describes the available capacity. It contains no times, so that it changes only after an event.
func (o Observation) progress() string {
	there := o.Total - (o.Placement.Wanted - o.Placement.Placed)
	s := fmt.Sprintf("Ready nodes have room for %d of %s", there, describe.Count(o.Total, "pod"))
	if there == o.Total {
		s += ", and the autoscaler has not acknowledged its CapacityRequests yet"
	}
	if o.Upcoming > 0 {
		s += fmt.Sprintf("; %s on the way", describe.Count(o.Upcoming, "node"))
	}
	return s
}

// leftToKarpenter decides about a request that is Provisioned without a booking. It expires if Kueue does not admit the workload, so that
// the quota is released. With Topology Aware Scheduling, Kueue waits for nodes, and Karpenter launches none before there are pods.
func (o Observation) leftToKarpenter(since time.Time) Decision {
	if !o.awaitsAdmission || o.lastAttempt || o.variant || o.keepsQuota != "" {
		return Decision{Release: o.Owned > 0}
	}
	if left := o.Terms.BookingTTL - o.Now.Sub(since); left > 0 {
		return Decision{Release: o.Owned > 0, Active: true, Again: left}
	}
	return o.end(autoscalingv1.BookingExpired, ReasonExpired,
		fmt.Sprintf("an admission policy leaves the pods to Karpenter, and Kueue has not admitted them within %s%s", o.Terms.BookingTTL, o.retries))
}

func (o Observation) provisioned(since time.Time) Decision {
	if o.Owned == 0 {
		return o.end(autoscalingv1.BookingExpired, ReasonConsumed,
			fmt.Sprintf("all %d pods were created and count as demand themselves", o.Total))
	}
	if o.unconsumable {
		return o.end(autoscalingv1.BookingExpired, ReasonConsumed, "the variant is admitted, and its pods count as demand themselves")
	}
	left := o.Terms.BookingTTL - o.Now.Sub(since)
	if left <= 0 && o.lastAttempt {
		return Decision{Active: true}
	}
	if left <= 0 {
		return o.end(autoscalingv1.BookingExpired, ReasonExpired, messages.BookingExpired(o.Owned, o.Total, o.Terms.BookingTTL)+o.retries)
	}
	if o.isRevoked() {
		return o.end(autoscalingv1.CapacityRevoked, ReasonNodesVanished,
			fmt.Sprintf("%s deleted (%s) before the pods were created; capacity for %d of %d pods is left",
				describe.Count(len(o.Vanished), "node"), shortList(o.Vanished), o.Placement.Placed, o.Placement.Wanted))
	}
	return Decision{Active: true, Again: left}
}

// isRevoked reports whether a booking ends because it has lost nodes. Otherwise its CapacityRequests get it others, as for a running job. That
// always applies to a workload, which Kueue would deactivate for good, and once pods exist, which a revocation would end.
func (o Observation) isRevoked() bool {
	if o.ofKueue || o.Owned < o.Total {
		return false
	}
	return len(o.Vanished) > 0 && !o.Placement.Complete() && o.Upcoming == 0
}

// end sets a final condition. The CapacityRequests are deleted only after it is written, as missing ones would look consumed.
//
// The request of a workload that has to keep its quota does not end, as Kueue would evict the workload for any final condition.
func (o Observation) end(kind, reason, message string) Decision {
	if o.keepsQuota != "" && meta.IsStatusConditionTrue(o.Conditions, autoscalingv1.Provisioned) {
		return Decision{Active: true}
	} else if o.keepsQuota != "" {
		return Decision{Active: true, Conditions: []metav1.Condition{
			condition(autoscalingv1.Provisioned, false, reason, message+o.waitsText()),
		}}
	}
	return Decision{Active: true, Conditions: []metav1.Condition{condition(kind, true, reason, message)}}
}

// waitsText ends the message of a request that would have failed.
func (o Observation) waitsText() string { return "; " + o.keepsQuota + ", so the request waits" }

func (o Observation) accepted() metav1.Condition {
	return condition(autoscalingv1.Accepted, true, ReasonAccepted,
		fmt.Sprintf("capacity for %s is requested", describe.Count(o.Total, "pod")))
}

// ended reports whether a request has a final condition.
func ended(conditions []metav1.Condition) bool {
	return slices.ContainsFunc([]string{autoscalingv1.Failed, autoscalingv1.BookingExpired, autoscalingv1.CapacityRevoked},
		func(kind string) bool { return meta.IsStatusConditionTrue(conditions, kind) })
}

func condition(kind string, is bool, reason, message string) metav1.Condition {
	status := metav1.ConditionFalse
	if is {
		status = metav1.ConditionTrue
	}
	return metav1.Condition{Type: kind, Status: status, Reason: reason, Message: message}
}

func shortList(names []string) string {
	const few = 5
	if len(names) <= few {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
}
