package integration

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
)

// Each zone of the twins has one offering.
const (
	spotZone   = "a"
	demandZone = "b"
)

type twinPriority string

const (
	noPriority       twinPriority = "no priority"
	podPriority      twinPriority = "a PriorityClass"
	workloadPriority twinPriority = "a WorkloadPriorityClass"
)

// twinPlan is all that happens to both twins. It depends only on the seed.
type twinPlan struct {
	stock            stocks
	quota            int32 // in nodes
	strict, preempts bool
	// collects is whether gangs collect nodes from the start.
	collects bool
	// cohort splits the quota between two queues that borrow from each other. follows is whether the quota with the check follows the stock.
	cohort, follows bool
	// lends gives all quota of the cohort to a third queue without jobs, so that the two others share it by Fair Sharing.
	lends bool
	// startsAdmitted: no pod preempts another, so each workload that the check admits has to start before any job ends.
	startsAdmitted bool
	rounds         []twinRound
}

// twinRound starts with the full stock and without jobs. Its fields are in the order of the events.
type twinRound struct {
	// residents fit together wherever their pods are placed, also after the loss.
	residents []twinJob
	// lossZone loses a node, and stockAfterLoss says whether its machine comes back.
	lossZone       string
	stockAfterLoss stocks
	urgent         twinJob
	// burst arrives at once, and may have jobs that are too large for the stock.
	burst []twinJob
}

type twinJob struct {
	name       string
	kind       twinKind
	pods, gpus int32
	// minimum is how many of its pods a partialJob accepts.
	minimum  int32
	priority twinPriority
	// volumeZone is empty for a job without a volume.
	volumeZone string
	// inOtherQueue is for the second queue of a cohort.
	inOtherQueue bool
	// ofKubeScheduler: with the check, its pods name no scheduler. Without the check, nobody would launch nodes for such pods, so these keep
	// Drover's scheduler.
	ofKubeScheduler bool
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func newTwinPlan(seed uint64) twinPlan {
	r := rand.New(rand.NewPCG(seed, 0))
	p := twinPlan{
		stock:    stocks{spotZone: 2 + r.Int32N(2), demandZone: 1 + r.Int32N(3)},
		strict:   oneOf(r, false, true),
		preempts: oneOf(r, false, true),
		collects: oneOf(r, false, true),
		// Any four seeds in a row have all combinations.
		cohort:  seed&1 != 0,
		follows: seed&2 != 0,
	}
	p.quota = p.stock.total() + oneOf[int32](r, 0, 2, 50)
	for i := range 3 {
		p.rounds = append(p.rounds, p.newRound(r, fmt.Sprint("r", i)))
	}
	for _, round := range p.rounds {
		for _, jobs := range [][]twinJob{round.residents, round.burst} {
			for i := range jobs {
				jobs[i].inOtherQueue = p.cohort && oneOf(r, false, true)
			}
		}
	}
	return p
}

func (p twinPlan) newRound(r *rand.Rand, name string) twinRound {
	round := twinRound{lossZone: oneOf(r, spotZone, spotZone, demandZone), stockAfterLoss: maps.Clone(p.stock)}
	shrinks := round.lossZone == spotZone && oneOf(r, false, true)
	if shrinks {
		round.stockAfterLoss[spotZone]--
	}
	stock := round.stockAfterLoss

	// Other pods may fill the zone of a volume. So only the first resident has one, and not in a zone that shrinks.
	zone := oneOf(r, "", spotZone, demandZone)
	if shrinks && zone == spotZone {
		zone = ""
	}
	first := newTwinJob(r, name+"-resident-0", zone, stock)
	first.pods = min(first.pods, first.usableNodes(stock))
	round.residents = []twinJob{first}
	if left := stock.total() - first.pods; left > 0 {
		second := newTwinJob(r, name+"-resident-1", "", stock)
		second.pods = left
		round.residents = append(round.residents, second)
	}

	round.urgent = newTwinJob(r, name+"-urgent", oneOf(r, "", "", spotZone, demandZone), stock)
	round.urgent.priority = oneOf(r, podPriority, podPriority, workloadPriority)

	// A job above the quota never reaches the check. With StrictFIFO it holds up the jobs behind it for ever, and Kueue orders those of
	// one second by their UIDs, which differ between the twins.
	quota := p.quota
	if p.follows && p.strict {
		quota = stock.total()
	}
	for i := range 4 {
		j := newTwinJob(r, fmt.Sprint(name, "-burst-", i), oneOf(r, "", "", spotZone, demandZone), stock)
		j.priority = oneOf(r, noPriority, noPriority, podPriority, workloadPriority)
		j.ofKubeScheduler = i%2 == 1
		if r.IntN(5) == 0 && j.usableNodes(stock) < quota {
			j.gpus = gpusPerNode
			j.pods = j.usableNodes(stock) + 1
		}
		round.burst = append(round.burst, j)
	}
	return round
}

// newTwinJob returns a job that fits in the stock.
func newTwinJob(r *rand.Rand, name, volumeZone string, stock stocks) twinJob {
	j := twinJob{name: name, gpus: oneOf[int32](r, 1, 3, 4, gpusPerNode, gpusPerNode, gpusPerNode), priority: noPriority, volumeZone: volumeZone}
	j.pods = 1 + r.Int32N(min(6, j.maxPods(stock)))
	return j
}

// urgentRunsAtOnce reports whether it is certain that, without the check, the urgent job runs before any job ends.
func (p twinPlan) urgentRunsAtOnce(round twinRound) bool {
	jobs := append(slices.Clone(round.residents), round.urgent)
	if p.follows {
		p.quota = round.stockAfterLoss.total()
	}
	var gpus int32
	wholeNodes := true
	for _, j := range jobs {
		gpus += j.pods * j.gpus
		wholeNodes = wholeNodes && j.gpus == gpusPerNode
	}
	// In a cohort, Kueue does not preempt the jobs that are within the quota of the other queue.
	preempts := p.preempts && !p.cohort
	if round.urgent.priority == podPriority {
		return preempts || gpus <= p.quota*gpusPerNode
	}
	// Only Kueue preempts for this job, so the quota that it frees has to stand for nodes that the job can use.
	quotaIsStock := p.quota == round.urgent.usableNodes(round.stockAfterLoss)
	return preempts && quotaIsStock && wholeNodes
}

func (s stocks) total() (nodes int32) {
	for _, n := range s {
		nodes += n
	}
	return nodes
}

func (j twinJob) usableNodes(stock stocks) int32 {
	if j.volumeZone != "" {
		return stock[j.volumeZone]
	}
	return stock.total()
}

// maxPods returns how many pods of the job run if it has the stock for itself.
func (j twinJob) maxPods(stock stocks) int32 { return j.usableNodes(stock) * (gpusPerNode / j.gpus) }

func (r twinRound) jobs() []twinJob { return slices.Concat(r.residents, []twinJob{r.urgent}, r.burst) }

func (p twinPlan) String() string {
	text := fmt.Sprintf("stock %v, quota of %d nodes, StrictFIFO %t, preemption %t, gangs collect %t", p.stock, p.quota, p.strict, p.preempts, p.collects)
	text += fmt.Sprintf(", cohort %t, the quota follows the stock %t", p.cohort, p.follows)
	for i, round := range p.rounds {
		text += fmt.Sprintf("\nround %d: zone %s loses a node, then the stock is %v; the urgent job has to run at once: %t",
			i, round.lossZone, round.stockAfterLoss, p.urgentRunsAtOnce(round))
		for _, j := range round.jobs() {
			text += fmt.Sprintf("\n  %s: %d × %d GPUs, %s", j.name, j.pods, j.gpus, j.priority)
			if j.volumeZone != "" {
				text += ", a volume in zone " + j.volumeZone
			}
			if j.ofKubeScheduler {
				text += ", of default-scheduler"
			}
			if j.inOtherQueue {
				text += ", in the other queue"
			}
			if j.pods > j.maxPods(round.stockAfterLoss) {
				text += ", too large"
			}
		}
	}
	return text
}
