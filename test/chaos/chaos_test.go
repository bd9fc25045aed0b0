package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/resourceversion"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/test/chaos/merge"
	"github.com/drover-sh/drover/test/chaos/recording"
)

// bound is the longest time that a Parent may wait for a reconcile after a fault. Most of it is the start of an API
// server on a slow machine.
const bound = 45 * time.Second

// chaosBegins is the record in the history that marks the first fault.
const chaosBegins = "chaos begins"

// settings are read from the environment.
type settings struct {
	length  time.Duration
	parents int
	seed    uint64
}

func settingsOf(t *testing.T) settings {
	t.Helper()
	s := settings{length: 2 * time.Minute, parents: 500, seed: rand.Uint64()}
	for name, parse := range map[string]func(string) error{
		"DROVER_CHAOS":         func(v string) (err error) { s.length, err = time.ParseDuration(v); return err },
		"DROVER_CHAOS_PARENTS": func(v string) (err error) { s.parents, err = strconv.Atoi(v); return err },
		"DROVER_CHAOS_SEED":    func(v string) (err error) { s.seed, err = strconv.ParseUint(v, 10, 64); return err },
	} {
		if v := os.Getenv(name); v != "" {
			if err := parse(v); err != nil {
				t.Fatalf("environment variable %s: %v", name, err)
			}
		}
	}
	t.Logf("DROVER_CHAOS_SEED=%d DROVER_CHAOS=%s DROVER_CHAOS_PARENTS=%d", s.seed, s.length, s.parents)
	return s
}

// With the exclusive handoff, no fault violates an invariant, and in the end each Parent has its Child, also an adopted one.
func TestChaosExclusive(t *testing.T) {
	s := settingsOf(t)
	c := start(t, options{handoff: lbv1alpha1.HandoffExclusive, members: 5, coordinators: 2})
	c.injectFaults(s)
	c.quiet()
	records := c.history()
	c.report(records, check(records))
	steps := 0
	for _, r := range records {
		if r.InTransit && r.Actor == history.Reconciler {
			steps++
		}
	}
	t.Logf("%d writes for transfers", steps)
	if steps == 0 {
		t.Error("no Parent has adopted a Child of another Virtual Node")
	}
}

// report fails the test if there are violations, and shows the first three of each invariant.
func (c *cluster) report(records []history.Record, violations []history.Violation) {
	c.t.Helper()
	count := make(map[history.Invariant]int)
	for _, v := range violations {
		count[v.Invariant]++
		if count[v.Invariant] <= 3 {
			c.t.Errorf("%s\n%s", v, around(records, v))
		}
	}
	if len(count) > 0 {
		c.t.Errorf("violations of each invariant: %v", count)
	}
}

// With the eventual handoff, a new member starts on objects that the previous owner still reconciles, and the checker finds it.
// Otherwise it would also miss an overlap in TestChaosExclusive. The reconciles do not end, so the overlap does not depend on timing.
func TestChaosEventualOverlaps(t *testing.T) {
	const objects = 64 // about half of them move
	c := start(t, options{handoff: lbv1alpha1.HandoffEventual, members: 1, coordinators: 1, work: time.Hour, workers: objects})
	reconciles := func(m *member, least int) func(context.Context) error {
		return func(context.Context) error {
			lines, err := recording.Load(m.record(m.life()))
			if n := countOf(lines, history.Started); err == nil && n < least {
				return fmt.Errorf("%s has started %d reconciles", m.name, n)
			}
			return err
		}
	}
	newUsers(c, 1).create(objects)
	c.eventually("the first member reconciles all Parents", reconciles(c.members[0], objects))
	c.members = append(c.members, c.newMember(1))
	c.eventually("the second member reconciles a Parent", reconciles(c.members[1], 1))

	violations := check(c.history())
	if !slices.ContainsFunc(violations, func(v history.Violation) bool {
		return v.Invariant == history.I1 && strings.Contains(v.Message, "has been reconciling since")
	}) {
		t.Errorf("the checker has not found that two members reconcile one Parent; it found: %v", violations[:min(10, len(violations))])
	}
}

// injectFaults changes objects and injects faults, and waits until the cluster has recovered.
func (c *cluster) injectFaults(s settings) {
	c.t.Helper()
	u := newUsers(c, s.seed)
	f := newFaults(c, s.seed)
	u.create(s.parents)
	c.eventually("the Virtual Nodes are evenly assigned", func(ctx context.Context) error { return c.settled(ctx, len(c.members)) })
	c.eventually("every Parent has its Child", c.complete)
	c.note("", chaosBegins)

	ctx, cancel := context.WithTimeout(c.t.Context(), s.length)
	defer cancel()
	var wait sync.WaitGroup
	wait.Go(func() { u.run(ctx, 20*time.Millisecond) })
	f.run(ctx)
	wait.Wait()
	c.note("", "chaos ends")
	c.t.Logf("faults: %v", f.counts)

	c.eventually("the Virtual Nodes are evenly assigned again", func(ctx context.Context) error { return c.settled(ctx, len(c.members)) })
	c.eventually("every Parent has exactly one Child", c.complete)
	for i, line := range c.denied(f.restarts) {
		if i < 5 {
			c.t.Errorf("missing permission: %s", line)
		}
	}
}

// quiet waits until all reconciles must have happened since the last fault.
func (c *cluster) quiet() {
	c.t.Helper()
	end := time.Now()
	c.eventually("there was no change for longer than the bound", func(ctx context.Context) error {
		if quiet := min(c.store.quietFor(), time.Since(end)); quiet < bound+2*time.Second {
			return fmt.Errorf("no change for %s", quiet)
		}
		return c.settled(ctx, len(c.members))
	})
}

// history records the contents of the members' caches, stops all processes, and merges all records.
func (c *cluster) history() []history.Record {
	c.t.Helper()
	for _, m := range c.members {
		m.signal(syscall.SIGUSR1)
	}
	c.eventually("all members have recorded the contents of their caches", func(context.Context) error {
		for _, m := range c.members {
			lines, err := recording.Load(m.record(m.life()))
			if err != nil {
				return err
			}
			if n := countOf(lines, history.Snapshot); n != 2 {
				return fmt.Errorf("%s has recorded %d resources", m.name, n)
			}
		}
		return nil
	})
	c.ending.Store(true)
	for _, m := range c.members {
		m.kill() // everything is recorded, so no handoff is needed
	}
	if err := c.group.StopProcesses(20 * time.Second); err != nil {
		c.t.Fatal(err)
	}
	var files [][]recording.Line
	paths, _ := filepath.Glob(c.path("*.jsonl"))
	for _, path := range paths {
		lines, err := recording.Load(path)
		if err != nil {
			c.t.Fatal(err)
		}
		files = append(files, lines)
	}
	changes, err := c.store.all()
	if err != nil {
		c.t.Fatal(err)
	}
	records := merge.History(files, changes)
	out, err := os.Create(c.path("history"))
	if err != nil {
		c.t.Fatal(err)
	}
	defer out.Close()
	if err := history.Write(out, records); err != nil {
		c.t.Fatal(err)
	}
	c.t.Logf("%d records of %d files and %d changes; %v", len(records), len(files), len(changes), tally(records))
	return records
}

func countOf(lines []recording.Line, kind history.Kind) (n int) {
	for _, l := range lines {
		if l.Record != nil && l.Record.Kind == kind {
			n++
		}
	}
	return n
}

func tally(records []history.Record) map[history.Kind]int {
	n := make(map[history.Kind]int)
	for _, r := range records {
		n[r.Kind]++
	}
	return n
}

// check returns the violations, except for slow reconciles of the Parents that were created at the start.
func check(records []history.Record) []history.Violation {
	begin := slices.IndexFunc(records, func(r history.Record) bool { return r.What == chaosBegins })
	violations := history.Check(records, history.Options{
		Compare: func(a, b sharding.Version) (int, error) {
			return resourceversion.CompareResourceVersion(string(a), string(b))
		},
		Roots: []sharding.Resource{parents}, Bound: bound,
	})
	return slices.DeleteFunc(violations, func(v history.Violation) bool { return v.Invariant == history.I4 && v.Index < begin })
}

// around returns the last records before a violation about the same object, Virtual Nodes or session.
func around(records []history.Record, v history.Violation) string {
	if v.Index >= len(records) {
		return ""
	}
	at := records[v.Index]
	var lines []string
	for i := v.Index; i >= 0 && len(lines) < 25; i-- {
		r := records[i]
		same := r.Kind == history.Changed || (at.Object != "" && r.Object == at.Object) ||
			((r.Kind == history.Granted || r.Kind == history.Released) && (r.VNs.Has(at.VN) || !r.VNs.Intersect(at.VNs).Empty())) ||
			(r.Kind == history.SessionEnded && r.Session == at.Session)
		if same {
			r.VNs = nil
			lines = append(lines, "    "+r.String())
		}
	}
	return strings.Join(lines, "\n")
}
