package bench

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

// BenchmarkThroughput measures how many Children a busyReconciler writes: with plain controller-runtime, and as one, three and nine
// members. Each process has five workers and the same cap on its CPU time: DROVER_BENCH_CAP percent of a core. The cap is so low that
// all sides fit on two cores. The coordinator and its webhook have no cap, and there are no admission policies.
//
// Each side has its own control plane, with 900 Parents in one namespace. All sides run at the same time, because other load on the
// machine changes the CPU time of a write. The log has a line for each side:
//
//   - the Children that its processes together have updated or replaced in a second;
//   - how much of their caps they have used. Well below 100%, something else has limited the result;
//   - the CPU time of each program for a Child. That of the members is their sum.
//
// The results are ratios of Children per second, and busy-%, the CPU load of the machine.
func BenchmarkThroughput(b *testing.B) {
	ctrllog.SetLogger(logr.Discard())
	for _, work := range []busyWork{updateChild, replaceChild} {
		b.Run(string(work), func(b *testing.B) { compareCapped(b, work) })
	}
}

func compareCapped(b *testing.B, work busyWork) {
	share := float64(size("DROVER_BENCH_CAP", 1)) / 100
	plain := startCappedSide(b, "plain", 1, memberConfig{Load: work, Plain: true})
	one := startCappedSide(b, "one", 1, memberConfig{Load: work})
	three := startCappedSide(b, "three", 3, memberConfig{Load: work})
	nine := startCappedSide(b, "nine", 9, memberConfig{Load: work})
	sides := []*cappedSide{plain, one, three, nine}
	for _, s := range sides {
		s.capMembers(share)
		s.gate(true)
	}
	pause(2 * gatePoll) // until the queues are full

	idleBefore, allBefore := processorTime(b)
	for _, s := range sides {
		s.first = s.readCounters()
	}
	pause(time.Duration(size("DROVER_BENCH_SECONDS", 60)) * time.Second)
	for _, s := range sides {
		s.last = s.readCounters()
		s.gate(false)
	}
	idle, all := processorTime(b)

	for _, s := range sides {
		b.Log(s.summary(share))
	}
	b.ReportMetric(one.rate()/plain.rate(), "one/plain")
	b.ReportMetric(three.rate()/plain.rate(), "three/plain")
	b.ReportMetric(nine.rate()/plain.rate(), "nine/plain")
	b.ReportMetric(three.rate()/one.rate(), "three/one")
	b.ReportMetric(nine.rate()/one.rate(), "nine/one")
	b.ReportMetric(100*(1-(idle-idleBefore)/(all-allBefore)), "busy-%")
	b.ReportMetric(0, "ns/op")
}

// A cappedSide is one side of the comparison, with its counters at both ends of the measurement.
type cappedSide struct {
	*shardedRig
	name        string
	first, last counters
}

// startCappedSide returns when each Parent has a Child. The Gate is still closed.
func startCappedSide(b *testing.B, name string, members int, config memberConfig) *cappedSide {
	r := startSharded(b, rigOptions{virtualNodes: 1000, webhook: !config.Plain, noCoordinator: config.Plain})
	r.gate(false)
	config.QPS = -1
	config.Workers = 5
	for i := range members {
		config.Name = fmt.Sprintf("%s-%s-%d", config.Load, name, i)
		r.join(config)
	}
	b.Cleanup(r.stopMembers) // a member that is killed writes no profile
	if !config.Plain {
		r.quiet(members)
		r.narrowed()
	}
	r.populate(size("DROVER_BENCH_OBJECTS", 900), false)
	r.awaitChildren()
	return &cappedSide{shardedRig: r, name: name}
}

func (s *cappedSide) seconds() float64 { return s.last.at.Sub(s.first.at).Seconds() }

func (s *cappedSide) children() float64 { return float64(s.last.writes - s.first.writes) }

func (s *cappedSide) rate() float64 { return s.children() / s.seconds() }

func (s *cappedSide) cpuOf(program string) float64 { return s.last.cpu[program] - s.first.cpu[program] }

func (s *cappedSide) summary(share float64) string {
	allowed := share * s.seconds() * float64(len(s.members))
	line := fmt.Sprintf("%s: %.1f Children a second, with %.0f%% of the cap", s.name, s.rate(), 100*s.cpuOf("members")/allowed)
	for _, program := range slices.Sorted(maps.Keys(s.last.cpu)) {
		line += fmt.Sprintf("; %s %.2f ms", program, 1000*s.cpuOf(program)/s.children())
	}
	return line
}

// awaitChildren waits until each Parent has a Child.
func (r *shardedRig) awaitChildren() {
	r.b.Helper()
	poller := polling.Poller{Interval: time.Second, Timeout: waitTimeout}
	poller.Until(r.b, "each Parent has a Child", func(context.Context) error {
		for name, m := range r.members {
			if !m.process.Running() {
				return polling.Abort(fmt.Errorf("%s has ended:\n%s", name, process.Tail(m.process.LogFile(), 10)))
			}
		}
		children := r.count()
		return polling.Expect(children >= r.parents, fmt.Sprintf("%d Children", children))
	})
}

// capMembers caps each member until the benchmark ends.
func (r *shardedRig) capMembers(share float64) {
	var caps sync.WaitGroup
	r.b.Cleanup(caps.Wait)
	for _, m := range r.members {
		caps.Go(func() {
			if err := capCPU(r.b.Context(), m.process, share); err != nil {
				r.b.Errorf("capping %s: %v", m.process.Name, err)
			}
		})
	}
}

// counters are the totals at one moment.
type counters struct {
	at     time.Time
	writes int
	cpu    map[string]float64
}

func (r *shardedRig) readCounters() counters {
	r.b.Helper()
	c := counters{at: time.Now(), cpu: r.cpuByProgram()}
	var children v1alpha1.ChildList
	if err := r.client.List(r.b.Context(), &children); err != nil {
		r.b.Fatal(err)
	}
	byParent := map[string]int{}
	for _, child := range children.Items {
		parent := child.Labels[labelParent]
		byParent[parent] = max(byParent[parent], writesOf(child)) // a Parent has two during a replacement
	}
	for _, writes := range byParent {
		c.writes += writes
	}
	return c
}
