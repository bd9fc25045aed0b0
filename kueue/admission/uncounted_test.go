package admission

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/kueue/internal/booking"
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
func TestALaunchKeepsItsStockWhileTheCountLags(t *testing.T) {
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
				l.after(settle)
				l.is("one", []string{ReasonCapacityShort, ReasonCapacityPromised}[spare], 0, keepsQuota)
			})
		}
	}
}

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

// The autoscaler has reclaimed two empty nodes on which the launch counted. Their machines return to the stock one by one.
func TestALaunchThatLosesNodesKeepsTheStock(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 2, podGroup("gang", 4))
	l.ready(2)
	l.pass()
	l.acknowledge()
	l.remove(h100("n1"))
	l.remove(h100("n2"))
	l.submit(reservedFor("late", 1, 0))
	for _, happens := range []func(){
		func() { l.count(3) },
		func() { l.restart() },
		func() { l.count(4) },
		func() { l.launch("gang", 4, fleetv1alpha1.UpcomingNodeProvisioning) },
		func() { l.count(1) },
	} {
		happens()
		l.pass()
		l.is("gang", ReasonProvisioning, 4, keepsQuota)
		l.is("late", ReasonCapacityShort, 0, keepsQuota)
	}
}

func TestACountThatAnotherClusterLowersDoesNotShowALaunch(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 4, podGroup("gang", 2))
	l.pass()
	l.acknowledge()
	l.count(2)
	l.pass()
	l.launch("gang", 2, fleetv1alpha1.UpcomingNodeProvisioning)
	l.submit(reservedFor("late", 1, 0))
	l.is("late", ReasonCapacityShort, 0, keepsQuota)
}

// With a launch of its own, the workload of the higher priority would be first in the order, and take the gang's Ready node.
func TestStandingRequestsDoNotBecomeALaunchOnStockThatIsUsed(t *testing.T) {
	l := newTimeline(t, provisionMode, exact, 2, reservedFor("first", 3, 0))
	l.ready(1)
	l.pass()
	l.submit(prioritized(reservedFor("urgent", 1, 0)))
	l.acknowledge()
	l.launch("first", 2, fleetv1alpha1.UpcomingNodeProvisioning)
	for range 2 {
		l.pass()
		l.is("first", ReasonProvisioning, 3, keepsQuota)
		l.is("urgent", ReasonCapacityShort, 1, keepsQuota)
	}
}

func TestALaunchOfTheClassKeepsItsStock(t *testing.T) {
	gang := podGroup("gang", 2)
	ofClass(gang)
	l := newTimeline(t, defaultSpec, exact, 2, gang)
	booking.SetAsker(l.claims, func(context.Context, *booking.Cluster) ([]booking.Question, error) { return l.questions("gang"), nil })
	l.ask("gang")
	l.after(time.Minute) // a pass of the check, in which nothing waits
	l.ready(2)
	l.submit(reservedFor("late", 1, 0))
	l.is("late", ReasonCapacityShort, 0, keepsQuota)
}

func TestAWorkloadWhoseStockIsInDoubtNeitherMovesNorTimesOut(t *testing.T) {
	r := newFlavorRig(t, fleetv1alpha1.CapacityCheckConfigSpec{Timeout: &metav1.Duration{}}, 3, 9, 0)
	r.submit("gang", 2, func(wl *kueue.Workload) { wl.Spec.PodSets = podGroup("gang", 2).Spec.PodSets })
	r.pass()
	for _, name := range []string{"n1", "n2"} {
		node := h100(name)
		node.Labels["type"] = "a"
		r.create(node)
	}
	r.stock("a", 1, "")
	r.submit("late", 1)
	r.settle("late")
	r.expect("late", kueue.CheckStatePending, "another launch may just have used the available nodes")
	r.wait(settle)
	r.pass()
	r.expect("late", kueue.CheckStateReady, "1 × a")
}
