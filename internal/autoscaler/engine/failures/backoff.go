// Package failures remembers what has gone wrong in a cluster, so that plans avoid it. It never launches or terminates a machine.
//
// Start reading at Backoffs, for launches that the provider refuses. UnhealthyPools and RegistrationTimeouts are for machines that do not become Ready,
// SchedulingBackoffs and UnusedLaunchBudget for nodes that get no pods, Interruptions for spot pools, and Flapping for reclaims that were in vain.
// NodeHealth says whether the
// cluster's reports prove that a Node is down.
//
// # Only a current report ends a machine
//
// A timer alone would end working nodes while the manager, the link or the autoscaler is down, and a stored decision may be from an old backup. So
// a deadline ends a machine only if a later roll-up lists its Node as absent or not Ready. Each call to the provider is checked when it is made: a
// delayed launch needs a current plan, and a delayed termination a later roll-up. No machine is terminated that an unmatched Ready Node could
// belong to. The cost is that a broken machine is paid for until its cluster reports again, and that each restart begins the deadlines again.
//
// A StatefulSet's pod runs twice if the Node of a living machine is deleted. So a Node is deleted only if provider and kubelet both show the end.
//
// # A failure counts for a zone, an offering and a pool
//
// The planner treats all three as very expensive. With only a pause for each pool, the next cheapest pool would be in the same dead zone. A ban
// would not serve pods whose volumes are there. One failure does not show its cause, so a good offering may be avoided with a bad zone. Each
// cluster learns by itself.
//
// # Proof that pods have failed on a node
//
// A node without pods shows nothing while the scheduler is down or slow, or while its bindings fail. So the manager reports for each need which
// nodes the last attempt has seen, from the condition PodScheduled. The need's newest message decides:
//
//   - "0/N nodes are available", written since the node became usable for the pods, starts trials.
//   - If it counts fewer usable nodes than the cluster has, the autoscaler waits for the next message, without a limit.
//   - If it is older than the node, or than a resource of the node that the pods request, the autoscaler waits for up to ten minutes. It also does
//     so if a pod of the need has a SchedulerError, as after a failed binding.
//
// Trials also wait while the scheduler is binding other pods that have waited, for up to five times policy.settleTime. The manager does not see a
// binding that hangs without an error, nor when a DRA driver publishes a node's devices. A stall at such a moment can start trials.
//
// Two causes need no trial. A pod whose volume is being provisioned counts as bound to the node that its claim names. The attach limit of each
// instance type is read from the CSINodes, but only for the driver with most claims.
//
// # Pods that are gone before their node is Ready
//
// Beyond the budget for unused nodes, and after two such nodes in a row, the next launch for that need waits until its pods have been pending for
// one launch time. After 32 in a row, that applies to all needs. A larger burst than the earlier ones does not wait. The delay ends with the first
// pod that outlasts it.
package failures

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
)

// Backoffs are the pauses without launches for a cluster, in the pools where launches have failed.
type Backoffs struct {
	*scope.Scope
	of map[inventory.Pool]*Backoff
	// quotas are the pauses that many pools share, by their requirements as text.
	quotas map[string]*quotaBackoff
}

// NewBackoffs returns the state without pauses.
func NewBackoffs(s *scope.Scope) Backoffs {
	return Backoffs{Scope: s, of: map[inventory.Pool]*Backoff{}, quotas: map[string]*quotaBackoff{}}
}

// Backoff is one pause.
type Backoff struct {
	// message is why the last launch has failed. Tenants read it, so it never quotes the provider.
	message string
	// failedAt is the last failure that extended the pause.
	failedAt time.Time
	pause    time.Duration
	// onlyOffered: the launches that have failed had the pool only as an alternative.
	onlyOffered bool
	// heldUntil is set if the pause has ended during another pool's launch that has failed, too.
	heldUntil time.Time
}

func (b *Backoff) until() time.Time { return timeutil.Latest(b.failedAt.Add(b.pause), b.heldUntil) }

// extend records a failed launch. Launches that were requested together extend the pause only once.
func (b *Backoff) extend(now time.Time, p *scope.Policy, m *machine.Machine, message string) {
	b.message = message
	if b.pause == 0 || m.RequestedAt.After(b.failedAt) {
		b.failedAt = now
		b.pause = backoff.Next(b.pause, p.BackoffBase, p.BackoffMax)
	}
}

// quotaBackoff is the pause for a provider's quota. Smaller offerings than those that have failed may still fit, and are tried one machine at a time.
type quotaBackoff struct {
	Backoff
	provider.Quota
	// millicores is the size of the smallest machine that has failed during this pause.
	millicores int64
}

func (q *quotaBackoff) counts(o *provider.Offering) bool {
	fails := func(r capacity.Requirement) bool { return !r.Matches(nodelabels.Source(&o.Offering, r.Key)) }
	return o != nil && !o.Prepaid && !slices.ContainsFunc(q.Requirements, fails)
}

func (q *quotaBackoff) cause() string {
	if q.RefusedFor > 0 {
		return "the provider refuses all machines of this kind"
	}
	return "a quota of the provider is used up"
}

// Fail records a failed launch.
func (s Backoffs) Fail(now time.Time, m *machine.Machine, message string) {
	s.pauseOf(m.Pool()).extend(now, &s.Policy, m, message)
	s.of[m.Pool()].onlyOffered = false
	s.holdOthers(now, m)
}

// holdOthers continues the pauses that have ended during a failed launch, so that the next plan takes a pool that it has not tried. If a launch
// takes longer than a pause, the best two pools would otherwise take turns for many minutes.
func (s Backoffs) holdOthers(now time.Time, m *machine.Machine) {
	for _, b := range s.of {
		if b.failedAt.Before(m.RequestedAt) && b.until().After(m.RequestedAt) && !b.until().After(now) {
			b.heldUntil = timeutil.Earliest(now.Add(s.Policy.BackoffBase), b.failedAt.Add(s.Policy.BackoffMax))
		}
	}
}

// FailAlternatives records that the provider has also refused the other pools from which it could choose. The next plan would otherwise offer
// the same pools again, once for each of them.
func (s Backoffs) FailAlternatives(now time.Time, m *machine.Machine, message string) {
	for _, at := range m.OfferedPools() {
		if at != m.Pool() {
			s.pauseOf(at).extend(now, &s.Policy, m, message)
		}
	}
}

func (s Backoffs) pauseOf(at inventory.Pool) *Backoff {
	if s.of[at] == nil {
		s.of[at] = &Backoff{onlyOffered: true}
	}
	return s.of[at]
}

// FailLate records that machines like m have not become Ready so many times in a row. Their launches have ended the earlier pauses.
func (s Backoffs) FailLate(now time.Time, m *machine.Machine, message string, times int) {
	s.Fail(now, m, message)
	if times > 1 {
		s.of[m.Pool()].pause = s.Policy.BackoffMax
	}
}

// Exceed records a launch that has failed because of a quota.
func (s Backoffs) Exceed(now time.Time, m *machine.Machine, quota provider.Quota, message string) {
	key := fmt.Sprint(quota.Requirements)
	size := m.Allocatable[corev1.ResourceCPU]
	if o := s.Offering(m.Offering); o != nil {
		size = inventory.CapacityOf(o, corev1.ResourceCPU)
	}
	if quota.RefusedFor > 0 {
		size = 0
	}
	if s.quotas[key] == nil {
		s.quotas[key] = &quotaBackoff{}
	}
	q := s.quotas[key]
	q.Quota = quota
	if size < q.millicores || !m.RequestedAt.Before(q.until()) {
		q.millicores = size
	}
	q.extend(now, &s.Policy, m, message)
	q.pause = max(q.pause, quota.RefusedFor)
}

// Launched ends the pauses for quotas that a machine has shown to have room again.
func (s Backoffs) Launched(m *machine.Machine) {
	maps.DeleteFunc(s.quotas, func(_ string, q *quotaBackoff) bool {
		return q.counts(s.Offering(m.Offering)) && !m.RequestedAt.Before(q.until())
	})
}

// Covering returns the pauses that apply to a pool, ended or not.
func (s Backoffs) Covering(at inventory.Pool) (all []*Backoff) {
	if b := s.of[at]; b != nil {
		all = append(all, b)
	}
	for _, q := range s.quotas {
		if q.counts(s.Offering(at.Offering)) {
			all = append(all, &q.Backoff)
		}
	}
	return all
}

// Has reports whether a pool has a pause of its own, ended or not.
func (s Backoffs) Has(at inventory.Pool) bool { return s.of[at] != nil }

// End removes that pause.
func (s Backoffs) End(at inventory.Pool) { delete(s.of, at) }

// FailedBeside reports whether a launch in the machine's pool has failed since it was requested.
func (s Backoffs) FailedBeside(m *machine.Machine) bool {
	b := s.of[m.Pool()]
	return b != nil && !m.RequestedAt.After(b.failedAt)
}

// Expire removes pauses that are so old that the next launches may succeed. The feed shows the others as missing stock.
func (s Backoffs) Expire(now time.Time, trials map[*Backoff]bool) {
	old := func(b *Backoff) bool { return !trials[b] && !now.Before(b.until().Add(s.Policy.BackoffMax)) }
	maps.DeleteFunc(s.of, func(_ inventory.Pool, b *Backoff) bool { return old(b) })
	maps.DeleteFunc(s.quotas, func(_ string, q *quotaBackoff) bool { return old(&q.Backoff) })
	if len(s.of)+len(s.quotas) > 0 {
		s.SchedulePublish()
	}
}

// Closed returns the domains in which launches are paused, by offering.
func (s Backoffs) Closed(now time.Time) map[string][]string {
	out := map[string][]string{}
	for _, at := range inventory.SortedPools(s.of) {
		if s.RequeueIfBefore(now, s.of[at].until()) {
			out[at.Offering] = append(out[at.Offering], at.Domain)
		}
	}
	for _, q := range s.quotas {
		if !s.RequeueIfBefore(now, q.until()) {
			continue
		}
		for i := range s.Stock.Offerings {
			if o := &s.Stock.Offerings[i]; inventory.CapacityOf(o, corev1.ResourceCPU) >= q.millicores && q.counts(o) {
				out[o.Name] = make([]string, len(o.Domains))
				for j, d := range o.Domains {
					out[o.Name][j] = d.Name
				}
			}
		}
	}
	return out
}

// byZone counts the pools in which launches have failed lately. A launch counts only for its planned pool.
func (s Backoffs) byZone() (pools map[string]int) {
	for at, b := range s.of {
		if o := s.Offering(at.Offering); o != nil && !b.onlyOffered {
			zone := inventory.ZoneIn(&o.Offering, inventory.DomainOf(&o.Offering, at.Domain))
			maputil.Put(&pools, zone, pools[zone]+1)
		}
	}
	return pools
}

// Describe describes a recent failed launch in a usable area: preferably one for a quota, then one of the named offering.
func (s Backoffs) Describe(now time.Time, offering string, usable func(Area) bool) string {
	text := func(what string, b *Backoff) string {
		return fmt.Sprintf("%s: %s; tried again after %s", what, b.message, b.until().UTC().Format(time.TimeOnly))
	}
	for _, key := range slices.Sorted(maps.Keys(s.quotas)) {
		q := s.quotas[key]
		affects := func(o provider.Offering) bool {
			return (offering == "" || o.Name == offering) && q.counts(&o) && usable(Area{Pool: inventory.Pool{Offering: o.Name}})
		}
		if now.Before(q.until()) && slices.ContainsFunc(s.Stock.Offerings, affects) {
			return text(q.cause(), &q.Backoff)
		}
	}
	paused := slices.DeleteFunc(inventory.SortedPools(s.of), func(at inventory.Pool) bool { return !now.Before(s.of[at].until()) || !usable(Area{Pool: at}) })
	if len(paused) == 0 {
		return ""
	}
	at := paused[max(0, slices.IndexFunc(paused, func(at inventory.Pool) bool { return at.Offering == offering }))]
	return text(fmt.Sprintf("launching %s in %s failed", at.Offering, at.Domain), s.of[at])
}
