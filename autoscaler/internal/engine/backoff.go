package engine

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/internal/engine/lazymap"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/offering"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/autoscaler/internal/engine/stock"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/poollabels"
)

// backoffs are the pauses without launches for a cluster, in the pools where launches have failed.
type backoffs struct {
	*scope.Scope
	of map[stock.Pool]*backoff
	// quotas are the pauses that many pools share, by their requirements as text.
	quotas map[string]*quotaBackoff
}

// newBackoffs returns the state without pauses.
func newBackoffs(s *scope.Scope) backoffs {
	return backoffs{s, map[stock.Pool]*backoff{}, map[string]*quotaBackoff{}}
}

type backoff struct {
	message string
	// failedAt is the last failure that extended the pause.
	failedAt time.Time
	pause    time.Duration
}

func (b *backoff) until() time.Time { return b.failedAt.Add(b.pause) }

// extend records a failed launch. Launches that were requested together extend the pause only once.
func (b *backoff) extend(now time.Time, p *scope.Policy, m *machine.Machine, message string) {
	if b.message = message; b.pause == 0 || m.RequestedAt.After(b.failedAt) {
		b.failedAt, b.pause = now, min(max(2*b.pause, p.BackoffBase), p.BackoffMax)
	}
}

// quotaBackoff is the pause for a provider's quota. Smaller offerings than those that have failed may still fit, and are tried one machine at a time.
type quotaBackoff struct {
	backoff
	provider.Quota
	// millicores is the size of the smallest machine that has failed during this pause.
	millicores int64
}

func (q *quotaBackoff) counts(o *provider.Offering) bool {
	fails := func(r capacity.Requirement) bool { return !r.Matches(poollabels.Source(&o.Offering, r.Key)) }
	return o != nil && !o.Prepaid && !slices.ContainsFunc(q.Requirements, fails)
}

// fail records a failed launch.
func (s backoffs) fail(now time.Time, m *machine.Machine, message string) {
	if s.of[m.Pool()] == nil {
		s.of[m.Pool()] = &backoff{}
	}
	s.of[m.Pool()].extend(now, &s.Policy, m, message)
}

// failLate records that machines like m have not become Ready so many times in a row. Their launches have ended the earlier pauses.
func (s backoffs) failLate(now time.Time, m *machine.Machine, message string, times int) {
	s.fail(now, m, message)
	if times > 1 {
		s.of[m.Pool()].pause = s.Policy.BackoffMax
	}
}

// exceed records a launch that has failed because of a quota.
func (s backoffs) exceed(now time.Time, m *machine.Machine, quota provider.Quota, message string) {
	key, size := fmt.Sprint(quota.Requirements), m.Allocatable[corev1.ResourceCPU]
	if o := s.Offering(m.Offering); o != nil {
		size = offering.CapacityOf(o, corev1.ResourceCPU)
	}
	if s.quotas[key] == nil {
		s.quotas[key] = &quotaBackoff{Quota: quota}
	}
	q := s.quotas[key]
	if size < q.millicores || !m.RequestedAt.Before(q.until()) {
		q.millicores = size
	}
	q.extend(now, &s.Policy, m, message)
}

// launched ends the pauses for quotas that a machine has shown to have room again.
func (s backoffs) launched(m *machine.Machine) {
	maps.DeleteFunc(s.quotas, func(_ string, q *quotaBackoff) bool {
		return q.counts(s.Offering(m.Offering)) && !m.RequestedAt.Before(q.until())
	})
}

// covering returns the pauses that apply to a pool, ended or not.
func (s backoffs) covering(at stock.Pool) (all []*backoff) {
	if b := s.of[at]; b != nil {
		all = append(all, b)
	}
	for _, q := range s.quotas {
		if q.counts(s.Offering(at.Offering)) {
			all = append(all, &q.backoff)
		}
	}
	return all
}

// has reports whether a pool has a pause of its own, ended or not.
func (s backoffs) has(at stock.Pool) bool { return s.of[at] != nil }

// end removes that pause.
func (s backoffs) end(at stock.Pool) { delete(s.of, at) }

// failedBeside reports whether a launch in the machine's pool has failed since it was requested.
func (s backoffs) failedBeside(m *machine.Machine) bool {
	b := s.of[m.Pool()]
	return b != nil && !m.RequestedAt.After(b.failedAt)
}

// expire removes pauses that are so old that the next launches may succeed. The feed shows the others as missing stock.
func (s backoffs) expire(now time.Time, trials map[*backoff]bool) {
	old := func(b *backoff) bool { return !trials[b] && !now.Before(b.until().Add(s.Policy.BackoffMax)) }
	maps.DeleteFunc(s.of, func(_ stock.Pool, b *backoff) bool { return old(b) })
	maps.DeleteFunc(s.quotas, func(_ string, q *quotaBackoff) bool { return old(&q.backoff) })
	if len(s.of)+len(s.quotas) > 0 {
		s.Publish()
	}
}

// closed returns the domains in which launches are paused, by offering.
func (s backoffs) closed(now time.Time) map[string][]string {
	out := map[string][]string{}
	for _, at := range stock.SortedPools(s.of) {
		if s.Before(now, s.of[at].until()) {
			out[at.Offering] = append(out[at.Offering], at.Domain)
		}
	}
	for _, q := range s.quotas {
		if !s.Before(now, q.until()) {
			continue
		}
		for i := range s.Stock.Offerings {
			if o := &s.Stock.Offerings[i]; offering.CapacityOf(o, corev1.ResourceCPU) >= q.millicores && q.counts(o) {
				out[o.Name] = make([]string, len(o.Domains))
				for j, d := range o.Domains {
					out[o.Name][j] = d.Name
				}
			}
		}
	}
	return out
}

// byZone counts the pools in which launches have failed lately.
func (s backoffs) byZone() (pools map[string]int) {
	for at := range s.of {
		if o := s.Offering(at.Offering); o != nil {
			zone := offering.ZoneIn(&o.Offering, offering.DomainOf(&o.Offering, at.Domain))
			lazymap.Put(&pools, zone, pools[zone]+1)
		}
	}
	return pools
}

// describe describes a recent failed launch in a usable area: preferably one for a quota, then one of the named offering.
func (s backoffs) describe(now time.Time, offering string, usable func(area) bool) string {
	text := func(what string, b *backoff) string {
		return fmt.Sprintf("%s: %s; tried again after %s", what, b.message, b.until().UTC().Format(time.TimeOnly))
	}
	for _, key := range slices.Sorted(maps.Keys(s.quotas)) {
		q := s.quotas[key]
		affects := func(o provider.Offering) bool {
			return (offering == "" || o.Name == offering) && q.counts(&o) && usable(area{Pool: stock.Pool{Offering: o.Name}})
		}
		if now.Before(q.until()) && slices.ContainsFunc(s.Stock.Offerings, affects) {
			return text("a quota of the provider is used up", &q.backoff)
		}
	}
	paused := slices.DeleteFunc(stock.SortedPools(s.of), func(at stock.Pool) bool { return !now.Before(s.of[at].until()) || !usable(area{Pool: at}) })
	if len(paused) == 0 {
		return ""
	}
	at := paused[max(0, slices.IndexFunc(paused, func(at stock.Pool) bool { return at.Offering == offering }))]
	return text(fmt.Sprintf("launching %s in %s failed", at.Offering, at.Domain), s.of[at])
}
