package dispatch

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/timeline"
)

// Reasons of the condition CapacityChosen.
const (
	ReasonDispatched  = "Dispatched"
	ReasonNoCapacity  = "NoCapacity"
	ReasonCollecting  = "Collecting"
	ReasonWorkersAway = "WorkersAway"
)

const (
	// shortageTimeout is how long a worker may lack capacity for a job: its feed may not show the reservation yet.
	shortageTimeout = 4 * time.Second
	// workerTimeout is how long a worker may be unavailable, or refuse quota: it may be restarting, or preempting other workloads.
	workerTimeout = 20 * time.Second
	// A job is not sent to the same cluster and flavors again for a time that doubles with each failure.
	firstPause   = 15 * time.Second
	longestPause = 10 * time.Minute
)

// Dispatcher remembers which jobs have failed where. After a restart, a job may be sent there once more. Everything else is in the inputs.
type Dispatcher struct {
	CollectAfter, StartTimeout time.Duration
	Devices                    demand.Devices

	histories map[string]*history // by job
}

type history struct {
	// problemSince is since when the job's worker cannot start it; zero: it can.
	problemSince time.Time
	// copies are the UIDs of its workloads in that worker, by name.
	copies   map[string]string
	failures map[target]failure
	period   collect.Period
	// reserved is when its reservation was last written, and keep the machines that this keeps.
	reserved time.Time
	keep     machines
	// launched are the new machines of its last dispatch, and end is when its pods are gone at the latest.
	launched machines
	end      time.Time
	// start is the latest start that it is shown while it collects in a place.
	start collect.Start
	place string
	// due is since when it has waited only for machines to return to the stock; zero: it does not.
	due time.Time
}

// target is a cluster and its flavors, as in the annotation.
type target struct{ cluster, flavors string }

type failure struct {
	count int
	until time.Time
	why   string
}

// Decision is the next step for a job that is not on its way to a worker.
type Decision struct {
	Job    *Job
	Reason string
	// Lines describe each option, the best first.
	Lines []string
	// Start describes when the job starts; empty if nothing can be said.
	Start string
	// Cluster is nominated if the reason is ReasonDispatched. Otherwise it is where the job collects or keeps machines, if it does.
	Cluster string
	// Flavors is the value of the annotation with the chosen flavors, and Nodes the labels of the chosen nodes.
	Flavors string
	Nodes   labels.Set
	// Reserve has to be reserved for the cluster first; nil if it is reserved already, or there is no cluster.
	Reserve *fleetpb.Reservation
	// Keep goes with Reserve. MultiKueue needs seconds to copy a workload, and the autoscaler would reclaim its empty nodes meanwhile.
	Keep []*fleetpb.PoolMachines
}

// Release is a reservation to end.
type Release struct{ Cluster, ID string }

// pass is the state of the fleet while the jobs take their capacity, one after the other.
type pass struct {
	*Dispatcher
	now     time.Time
	workers map[string]*worker
	// free is the stock that all workers share, and taken what the jobs have assumed of it. lenders has the workers for which jobs collect in
	// pools.
	free    machines
	taken   *ledger.Snapshot
	lenders map[poolName]*worker
	// collected are the pools in which a job collects. kept are these, and those whose empty nodes a job keeps.
	collected, kept []*pool
	// wanted has, for each pool that waiting jobs can use, the workers in which all of them can.
	wanted map[poolName]sets.Set[*worker]
	// waiting are the options of the jobs that the pass has decided about, and that wait.
	waiting []*option
}

// Decide returns the reservations to end, and after that the steps for the jobs, which are in the order of Jobs. views has all their clusters.
func (d *Dispatcher) Decide(now time.Time, jobs []*Job, views map[string]View) (releases []Release, decisions []Decision) {
	p := d.newPass(now, jobs, views)
	kept := map[Release]bool{}
	var waiting []*Job
	for _, j := range jobs {
		if w := p.admittedElsewhere(j); w != nil {
			decisions = append(decisions, Decision{Job: j, Reason: ReasonDispatched, Cluster: w.name, Flavors: j.flavors,
				Lines: []string{messages.ClusterLine(w.name, "", "chosen (it has admitted the workload of an earlier attempt)")}})
		} else if !j.admitted && (j.cluster == "" || p.fails(j)) {
			waiting = append(waiting, j)
		} else if w := p.workers[j.cluster]; w != nil && p.assumeRoom(j, w) {
			kept[Release{Cluster: j.cluster, ID: j.ID}] = true
		}
	}
	// All other reservations are decided anew, in the order of the queue. So two jobs never keep half of the machines each.
	for _, w := range p.workers {
		for id, reserved := range w.reservations {
			if !kept[Release{Cluster: w.name, ID: id}] {
				p.release(w, reserved)
			}
		}
	}
	steps := make([]step, len(waiting))
	for i, j := range waiting {
		steps[i] = p.choose(j)
	}
	for _, s := range steps {
		next := s.Decision
		j := s.Job
		reserve := p.withoutLoans(s)
		keep := s.keep
		if next.Cluster != "" {
			kept[Release{Cluster: next.Cluster, ID: j.ID}] = true
			has, exists := p.workers[next.Cluster].reservations[j.ID]
			h := p.histories[j.ID]
			changed := !exists || !maps.Equal(reserve, has) || !maps.Equal(keep, h.keep)
			// A reservation lasts a little longer than StartTimeout.
			if changed || next.Reason == ReasonDispatched || now.Sub(h.reserved) >= d.StartTimeout/2 {
				h.reserved = now
				h.keep = keep
				next.Reserve = &fleetpb.Reservation{Id: j.ID, Machines: reserve.rows()}
				next.Keep = keep.rows()
			}
		}
		decisions = append(decisions, next)
	}
	for _, name := range slices.Sorted(maps.Keys(p.workers)) {
		for _, id := range slices.Sorted(maps.Keys(p.workers[name].reservations)) {
			if !kept[Release{Cluster: name, ID: id}] {
				releases = append(releases, Release{Cluster: name, ID: id})
			}
		}
	}
	return releases, decisions
}

func (d *Dispatcher) newPass(now time.Time, jobs []*Job, views map[string]View) *pass {
	p := &pass{Dispatcher: d, now: now, workers: map[string]*worker{}, free: machines{}, wanted: map[poolName]sets.Set[*worker]{},
		taken: newSnapshot(nil, now), lenders: map[poolName]*worker{}}
	for name, v := range views {
		p.workers[name] = newWorker(name, v, d.Devices, now)
		// Replicas of the autoscaler may be behind each other.
		for _, row := range v.GetPools() {
			at := poolName{offering: row.Offering, domain: row.Domain}
			if n, seen := p.free[at]; !seen || row.Free < n {
				p.free[at] = row.Free
			}
		}
	}
	before := d.histories
	d.histories = map[string]*history{}
	for _, j := range jobs {
		if !j.admitted {
			d.histories[j.ID] = cmp.Or(before[j.ID], &history{failures: map[target]failure{}})
		}
	}
	return p
}

// admittedElsewhere returns a worker that has admitted the job after it lost the nomination. MultiKueue starts the job there, but Kueue
// accepts that only of a nominated cluster.
func (p *pass) admittedElsewhere(j *Job) *worker {
	admits := func(name string) bool {
		w := p.workers[name]
		return w != nil && w.unavailable == "" && w.workloads[nameOf(j.Workloads[0])].GetState() == StateAdmitted
	}
	if i := slices.IndexFunc(j.clusters, admits); i >= 0 && !j.admitted && !admits(j.cluster) {
		p.histories[j.ID].problemSince = time.Time{}
		p.histories[j.ID].copies = nil
		return p.workers[j.clusters[i]]
	}
	return nil
}

// fails reports whether a nominated job has to go elsewhere, and records that.
func (p *pass) fails(j *Job) bool {
	h := p.histories[j.ID]
	why, timeout := p.startProblem(j)
	if why == "" {
		h.problemSince = time.Time{}
		return false
	}
	h.problemSince = cmp.Or(h.problemSince, p.now)
	if p.now.Sub(h.problemSince) < timeout {
		return false
	}
	at := target{cluster: j.cluster, flavors: j.flavors}
	// The pass is repeated with the same failure if the nomination could not be changed.
	if last := h.failures[at]; !last.until.After(p.now) {
		h.failures[at] = failure{count: last.count + 1, until: p.now.Add(backoff.Doubled(firstPause, last.count, longestPause)), why: why}
	}
	return true
}

// startProblem returns why a nominated job does not start, and for how long that is accepted.
func (p *pass) startProblem(j *Job) (string, time.Duration) {
	w := p.workers[j.cluster]
	switch {
	case w == nil || !slices.Contains(j.clusters, j.cluster):
		return "the cluster is not in the MultiKueueConfig", 0
	case w.stateUnknown:
		return "", 0
	case p.now.Sub(j.nominated) >= p.StartTimeout:
		return fmt.Sprintf("it was not admitted within %s", p.StartTimeout), 0
	case w.unavailable != "":
		return w.unavailable, workerTimeout
	}
	h := p.histories[j.ID]
	if h.copies == nil {
		h.copies = map[string]string{}
	}
	for _, wl := range j.Workloads {
		there := w.workloads[nameOf(wl)]
		// The copy of an earlier attempt may still be reported, but it does not wait for nodes.
		if there.GetState() == StateWaiting && h.copies[there.Name] == "" {
			h.copies[there.Name] = there.Uid
		}
		switch {
		case there != nil && cmp.Or(h.copies[there.Name], there.Uid) != there.Uid:
			return "its admission check has timed out there", 0
		case there.GetState() == StateShort:
			return cmp.Or(there.Message, "it got no nodes"), shortageTimeout
		case there.GetState() == StateQueued && there.Message != "":
			return "it got no quota: " + there.Message, workerTimeout
		}
	}
	return "", 0
}

// assumeRoom takes the room that a job on its way is going to use: the worker's report has it as free until the job is admitted, also on the
// nodes that were launched for it. It reports whether the job still needs its reservation.
func (p *pass) assumeRoom(j *Job, w *worker) bool {
	coming := *j
	coming.Workloads = nil
	for _, wl := range j.Workloads {
		there := w.workloads[nameOf(wl)]
		if there.GetState() != StateAdmitted && (there != nil || wl.Status.ClusterName == nil) {
			coming.Workloads = append(coming.Workloads, wl)
		}
	}
	if len(coming.Workloads) == 0 {
		// Its nodes may have been surplus for long, so they would be reclaimed before its pods exist. Stock that it has not used is returned.
		return len(w.reservations[j.ID]) == 0 && j.starts(p.now)
	}
	h := cmp.Or(p.histories[j.ID], &history{})
	for _, o := range w.options(&coming) {
		if o.flavors == j.flavors {
			o.assume(j.nodes, h.launched, cmp.Or(h.end, timeline.Never))
		}
	}
	return true
}

// step is a decision with the machines to reserve, and those to keep.
type step struct {
	Decision
	reserve, keep machines
}

// choose decides about a waiting job, and takes its capacity.
func (p *pass) choose(j *Job) (s step) {
	h := p.histories[j.ID]
	h.problemSince = time.Time{}
	h.copies = nil
	options := p.options(j)
	s.Decision = Decision{Job: j, Reason: ReasonNoCapacity}
	switch {
	case len(options) > 0 && options[0].rejection == "":
		p.dispatch(&s, options[0])
	case !slices.ContainsFunc(options, func(o *option) bool { return o.worker.unavailable == "" }):
		s.Reason = ReasonWorkersAway
		s.Start = timeline.Unknown("no cluster takes jobs")
	default:
		p.wait(&s, options)
		p.waiting = append(p.waiting, options...)
	}
	if s.Reason != ReasonCollecting {
		h.start.Estimate = timeline.Estimate{}
	}
	for _, o := range options {
		s.Lines = append(s.Lines, strings.ReplaceAll(o.line(options[0]), "\n", " "))
	}
	return s
}

func (p *pass) dispatch(s *step, to *option) {
	h := p.histories[s.Job.ID]
	s.Reason = ReasonDispatched
	s.Cluster = to.worker.name
	s.Flavors = to.flavors
	s.Start = p.startOf(to)
	s.reserve = to.machines
	s.keep = to.worker.machinesFor(&to.placement)
	s.Nodes = to.selector(s.Job)
	h.launched = s.reserve
	h.end = s.Job.end(p.now.Add(p.launchOf(to)))
	to.assume(s.Nodes, h.launched, h.end)
	p.take(to.worker, s.reserve, time.Time{})
}

// wait lets a job that no option can carry collect machines, or keep empty nodes.
func (p *pass) wait(s *step, options []*option) {
	w := p.collector(s.Job)
	p.want(options)
	s.Start = timeline.Unknown("later jobs may overtake it until " + timeline.Format(w.EligibleAt()))
	if w.Eligible(p.now) {
		var c *collection
		c, s.Start = p.collect(s.Job, options)
		if c != nil {
			s.Reason = ReasonCollecting
			s.Cluster = c.worker.name
			s.keep = c.keep()
			s.reserve = c.reserve
			return
		}
	}
	if w.KeepsPlace(p.now) {
		if c := p.keep(options); c != nil {
			s.Cluster = c.worker.name
			s.keep = c.keep()
		}
	}
}

// available returns how many machines of a pool its worker could still get without its limits, for pods that end by the given time. A machine
// that is collected for another worker would not be back in time.
func (p *pass) available(w *worker, from *pool, end time.Time) int32 {
	if p.lenders[from.poolName] != w {
		end = timeline.Never
	}
	key := from.key()
	return min(p.free[from.poolName]-p.taken.EndingBy(end).Taken(key, ""), from.limit-w.taken.EndingBy(end).Taken(key, ""))
}

// take assumes machines of the stock and of the worker's limits. Jobs that end before lentUntil may use them meanwhile.
func (p *pass) take(w *worker, taken machines, lentUntil time.Time) {
	assumption := ledger.Assumption{Stock: taken.stock(), LendsUntil: lentUntil}
	p.taken.Assume(assumption)
	w.taken.Assume(assumption)
	for _, from := range w.pools {
		if len(from.limits) > 0 && taken[from.poolName] > 0 && !slices.Contains(w.charged, from) {
			w.charged = append(w.charged, from)
		}
	}
}

// withoutLoans returns the machines to reserve for a step. A job that collects leaves those that later jobs have borrowed.
func (p *pass) withoutLoans(s step) machines {
	if s.Reason != ReasonCollecting {
		return s.reserve
	}
	w := p.workers[s.Cluster]
	budget := p.limitsLeft(w, timeline.Never)
	for _, from := range w.pools {
		budget.Return(from.limits, s.reserve[from.poolName])
	}
	left := machines{}
	for _, from := range w.pools {
		allowed, _ := budget.Allows(from.limits, 0)
		borrowed := max(-p.available(w, from, timeline.Never), 0)
		if n := min(s.reserve[from.poolName]-borrowed, allowed); n > 0 {
			left[from.poolName] = n
			budget.Take(from.limits, 0, n)
		}
	}
	return left
}

// release returns reserved machines to the stock and to the worker's limits.
func (p *pass) release(w *worker, reserved machines) {
	for name, n := range reserved {
		p.free[name] += n
	}
	for _, from := range w.pools {
		w.left.Return(from.limits, reserved[from.poolName])
		if from.limit < math.MaxInt32 {
			from.limit += reserved[from.poolName]
		}
	}
}
