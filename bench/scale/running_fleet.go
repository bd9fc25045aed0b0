package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/scale/internal/load"
)

// cycle is the number of periods after which the changes of a fleet's script repeat. Its clusters start at all positions of the first cycle.
const cycle = 10

// fleetLoad describes clusters that replay one script.
type fleetLoad struct {
	script   *load.Script
	clusters int
	// perConnection is how many clusters share a connection. subscribes: they read their feeds.
	perConnection int
	subscribes    bool
	// joining is how many clusters send their first roll-up at a time.
	joining int
}

// runningFleet is an autoscaler with its clusters.
type runningFleet struct {
	*server
	period time.Duration
	// managers are those that have joined.
	managers []*manager
}

// startFleet starts an autoscaler that has all clusters in its store, and lets them join for at most joinLimit. Then they repeat their
// roll-ups, evenly distributed over the period. The caller has to call stop.
func (b *bench) startFleet(ctx context.Context, version side, l fleetLoad, joinLimit time.Duration) (*runningFleet, error) {
	joinBy := time.Now().Add(joinLimit)
	ids := make([]string, l.clusters)
	for i := range ids {
		ids[i] = clusterID(i)
	}
	s, err := startServer(ctx, version, configv1alpha1.PolicyConfig{}, l.script, ids)
	if err != nil {
		return nil, err
	}
	f := &runningFleet{server: s, period: b.period}
	if err := f.join(ids, l, joinBy); err != nil {
		s.stop()
		return nil, fmt.Errorf("%s: %w", version.name, err)
	}
	return f, nil
}

func (f *runningFleet) join(ids []string, l fleetLoad, by time.Time) error {
	var joining errgroup.Group
	joining.SetLimit(l.joining)
	var conn *grpc.ClientConn
	epoch := time.Now().Add(-f.period)
	for i, id := range ids {
		if time.Now().After(by) || f.err() != nil {
			break
		}
		if i%l.perConnection == 0 {
			next, err := f.dial()
			if err != nil {
				return errors.Join(err, joining.Wait())
			}
			conn = next
		}
		m := newManager(f.server, conn, id, l.script, f.period)
		for range i * 7 % cycle { // a small fleet gets early and late positions, too
			m.replay.Advance()
		}
		f.managers = append(f.managers, m)
		joining.Go(func() error { return joinOne(m, l.subscribes, epoch.Add(phase(i, f.period))) })
	}
	err := joining.Wait()
	if err := cmp.Or(f.err(), err); err != nil { // the end of the server is the cause of other errors
		return err
	}
	if len(f.managers) == 0 {
		return errors.New("no cluster has joined in time")
	}
	return nil
}

// phase returns when in the period a cluster sends. The golden ratio distributes any number of clusters evenly.
func phase(index int, period time.Duration) time.Duration {
	return time.Duration(float64(index)*0.6180339887*float64(period)) % period
}

// joinOne sends the first roll-up. With a feed, it waits for the first plan.
func joinOne(m *manager, subscribes bool, phase time.Time) error {
	ctx := m.server.ctx
	if err := m.send(ctx); err != nil {
		return fmt.Errorf("sending the first roll-up of %s: %w", m.cluster, err)
	}
	m.start(m.nextAfter(phase))
	if subscribes {
		m.subscribe()
		await(ctx, calmLimit, func() bool { return m.holds((*history).planned) })
	}
	return nil
}

// activate lets the first n clusters change, and pauses the others.
func (f *runningFleet) activate(n int) []*manager {
	for _, m := range f.managers[:n] {
		m.setMode(changing)
	}
	for _, m := range f.managers[n:] {
		m.setMode(paused)
	}
	return f.managers[:n]
}

// anyIs reports whether the history of one of the managers meets a condition.
func anyIs(managers []*manager, condition func(*history) bool) bool {
	return slices.ContainsFunc(managers, func(m *manager) bool { return m.holds(condition) })
}

// round is a measurement of a fleet.
type round struct {
	usage
	length time.Duration
	// acknowledgements and launches are how long they took. missing is the number of pods without a launch, and failures that of failed calls.
	acknowledgements, launches []time.Duration
	missing, failures          int
}

// measure lets n clusters change for some periods.
func (f *runningFleet) measure(n, periods int) (round, error) {
	active := f.activate(n)
	r := round{length: time.Duration(periods) * f.period}
	start := time.Now()
	measured := window{start: start, end: start.Add(r.length)}
	used, err := f.usageDuring(r.length)
	if err != nil {
		return r, err
	}
	r.usage = used
	f.awaitLaunches(active, measured)
	launches, err := f.launches()
	for _, m := range active {
		m.with(func(h *history) { r.add(h, measured, launches) })
	}
	return r, errors.Join(err, f.err())
}

// awaitLaunches waits for those of the pods that became pending in a window, for at most a period.
func (f *runningFleet) awaitLaunches(managers []*manager, w window) {
	await(f.ctx, f.period, func() bool {
		return !anyIs(managers, func(h *history) bool { return h.waits() && w.has(h.pods[len(h.pods)-1].since) })
	})
}

func (r *round) add(h *history, measured window, launches map[string]time.Time) {
	took, missing := h.launchTimes(measured, launches)
	r.launches = append(r.launches, took...)
	r.missing += missing
	r.failures += measured.count(h.failures)
	for _, c := range h.rollUps {
		if measured.has(c.start) {
			r.acknowledgements = append(r.acknowledgements, c.took)
		}
	}
}

// late returns how many pods have not got their launch before their cluster's next roll-up was due.
func (r *round) late(period time.Duration) int {
	n := r.missing
	for _, took := range r.launches {
		if took >= period {
			n++
		}
	}
	return n
}

func (r *round) hasBacklog(period time.Duration) bool { return r.failures > 0 || r.late(period) > 0 }

func (r *round) backlog(period time.Duration) string {
	if !r.hasBacklog(period) {
		return "none"
	}
	return fmt.Sprintf("%d late launches, %d failed calls", r.late(period), r.failures)
}

// cores returns those that the autoscaler and the benchmark itself have used.
func (r *round) cores() string {
	return fmt.Sprintf("%.2f, %.2f", r.cpu/r.length.Seconds(), r.driverCPU/r.length.Seconds())
}

// recovery has the times from the kill of the autoscaler.
type recovery struct {
	// After took, each cluster has an acknowledged roll-up and a plan from the new process, and no pod has waited for longer than a
	// period. Unless complete is set, the time has run out before.
	took     time.Duration
	complete bool
	// launches are those of the pods that are pending at the kill, or in their cluster's next roll-up. missing counts those without one.
	launches []time.Duration
	missing  int
}

func (r *recovery) add(h *history, firstPeriod window, launches map[string]time.Time) {
	for _, pod := range h.pods {
		switch at, launched := launches[pod.machine]; {
		case !pod.since.Before(firstPeriod.end):
		case !launched:
			r.missing++
		case at.After(firstPeriod.start):
			r.launches = append(r.launches, at.Sub(firstPeriod.start))
		}
	}
}

// recover kills the autoscaler while n clusters change, and starts another one.
func (f *runningFleet) recover(n int, limit time.Duration) (r recovery, err error) {
	active := f.activate(n)
	killed := time.Now()
	if err := f.restart(); err != nil {
		return r, err
	}
	restarted := time.Now()
	behind := func(h *history) bool {
		acknowledged := h.rollUps[len(h.rollUps)-1].start.After(restarted)
		overdue := h.waits() && time.Since(h.pods[len(h.pods)-1].since) >= f.period
		return !acknowledged || h.plannedFeedSince.Before(restarted) || overdue
	}
	r.complete = await(f.ctx, limit, func() bool { return !anyIs(active, behind) })
	r.took = time.Since(killed)
	firstPeriod := window{start: killed, end: killed.Add(f.period)}
	if r.complete {
		f.awaitLaunches(active, firstPeriod)
	}
	launches, err := f.launches()
	for _, m := range active {
		m.with(func(h *history) { r.add(h, firstPeriod, launches) })
	}
	return r, errors.Join(err, f.err())
}

// surplusLaunches returns how many more machines were launched than pods have needed one.
func (f *runningFleet) surplusLaunches() (int, error) {
	launches, err := f.launches()
	n := len(launches)
	for _, m := range f.managers {
		m.with(func(h *history) { n -= len(h.pods) })
	}
	return max(0, n), err
}
