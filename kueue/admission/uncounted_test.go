package admission

import (
	"slices"
	"strings"
	"testing"
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// orders returns the permutations of the names, without repetitions.
func orders(names ...string) (out [][]string) {
	if len(names) == 0 {
		return [][]string{nil}
	}
	for i, name := range names {
		if slices.Index(names, name) == i {
			for _, rest := range orders(slices.Delete(slices.Clone(names), i, i+1)...) {
				out = append(out, append([]string{name}, rest...))
			}
		}
	}
	return out
}

// The gang has one Ready node, and launches two. A later workload gets what the stock has besides, in whatever order the launch is seen.
func TestALaunchKeepsItsStockUntilTheCountHasFallen(t *testing.T) {
	for _, order := range orders("count", "count", "upcoming", "Ready") {
		for spare := range int32(2) {
			t.Run(strings.Join(order, " ")+[]string{"", ", a spare node"}[spare], func(t *testing.T) {
				count := 2 + spare
				l := newTimeline(t, defaultSpec, exact, count, podGroup("gang", 3))
				l.ready(1)
				l.pass()
				l.acknowledge()
				l.submit(reservedFor("late", 1+spare, 0))
				events := map[string]func(){
					"count":    func() { count--; l.count(count) },
					"upcoming": func() { l.launch("gang", 1, fleetv1alpha1.UpcomingNodeProvisioning) },
					"Ready":    func() { l.ready(1) },
				}
				for _, name := range order {
					events[name]()
					l.pass()
					l.is("gang", ReasonProvisioning, 3, keepsQuota)
					l.is("late", ReasonCapacityShort, 0, keepsQuota)
				}
				l.submit(reservedFor("one", 1, 0))
				l.is("one", []string{ReasonCapacityShort, ReasonCapacityPromised}[spare], 0, keepsQuota)
			})
		}
	}
}

// A count need not fall: other machines may return to the stock at the same time.
func TestAnAdmittedLaunchKeepsItsStockForAMoment(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 2, podGroup("gang", 2))
	l.pass()
	l.acknowledge()
	l.after(time.Second)
	l.ready(2)
	l.submit(reservedFor("late", 1, 0))
	l.is("gang", ReasonNodesReady, 2, keepsQuota)
	l.is("late", ReasonCapacityShort, 0, keepsQuota)
	if again := l.pass().RequeueAfter; again != settle {
		t.Errorf("the next pass comes after %s, expected %s", again, settle)
	}
	l.after(settle)
	l.is("late", ReasonCapacityPromised, 0, keepsQuota)
}

// The autoscaler has reclaimed an empty node on which the launch counted. Its machine returns to the stock a moment later.
func TestALaunchThatLosesANodeKeepsItsStock(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 1, podGroup("gang", 2))
	l.ready(1)
	l.pass()
	l.acknowledge()
	l.remove(h100("n1"))
	l.submit(reservedFor("late", 1, 0))
	for _, happens := range []func(){
		func() {},
		func() { l.count(2) },
		func() { l.launch("gang", 2, fleetv1alpha1.UpcomingNodeProvisioning) },
		func() { l.count(1) },
	} {
		happens()
		l.pass()
		l.is("gang", ReasonProvisioning, 2, keepsQuota)
		l.is("late", ReasonCapacityShort, 0, keepsQuota)
	}
}

// The nodes of one launch must not stand for those of another, whichever the autoscaler serves first.
func TestTwoLaunchesKeepTheirStock(t *testing.T) {
	for _, order := range [][]string{{"a", "b"}, {"b", "a"}} {
		l := newTimeline(t, defaultSpec, exact, 4, podGroup("a", 2), podGroup("b", 2))
		l.pass()
		l.acknowledge()
		l.submit(reservedFor("late", 1, 0))
		for i, name := range order {
			l.launch(name, 2, fleetv1alpha1.UpcomingNodeProvisioning)
			l.pass()
			l.is("late", ReasonCapacityShort, 0, keepsQuota)
			l.count(int32(2 - 2*i))
			l.pass()
			l.is("late", ReasonCapacityShort, 0, keepsQuota)
		}
		l.count(1)
		l.pass()
		l.is("late", ReasonCapacityPromised, 0, keepsQuota)
	}
}
