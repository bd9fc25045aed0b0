package dispatch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/harness/gangload"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

const (
	tick = 5 * time.Second
	// launchTime is that of BenchmarkGangs, and reclaimTime is how long an empty node stays.
	launchTime  = 2 * time.Minute
	reclaimTime = 40 * time.Second
)

// simulation stands for the workers and the autoscaler, in virtual time. Each pod needs a node, and each job one rack.
type simulation struct {
	*fleet
	// strict turns backfill off.
	strict   bool
	machines []*machine
	jobs     map[string]*simulatedJob
	// kept are the machines that are not reclaimed, by job.
	kept map[string]kept
	// idle is the time of empty nodes and of reserved machines that gangs have collected.
	idle time.Duration
	// late is by how many ticks the workers' reports are late. reports has those on their way, by cluster.
	late    int
	reports map[string][]*fleetpb.RoomReport
	// decided gets the result of each pass; it may be nil.
	decided func([]Release, []Decision)
}

type machine struct {
	cluster    string
	pool       *fleetpb.Pool
	ready      time.Time
	job        *simulatedJob
	emptySince time.Time
}

type kept struct {
	cluster  string
	machines []*fleetpb.PoolMachines
}

type simulatedJob struct {
	gangload.Gang
	workload *kueue.Workload
	// cluster is where it is sent, and nodes select its rack there.
	cluster string
	nodes   labels.Set
	// short: that worker has too few machines for it.
	short bool
	// shown are the starts that it was shown, and collected is whether it has collected with one.
	shown     []time.Time
	collected bool
	started   time.Time
}

// newSimulation has the stock of BenchmarkGangs.
func newSimulation(t *testing.T) *simulation {
	s := &simulation{fleet: newFleet(t), jobs: map[string]*simulatedJob{}, kept: map[string]kept{}, reports: map[string][]*fleetpb.RoomReport{}}
	s.offer("h100-east", "r1", 16, launchTime, 30, "east")
	s.offer("h100-west", "r2", 8, launchTime, 31, "west")
	s.views["west"].Pools[0].Total = 8
	s.offer("h100-central", "r3", 16, launchTime, 32, "east", "west")
	return s
}

func (s *simulation) play(load []gangload.Gang) {
	s.t.Helper()
	begin := s.now
	for ; len(load) > 0 || len(s.workloads) > 0; s.now = s.now.Add(tick) {
		if s.now.Sub(begin) > 24*time.Hour {
			s.t.Fatalf("%d jobs have not ended after a day", len(s.workloads))
		}
		for ; len(load) > 0 && load[0].Arrival <= s.now.Sub(begin); load = load[1:] {
			s.add(load[0])
		}
		for _, wl := range slices.Clone(s.workloads) {
			s.advance(s.jobs[wl.Name])
		}
		s.reclaim()
		s.report()
		s.dispatch()
	}
}

func (s *simulation) add(g gangload.Gang) {
	now := s.now
	wl := s.submitInRack(g.Name, g.Pods)
	s.now = now
	if g.Limit > 0 {
		wl.Spec.MaximumExecutionTimeSeconds = new(int32(g.Limit.Seconds()))
	}
	s.jobs[g.Name] = &simulatedJob{Gang: g, workload: wl}
}

// advance launches the machines of a job that was sent to a worker, admits it when they are Ready, and ends it.
func (s *simulation) advance(j *simulatedJob) {
	own := slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool { return m.job != j })
	switch {
	case j.cluster == "" || j.short:
	case len(own) == 0:
		s.launch(j)
	case j.started.IsZero() && !slices.ContainsFunc(own, func(m *machine) bool { return m.ready.After(s.now) }):
		j.started = s.now
		j.workload.Status.ClusterName = &j.cluster
		j.workload.Status.Conditions = append(j.workload.Status.Conditions,
			metav1.Condition{Type: kueue.WorkloadPodsReady, Status: metav1.ConditionTrue},
			metav1.Condition{Type: kueue.WorkloadAdmitted, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(s.now)})
	case !j.started.IsZero() && (s.now.Sub(j.started) >= j.Run || !s.now.Before(workloads.End(j.workload, s.now))):
		s.vacate(j)
		s.workloads = slices.DeleteFunc(s.workloads, func(wl *kueue.Workload) bool { return wl == j.workload })
	}
}

func (s *simulation) launch(j *simulatedJob) {
	v := s.views[j.cluster]
	left := j.Pods
	reservation := v.Reservations[slices.IndexFunc(v.Reservations, func(r *fleetpb.Reservation) bool { return r.Id == j.Name })]
	for _, row := range reservation.Machines {
		pool := v.Pools[slices.IndexFunc(v.Pools, func(p *fleetpb.Pool) bool { return p.Offering == row.Offering })]
		for range row.Count {
			s.machines = append(s.machines, &machine{cluster: j.cluster, pool: pool, ready: s.now.Add(launchTime), job: j})
			left--
		}
	}
	reservation.Machines = nil
	for _, m := range s.machines {
		if left > 0 && m.job == nil && m.cluster == j.cluster && hasLabels(m.pool.Shape.Labels, j.nodes) {
			m.job = j
			left--
		}
	}
	if left != 0 && s.late == 0 {
		s.t.Fatalf("%s was sent to %s, where it lacks %d machines", j.Name, j.cluster, left)
	}
	j.short = left != 0 // the report had nodes that are gone
	if j.short {
		s.vacate(j)
	}
}

func (s *simulation) vacate(j *simulatedJob) {
	for _, m := range s.machines {
		if m.job == j {
			m.job = nil
			m.emptySince = s.now
		}
	}
}

// reclaim returns the empty nodes that no job keeps to the stock.
func (s *simulation) reclaim() {
	keep := map[[2]string]int32{}
	for name, k := range s.kept {
		for _, row := range k.machines {
			keep[[2]string{k.cluster, row.Offering}] += row.Count
		}
		for _, m := range s.machines {
			if m.job == s.jobs[name] {
				keep[[2]string{m.cluster, m.pool.Offering}]--
			}
		}
	}
	s.machines = slices.DeleteFunc(s.machines, func(m *machine) bool {
		if m.job != nil {
			return false
		}
		key := [2]string{m.cluster, m.pool.Offering}
		keep[key]--
		if keep[key] >= 0 || s.now.Sub(m.emptySince) < reclaimTime {
			return false
		}
		s.free(m.pool.Offering, m.pool.Domain, 1)
		return true
	})
}

func (s *simulation) report() {
	for cluster, v := range s.views {
		var nodes []fit.Node
		states := map[string][]timeline.State{}
		for i, m := range s.machines {
			if m.cluster != cluster || m.ready.After(s.now) {
				continue
			}
			empty, _ := nodeOf(m.pool.Shape)
			empty.Name = fmt.Sprint(i)
			node := empty
			if m.job != nil && !m.job.started.IsZero() {
				node.Free = empty.Free.Clone()
				delete(node.Free, gpu)
				if end := workloads.End(m.job.workload, s.now); end != timeline.Never {
					states[node.Name] = []timeline.State{{Node: node}, {From: end, Node: empty}}
				}
			}
			nodes = append(nodes, node)
		}
		v.Room = &fleetpb.RoomReport{Complete: true, Queues: v.Room.Queues}
		v.Room.Nodes, _ = Nodes(nodes, states, nil)
		for _, wl := range s.workloads {
			if j := s.jobs[wl.Name]; j.cluster == cluster {
				state := StateAdmitted
				if j.short {
					state = StateShort
				} else if j.started.IsZero() {
					state = StateWaiting
				}
				v.Room.Workloads = append(v.Room.Workloads, &fleetpb.WorkerWorkload{Name: nameOf(wl), Uid: wl.Name, State: state})
			}
		}
		s.reports[cluster] = append(s.reports[cluster], v.Room)[max(len(s.reports[cluster])-s.late, 0):]
		v.Room = s.reports[cluster][0]
	}
}

func (s *simulation) dispatch() {
	jobs := Jobs(s.workloads, map[string][]string{"multikueue": {"east", "west"}}, s.now)
	for _, j := range jobs {
		j.strict = s.strict
	}
	releases, decisions := s.dispatcher.Decide(s.now, jobs, s.views)
	if s.decided != nil {
		s.decided(releases, decisions)
	}
	s.carryOut(releases, decisions)
	for _, r := range releases {
		delete(s.kept, r.ID)
	}
	for _, d := range decisions {
		j := s.jobs[d.Job.ID]
		if d.Reserve != nil {
			s.kept[j.Name] = kept{d.Cluster, d.Keep}
		}
		j.cluster = ""
		j.short = false
		if d.Reason == ReasonDispatched {
			j.cluster = d.Cluster
			j.nodes = d.Nodes
		}
		if d.Reason == ReasonCollecting {
			s.idle += tick * time.Duration(min(s.collected(d), j.Pods))
		}
		if text, known := strings.CutPrefix(d.Start, "it starts by "); known {
			at, err := time.Parse(time.RFC3339, strings.Fields(text)[0])
			if err != nil {
				s.t.Fatal(err)
			}
			j.shown = append(j.shown, at)
			j.collected = j.collected || d.Reason == ReasonCollecting
		}
	}
	for _, v := range s.views {
		for _, p := range v.Pools {
			if p.Free < 0 {
				s.t.Fatalf("%d more machines of %s are reserved than exist", -p.Free, p.Offering)
			}
		}
	}
}

// collected counts the empty nodes and the reserved machines of a job that collects.
func (s *simulation) collected(d Decision) (n int32) {
	for _, m := range s.machines {
		inRack := func(row *fleetpb.PoolMachines) bool {
			return row.Domain == m.pool.Shape.Labels[fleetv1alpha1.LabelRack]
		}
		if m.job == nil && slices.ContainsFunc(s.kept[d.Job.ID].machines, inRack) {
			n++
		}
	}
	for _, r := range s.views[d.Cluster].Reservations {
		for _, row := range r.Machines {
			if r.Id == d.Job.ID {
				n += row.Count
			}
		}
	}
	return n
}

// figures sums up simulations.
type figures struct {
	jobs, punctual, collectors, punctualCollectors, largest int
	idle, wait, largestWait                                 time.Duration
}

func (f *figures) add(s *simulation) {
	f.idle += s.idle
	for _, j := range s.jobs {
		punctual := 0
		if len(j.shown) > 0 && !j.started.After(j.shown[0]) {
			punctual = 1
		}
		wait := j.started.Sub(j.workload.CreationTimestamp.Time)
		f.jobs++
		f.punctual += punctual
		f.wait += wait
		if j.collected {
			f.collectors++
			f.punctualCollectors += punctual
		}
		if j.Pods == gangload.Largest {
			f.largest++
			f.largestWait += wait
		}
	}
}

func (f figures) String() string {
	return fmt.Sprintf("%d of %d jobs start by the first time shown, and %d of %d that collect; %.1f idle node-hours; mean wait %.1f min, of the largest %.1f min",
		f.punctual, f.jobs, f.punctualCollectors, f.collectors, f.idle.Hours(), f.wait.Minutes()/float64(f.jobs), f.largestWait.Minutes()/float64(f.largest))
}
