package quotaplan_test

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/kueue/quotaplan"
)

var seeds = flag.Int("seeds", 150, "how many random cohorts to try")

var flavorNames = []string{"a", "b", "c"}

func randomQuotas(r *rand.Rand, flavors int, most int64, inCohort bool) map[cell]quotaplan.Quota {
	quotas := map[cell]quotaplan.Quota{}
	for _, flavor := range flavorNames[:flavors] {
		for _, name := range []corev1.ResourceName{"gpu", "cpu"} {
			quota := quotaplan.Quota{Nominal: most/2 + r.Int64N(most/2+1)}
			if inCohort && r.IntN(3) == 0 {
				quota.Borrowing = new(r.Int64N(3))
			}
			if inCohort && r.IntN(3) == 0 {
				quota.Lending = new(r.Int64N(quota.Nominal + 1))
			}
			quotas[cell{Flavor: flavor, Resource: name}] = quota
		}
	}
	return quotas
}

func randomPart(r *rand.Rand, flavors int) (part quotaplan.Part) {
	gpus := 1 + r.Int64N(2)
	if r.IntN(4) == 0 {
		gpus = 3 + r.Int64N(5)
	}
	cpus := 1 + r.Int64N(gpus)
	only := r.IntN(2 * flavors)
	for i, flavor := range flavorNames[:flavors] {
		if i == only || only >= flavors {
			need := amounts{{Flavor: flavor, Resource: "gpu"}: gpus, {Flavor: flavor, Resource: "cpu"}: cpus}
			part = append(part, quotaplan.Option{All: need, Least: need})
		}
	}
	return part
}

// randomCohort returns up to three queues in up to two levels of cohorts, with their workloads.
func randomCohort(r *rand.Rand) *fakeKueue {
	k := &fakeKueue{}
	flavors := 1 + r.IntN(3)
	parents := []*member{nil}
	queues := 1 + r.IntN(3)
	if queues > 1 {
		root := k.addCohort(nil, randomQuotas(r, flavors, 1, false))
		parents = []*member{root, root, k.addCohort(root, randomQuotas(r, flavors, 2, true))}
	}
	for range queues {
		k.addQueue(parents[r.IntN(len(parents))], &quotaplan.Queue{
			QuotaOwner: quotaplan.QuotaOwner{Quotas: randomQuotas(r, flavors, 10, queues > 1)},
			Strict:     r.IntN(5) > 0, Backfills: r.IntN(8) > 0, PreemptsLower: r.IntN(2) == 0, Reclaim: quotaplan.Reclaim(r.IntN(3)),
		})
	}
	arrives := 0
	for id := range 30 * queues {
		arrives += r.IntN(2) * r.IntN(40/queues/flavors)
		w := &workload{id: id, queue: k.queues[r.IntN(queues)], arrives: arrives, parts: []quotaplan.Part{randomPart(r, flavors)}}
		w.runs = 5 + r.IntN(2)*r.IntN(200)
		w.limit = w.runs + r.IntN(2)*r.IntN(100)
		switch r.IntN(20) {
		case 0:
			w.limit = 0
		case 1:
			w.priority = 1
		case 2, 3:
			w.priority = -1
		case 4, 5, 6:
			w.parts = append(w.parts, randomPart(r, flavors))
		}
		if assign(w, k.hasRoom) != nil {
			k.workloads = append(k.workloads, w)
		}
	}
	return k
}

// outcome counts what a run has checked.
type outcome struct{ moves, firmStarts int }

// play runs all workloads. It fails if a firm start is missed, or if a move is not admitted at once and without a preemption.
func play(t *testing.T, k *fakeKueue) (o outcome) {
	t.Helper()
	reserved := map[*workload]int{}
	voidBelow := func(by *workload) {
		for w := range reserved {
			if w.queue == by.queue && w.priority < by.priority {
				delete(reserved, w)
			}
		}
	}
	k.onPreempt = func(by, _ *workload) { voidBelow(by) }
	for more := true; more; more = k.advance() {
		for _, w := range k.workloads {
			if w.arrives == k.now {
				voidBelow(w)
			}
		}
		k.schedule()
		for w, by := range reserved {
			if w.uses != nil || (w.ended && w.admitted <= by) {
				o.firmStarts++
				delete(reserved, w)
			} else if k.now >= by {
				t.Fatalf("at %d s, workload %d still waits; its firm start was %d s", k.now, w.id, by)
			}
		}
		plan, jobs := k.plan()
		for job, start := range plan.Starts {
			if start.Uncertainty == quotaplan.Firm {
				by := k.now + int(start.At/time.Second)
				reserved[jobs[job]] = min(cmp.Or(reserved[jobs[job]], by), by)
			}
		}
		preemptions := k.preemptions
		for _, job := range plan.Moves {
			jobs[job].moved = true
			delete(reserved, jobs[job])
			o.moves++
		}
		k.schedule()
		if slices.ContainsFunc(k.workloads, func(w *workload) bool { return w.moved }) || k.preemptions > preemptions {
			t.Fatalf("at %d s, a moved workload is not admitted, or %d workloads are preempted", k.now, k.preemptions-preemptions)
		}
	}
	if len(reserved) > 0 {
		t.Fatalf("%d workloads with a firm start never start", len(reserved))
	}
	return o
}

func TestNoBackfillDelaysAFirmStart(t *testing.T) {
	var total outcome
	for seed := range uint64(*seeds) {
		t.Run("", func(t *testing.T) {
			o := play(t, randomCohort(rand.New(rand.NewPCG(seed, 0))))
			total.moves += o.moves
			total.firmStarts += o.firmStarts
		})
	}
	t.Logf("%d moves, %d firm starts", total.moves, total.firmStarts)
	if total.moves < 3**seeds || total.firmStarts < 3**seeds {
		t.Error("the cohorts have too few moves or firm starts to show anything")
	}
}

// mixedLoad has 46 single jobs and three gangs for eight machines. Each limit is somewhat longer than its job.
func mixedLoad(seed uint64, q *quotaplan.Queue) *fakeKueue {
	r := rand.New(rand.NewPCG(seed, 0))
	machines := cell{Flavor: "a", Resource: "gpu"}
	q.Quotas = map[cell]quotaplan.Quota{machines: {Nominal: 8}}
	k := &fakeKueue{}
	m := k.addQueue(nil, q)
	add := func(arrives int, pods int64, runs, limit int) {
		need := amounts{machines: pods}
		k.workloads = append(k.workloads, &workload{queue: m, arrives: arrives, runs: runs, limit: limit, parts: []quotaplan.Part{{{All: need, Least: need}}}})
	}
	for i := range 46 {
		runs := []int{4 + r.IntN(5), 25 + r.IntN(26)}[r.IntN(2)]
		add(min(i/10, 1)*(3+r.IntN(107)), 1, runs+1, runs*(11+r.IntN(4))/10+12)
	}
	for i, arrives := range []int{5, 40, 80} {
		add(arrives, []int64{6, 4, 8}[(i+int(seed))%3], 16, 30)
	}
	slices.SortStableFunc(k.workloads, func(a, b *workload) int { return cmp.Compare(a.arrives, b.arrives) })
	for i, w := range k.workloads {
		w.id = i
	}
	return k
}

func TestBackfillShortensTheWaitOfSingleJobsAndNotAtTheCostOfGangs(t *testing.T) {
	meanWaits := func(q quotaplan.Queue) (singles, gangs float64) {
		for seed := range uint64(*seeds / 5) {
			k := mixedLoad(seed, new(q))
			play(t, k)
			for _, w := range k.workloads {
				wait := float64(w.firstStart-w.arrives) / float64(*seeds/5)
				if w.parts[0][0].All[cell{Flavor: "a", Resource: "gpu"}] == 1 {
					singles += wait / 46
				} else {
					gangs += wait / 3
				}
			}
		}
		t.Logf("strict %t, backfill %t: single jobs wait %.1f s, gangs %.1f s", q.Strict, q.Backfills, singles, gangs)
		return singles, gangs
	}
	meanWaits(quotaplan.Queue{})
	strictSingles, strictGangs := meanWaits(quotaplan.Queue{Strict: true})
	singles, gangs := meanWaits(quotaplan.Queue{Strict: true, Backfills: true})
	if singles > 0.7*strictSingles || gangs > 1.05*strictGangs {
		t.Error("want single jobs to wait at most 0.7 times as long as with plain StrictFIFO, and gangs 1.05 times")
	}
}
