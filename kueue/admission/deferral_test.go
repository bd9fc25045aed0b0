package admission

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/flavors"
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
					l.is("gang", assess.ReasonProvisioning, 3, keepsQuota)
					l.is("late", assess.ReasonCapacityShort, 0, keepsQuota)
				}
				l.submit(reservedFor("one", 1, 0))
				l.after(settle)
				l.is("one", []string{assess.ReasonCapacityShort, assess.ReasonCapacityPromised}[spare], 0, keepsQuota)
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
	l.is("gang", assess.ReasonNodesReady, 2, keepsQuota)
	l.is("late", assess.ReasonCapacityShort, 0, keepsQuota)
	if again := l.pass().RequeueAfter; again != settle {
		t.Errorf("the next pass comes after %s, expected %s", again, settle)
	}
	l.after(settle)
	l.is("late", assess.ReasonCapacityPromised, 0, keepsQuota)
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
		l.is("gang", assess.ReasonProvisioning, 4, keepsQuota)
		l.is("late", assess.ReasonCapacityShort, 0, keepsQuota)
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
	l.is("late", assess.ReasonCapacityShort, 0, keepsQuota)
}

// With a launch of its own, the workload of the higher priority would be first in the order, and take the gang's Ready node.
func TestUnconditionalRequestsDoNotBecomeALaunchOnStockThatIsUsed(t *testing.T) {
	l := newTimeline(t, provisionMode, exact, 2, reservedFor("first", 3, 0))
	l.ready(1)
	l.pass()
	l.submit(prioritized(reservedFor("urgent", 1, 0)))
	l.acknowledge()
	l.launch("first", 2, fleetv1alpha1.UpcomingNodeProvisioning)
	for range 2 {
		l.pass()
		l.is("first", assess.ReasonProvisioning, 3, keepsQuota)
		l.is("urgent", assess.ReasonCapacityShort, 1, keepsQuota)
	}
}

func TestALaunchOfTheClassKeepsItsStock(t *testing.T) {
	gang := podGroup("gang", 2)
	ofClass(gang)
	l := newTimeline(t, defaultSpec, exact, 2, gang)
	l.ask("gang")
	l.after(time.Minute)
	l.ready(2)
	l.submit(reservedFor("late", 1, 0))
	l.is("late", assess.ReasonCapacityShort, 0, keepsQuota)
	l.after(settle)
	l.is("late", assess.ReasonCapacityPromised, 0, keepsQuota)
}

// justLaunched has a gang admitted on two new nodes of a flavor, whose count is unchanged.
func (r *flavorRig) justLaunched(flavor string) {
	r.t.Helper()
	r.submit("gang", 2, annotated(flavors.AnnotationAllowed, flavor), func(wl *kueue.Workload) { wl.Spec.PodSets = podGroup("gang", 2).Spec.PodSets })
	r.pass()
	for _, name := range []string{"n1", "n2"} {
		node := h100(name)
		node.Labels["type"] = flavor
		r.create(node)
	}
	r.acknowledge()
	r.pass()
	r.expect("gang", kueue.CheckStateReady, "2 nodes are Ready")
}

func TestAWorkloadWhoseStockIsUnconfirmedNeitherMovesNorTimesOut(t *testing.T) {
	r := newFlavorRig(t, fleetv1alpha1.CapacityCheckConfigSpec{Timeout: &metav1.Duration{}}, 3, 9, 0)
	r.justLaunched("a")
	r.stock("a", 1, "")
	r.submit("late", 1)
	r.settle("late")
	r.expect("late", kueue.CheckStatePending, doubtedText)
	r.wait(settle)
	r.pass()
	r.expect("late", kueue.CheckStateReady, "1 × a")
}

func TestNoWorkloadMovesForStockThatIsUnconfirmed(t *testing.T) {
	for _, timeout := range []time.Duration{0, time.Hour} { // with 0, it is in a back-off meanwhile
		r := newFlavorRig(t, fleetv1alpha1.CapacityCheckConfigSpec{Timeout: &metav1.Duration{Duration: timeout}}, 0, 2, 9)
		r.justLaunched("b")
		r.submit("late", 1)
		r.settle("late")
		r.considered("late", "flavor a: needs 1", "flavor b: has capacity, but "+doubtedText, "flavor c: has capacity")
		r.stock("b", 0, "")
		r.settle("late")
		r.expect("late", kueue.CheckStateReady, "1 × c")
	}
}

func TestAVariantKeepsItsLaunchWhileTheStockOfAnotherIsUnconfirmed(t *testing.T) {
	r := newFlavorRig(t, provisionMode, 4, 0, 0)
	for _, flavor := range threeFlavors {
		r.submitVariant(flavor)
	}
	r.settle(threeFlavors...)
	r.acknowledge()
	r.pass()
	r.wait(settle)
	r.pass()
	r.stock("b", 4, "")
	r.submit("other", 4, annotated(flavors.AnnotationAllowed, "b"), func(wl *kueue.Workload) { prioritized(wl) })
	r.pass()
	r.expect("a", kueue.CheckStatePending, "acknowledged 4 of 4 requests; the autoscaler launches no more nodes")
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		node := h100(name)
		node.Labels["type"] = "b"
		r.create(node)
	}
	r.pass()
	r.expect("a", kueue.CheckStatePending, "acknowledged 4 of 4 requests; the autoscaler launches no more nodes")
}

// The autoscaler launches for unconditional requests whether or not the workload is deferred.
func TestADeferredWorkloadsOwnLaunchIsNoStockOut(t *testing.T) {
	l := newTimeline(t, provisionMode, exact, 2, reservedFor("first", 2, 0))
	l.pass()
	l.submit(reservedFor("late", 2, 0))
	l.acknowledge()
	l.launch("first", 2, fleetv1alpha1.UpcomingNodeProvisioning)
	for _, count := range []int32{2, 0} {
		l.count(count)
		l.pass()
		l.expect("late", kueue.CheckStatePending, doubtedText)
	}
	l.after(settle)
	l.expect("late", kueue.CheckStatePending, "no machine is left to launch")
}

func TestADeferredGangGoesOnCollecting(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 1, podGroup("gang", 2))
	l.busy(1, "4", corev1.RestartPolicyNever)
	l.after(collectAfter)
	l.is("gang", reasonCollecting, 0, keepsQuota)
	l.count(2)
	l.submit(prioritized(podGroup("urgent", 2)))
	l.launch("urgent", 2, fleetv1alpha1.UpcomingNodeProvisioning)
	oneGPU := reservedFor("small", 1, 0)
	oneGPU.Spec.PodSets[0].Template.Spec.Containers[0].Resources.Requests["nvidia.com/gpu"] = resource.MustParse("1")
	l.submit(oneGPU)
	l.expect("gang", kueue.CheckStatePending, doubtedText)
	l.is("gang", reasonCollecting, 0, keepsQuota)
	l.is("small", assess.ReasonCapacityShort, 0, keepsQuota)
}

func TestTheClassRequestsNoStockThatIsUnconfirmed(t *testing.T) {
	r := newFlavorRig(t, hintMode, 2, 0, 0)
	r.justLaunched("a")
	r.submit("late", 1, ofClass)
	if got := r.ask("late")["late"]; !got.Behind || !strings.Contains(got.Withheld, doubtedText) {
		t.Errorf("the answer is %+v, want that the request waits", got)
	}
	r.wait(settle)
	if got := r.ask("late")["late"]; got.Withheld != "" {
		t.Errorf("the answer after the doubt is %+v", got)
	}
}

func TestAPassFollowsWhenStockThatTheClassHasUsedIsConfirmed(t *testing.T) {
	gang := podGroup("gang", 3)
	ofClass(gang)
	l := newTimeline(t, defaultSpec, exact, 3, gang)
	l.ask("gang")
	l.count(1)
	l.submit(reservedFor("late", 1, 0))
	l.after(settle - time.Second)
	l.ready(1) // the launch moves, so it settles anew
	l.ask("gang")
	l.after(time.Second)
	l.expect("late", kueue.CheckStatePending, doubtedText)
	if again, rest := l.pass().RequeueAfter, settle-time.Second; again != rest {
		t.Errorf("the next pass comes after %s, expected %s", again, rest)
	}
}

func TestAWorkloadIsNotDeferredWhileItsCheckIsInactive(t *testing.T) {
	r := newFlavorRig(t, hintMode, 2, 0, 0)
	r.justLaunched("a")
	r.submit("late", 1)
	r.settle("late")
	r.expect("late", kueue.CheckStatePending, doubtedText)
	if err := r.client.Delete(t.Context(), theCheck(hintMode, 0)[0]); err != nil {
		t.Fatal(err)
	}
	r.pass()
	if held, err := r.reservedByCheck(t.Context(), r.inCluster()); err != nil || len(held) != 1 {
		t.Errorf("the check holds %+v (%v), want only the pods of the gang", held, err)
	}
}
