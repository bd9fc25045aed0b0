package quotaplan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/kueue/quotaplan"
)

func gpusIn(flavor string, count int64) amounts {
	return amounts{{Flavor: flavor, Resource: "gpu"}: count}
}

func runs(count int64, minutes time.Duration) quotaplan.Running {
	return quotaplan.Running{Uses: gpusIn("a", count), End: minutes * time.Minute}
}

func endless(count int64) quotaplan.Running {
	return quotaplan.Running{Uses: gpusIn("a", count), End: quotaplan.Never}
}

// job needs flavor a, unless others are given.
func job(count int64, minutes time.Duration, flavors ...string) *quotaplan.Job {
	if len(flavors) == 0 {
		flavors = []string{"a"}
	}
	var part quotaplan.Part
	for _, flavor := range flavors {
		part = append(part, quotaplan.Option{All: gpusIn(flavor, count), Least: gpusIn(flavor, count)})
	}
	return &quotaplan.Job{Parts: []quotaplan.Part{part}, Lasts: minutes * time.Minute, Movable: true}
}

func with[T any](value *T, change func(*T)) *T {
	change(value)
	return value
}

// strict has four GPUs in each of the flavors a and b.
func strict(running []quotaplan.Running, waiting ...*quotaplan.Job) *quotaplan.Queue {
	for i, job := range waiting {
		job.Rank = i
	}
	quotas := map[cell]quotaplan.Quota{{Flavor: "a", Resource: "gpu"}: {Nominal: 4}, {Flavor: "b", Resource: "gpu"}: {Nominal: 4}}
	return &quotaplan.Queue{QuotaOwner: quotaplan.QuotaOwner{Quotas: quotas}, Strict: true, Backfills: true, Running: running, Waiting: waiting}
}

func planOf(queues ...*quotaplan.Queue) quotaplan.Plan {
	root := &quotaplan.QuotaOwner{}
	for _, q := range queues {
		q.Parent = root
	}
	return (&quotaplan.Cohort{Cohorts: []*quotaplan.QuotaOwner{root}, Queues: queues}).Plan()
}

type (
	queues  = []*quotaplan.Queue
	running = []quotaplan.Running
)

func reclaims(q *quotaplan.Queue) { q.Reclaim = quotaplan.ReclaimAny }

func preempts(q *quotaplan.Queue) { q.PreemptsLower = true }

func waitsUnordered(q *quotaplan.Queue) { q.WaitsUnordered = true }

func urgent(j *quotaplan.Job) { j.Priority = 1 }

func TestAStartIsFirmOnlyIfNoOtherWorkloadCanDelayIt(t *testing.T) {
	lendsNothing := func(q *quotaplan.Queue) {
		q.Quotas[cell{Flavor: "a", Resource: "gpu"}] = quotaplan.Quota{Nominal: 4, Lending: new(int64(0))}
	}
	slow := func(r quotaplan.Running) quotaplan.Running {
		r.Stops = 5 * time.Minute
		return r
	}
	// The start is that of the last workload of the first queue.
	for name, c := range map[string]struct {
		queues queues
		at     time.Duration
		doubt  quotaplan.Uncertainty
	}{
		"head":            {queues{strict(running{runs(2, 10), runs(1, 20)}, job(4, 5))}, 20 * time.Minute, quotaplan.Firm},
		"behind the head": {queues{strict(running{runs(2, 10)}, job(4, 5), job(1, 60))}, 15 * time.Minute, quotaplan.Firm},
		"no time limit":   {queues{strict(running{endless(1)}, job(4, 5))}, quotaplan.Never, quotaplan.NoTimeLimit},
		"best effort": {
			queues{with(strict(running{runs(2, 10)}, job(4, 5)), func(q *quotaplan.Queue) { q.Strict = false })}, 10 * time.Minute, quotaplan.BestEffort,
		},
		"has to borrow":      {queues{strict(running{runs(3, 10)}, job(6, 5)), strict(nil)}, 10 * time.Minute, quotaplan.Borrows},
		"others may borrow":  {queues{strict(running{runs(4, 10)}, job(4, 5)), strict(running{runs(4, 30)})}, 10 * time.Minute, quotaplan.Lent},
		"nothing is lent":    {queues{with(strict(running{runs(4, 10)}, job(4, 5)), lendsNothing), strict(running{runs(4, 30)})}, 10 * time.Minute, quotaplan.Firm},
		"reclaims its quota": {queues{with(strict(running{runs(2, 10)}, job(4, 5)), reclaims), strict(running{endless(6)})}, 10 * time.Minute, quotaplan.Firm},
		"earlier workload takes either flavor": {
			queues{strict(running{runs(4, 10), {Uses: gpusIn("b", 4), End: 20 * time.Minute}}, job(4, 60, "a", "b"), job(4, 5, "b"))}, 70 * time.Minute, quotaplan.Firm,
		},
		"preempts":                   {queues{with(strict(running{endless(4)}, with(job(2, 5), urgent)), preempts)}, 0, quotaplan.Firm},
		"its victim is slow to stop": {queues{with(strict(running{slow(endless(4))}, with(job(2, 5), urgent)), preempts)}, 5 * time.Minute, quotaplan.Firm},
		"each has its own victim": {
			queues{with(strict(running{slow(endless(2)), slow(endless(2))}, with(job(2, 60), urgent), with(job(2, 60), urgent)), preempts)}, 10 * time.Minute, quotaplan.Firm,
		},
		"a borrower is slow to stop": {
			queues{with(strict(running{runs(2, 10)}, job(4, 5)), reclaims), strict(running{slow(endless(6))})}, 15 * time.Minute, quotaplan.Firm,
		},
		"another head may get its quota reserved": {queues{with(strict(running{runs(2, 10)}, job(4, 5)), reclaims), strict(nil), strict(running{runs(8, 30)})}, 10 * time.Minute, quotaplan.Lent},
		"it may be skipped instead of preempting": {
			queues{with(with(strict(running{runs(4, 10)}, with(job(2, 5), urgent)), preempts), reclaims), strict(running{runs(1, 5)}, job(4, 5))}, 10 * time.Minute, quotaplan.Firm,
		},
		"after a victim": {queues{with(strict(running{runs(4, 10)}, with(job(2, 5), urgent), job(2, 5)), preempts)}, 10 * time.Minute, quotaplan.Preemption},
	} {
		t.Run(name, func(t *testing.T) {
			waiting := c.queues[0].Waiting
			got := planOf(c.queues...).Starts[waiting[len(waiting)-1]]
			if got.At != c.at || got.Uncertainty != c.doubt {
				t.Errorf("got %+v, want %s with doubt %d", got, c.at, c.doubt)
			}
		})
	}
}

func TestAWorkloadMovesIfItFitsAndDelaysNoEarlierStart(t *testing.T) {
	inexact := func(j *quotaplan.Job) { j.Inexact = true }
	lower := quotaplan.Running{Uses: gpusIn("a", 1), Priority: -1, End: time.Hour}
	var deep []*quotaplan.Job
	for range quotaplan.Depth + 5 {
		deep = append(deep, job(3, 1))
	}
	// The moves are places in the first queue.
	for name, c := range map[string]struct {
		queues queues
		moves  []int
	}{
		"ends before the head starts":          {queues{strict(running{runs(2, 10)}, job(4, 5), job(1, 11), job(1, 10))}, []int{2}},
		"the head leaves it room":              {queues{strict(running{runs(2, 10)}, job(3, 5), job(1, 60), job(1, 60))}, []int{1}},
		"would delay the second":               {queues{strict(running{runs(2, 10)}, job(3, 5), job(4, 5), job(1, 60))}, nil},
		"shortest first":                       {queues{strict(running{runs(3, 10)}, job(4, 5), job(1, 9), job(1, 2))}, []int{2}},
		"another flavor":                       {queues{strict(running{endless(2)}, job(4, 5), job(1, 60, "b"))}, []int{1}},
		"may take the head's flavor":           {queues{strict(running{runs(2, 10)}, job(4, 5), job(1, 60, "a", "b"))}, nil},
		"the head's flavor is full":            {queues{strict(running{runs(4, 10)}, job(4, 5), job(1, 60, "a", "b"))}, []int{1}},
		"the head's start is unknown":          {queues{strict(running{endless(2)}, job(4, 5), job(1, 1))}, nil},
		"a service is not in the way":          {queues{strict(running{endless(1), runs(2, 10)}, job(3, 5), job(1, 9))}, []int{1}},
		"the head is about to start":           {queues{strict(nil, job(1, 5), job(4, 5), job(1, 1))}, nil},
		"a higher priority waits":              {queues{strict(running{runs(2, 10)}, with(job(4, 5), urgent), job(1, 1))}, nil},
		"the head will preempt":                {queues{with(strict(running{runs(2, 10), lower}, job(4, 5), job(1, 20), job(1, 10)), preempts)}, []int{2}},
		"inexact, ends before":                 {queues{strict(running{runs(2, 10)}, job(3, 5), with(job(1, 60), inexact), with(job(1, 9), inexact))}, []int{2}},
		"inexact, could preempt":               {queues{with(strict(running{runs(2, 10), lower}, job(4, 5), with(job(1, 1), inexact)), preempts)}, nil},
		"far back, ends before":                {queues{strict(running{runs(2, 10)}, append(slices.Clone(deep), job(1, 120), job(1, 30))...)}, []int{len(deep) + 1}},
		"would delay another queue":            {queues{strict(running{runs(4, 60)}, job(8, 5), job(1, 30)), strict(running{runs(1, 10)}, job(4, 5))}, nil},
		"Kueue reserves it for another head":   {queues{strict(running{runs(5, 60)}, job(4, 5), job(1, 10)), strict(nil, job(4, 5))}, nil},
		"the other head is too large for that": {queues{strict(running{runs(5, 60)}, job(4, 5), job(1, 10)), strict(nil, job(5, 5))}, []int{1}},
		"unordered workloads may need it": {
			queues{strict(running{runs(4, 60)}, job(8, 5), job(1, 30)), with(strict(running{runs(1, 10)}), waitsUnordered)}, nil,
		},
		"it does not borrow from them": {queues{strict(running{runs(3, 60)}, job(8, 5), job(1, 30)), with(strict(running{runs(1, 10)}), waitsUnordered)}, []int{1}},
		"borrows what nobody needs":    {queues{strict(running{runs(4, 60)}, job(8, 5), job(1, 30)), strict(running{runs(1, 10)})}, []int{1}},
	} {
		t.Run(name, func(t *testing.T) {
			var got []int
			for _, job := range planOf(c.queues...).Moves {
				got = append(got, slices.Index(c.queues[0].Waiting, job))
			}
			if !slices.Equal(got, c.moves) {
				t.Errorf("got the moves %v, want %v", got, c.moves)
			}
		})
	}
}
