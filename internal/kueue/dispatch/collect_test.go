package dispatch

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/flavors"
)

func TestALargeGangCollectsMachines(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 2, time.Minute, 1, "east", "west")
	f.submit("large", 12)
	f.submit("early", 2)
	early := "early: east h100, 2 h100/r1 for east"
	f.expect("large: NoCapacity", early)

	f.now = f.now.Add(5 * time.Minute)
	f.submit("late", 2)
	f.free("h100", "r1", 4)
	lines := f.expect("large: Collecting, 4 h100/r1 for east", early, "late: NoCapacity")
	mentions(t, lines["large"], "machines are held for it here as they become free, and it lacks 8 of 12")

	// It moves to the cluster with free room, and later jobs do not get that room.
	f.empty("west", "h100", "r1", 5)
	f.restart()
	f.expect("large: Collecting, 4 h100/r1 for west", early, "late: NoCapacity")
	f.free("h100", "r1", 3)
	f.expect("large: west h100, 7 h100/r1 for west", early, "late: NoCapacity")
}

func TestEmptyNodesOfAnotherClusterAreLeftForTheCollector(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 0, time.Minute, 1, "east", "west")
	f.empty("east", "h100", "r1", 8)
	f.empty("west", "h100", "r1", 6)
	f.submit("large", 12)
	f.now = f.now.Add(5 * time.Minute)
	f.submit("three", 3)
	f.submit("two", 2)
	f.expect("large: Collecting", "three: NoCapacity", "two: west h100")
}

func TestRoomAndStockOfDifferentRacksDoNotAddUp(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 0, time.Minute, 1, "east")
	f.offer("h100", "r2", 7, time.Minute, 1, "east")
	f.empty("east", "h100", "r1", 9)
	f.submitInRack("large", 16)
	f.now = f.now.Add(5 * time.Minute)
	f.submitInRack("small", 2)
	lines := f.expect("large: Collecting", "small: east h100, 2 h100/r2 for east")
	mentions(t, lines["large"], "lacks 7 of 16")
}

func TestOnlyTheFirstJobCollectsOfThoseWithTheSamePools(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 9, time.Minute, 1, "east")
	f.offer("h100", "r2", 3, time.Minute, 1, "east")
	f.offer("a100", "r3", 1, time.Minute, 1, "west")
	for _, job := range [][2]string{{"first", "h100"}, {"second", "h100"}, {"other", "a100"}} {
		f.submitInRack(job[0], 12).Annotations[flavors.AnnotationAllowed] = job[1]
	}
	f.now = f.now.Add(5 * time.Minute)
	f.submit("small", 3)
	f.expect("first: Collecting, 9 h100/r1 for east", "second: NoCapacity", "other: Collecting, 1 a100/r3 for west", "small: east h100, 3 h100/r2 for east")
}

func TestAHigherPriorityTakesOverWhatWasCollected(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 6, time.Minute, 1, "east")
	f.submit("low", 12)
	f.now = f.now.Add(5 * time.Minute)
	f.expect("low: Collecting, 6 h100/r1 for east")
	f.submit("high", 12).Spec.Priority = ptr.To[int32](10)
	f.now = f.now.Add(5 * time.Minute)
	f.expect("low: NoCapacity", "high: Collecting, 6 h100/r1 for east")
}

func TestAGangThatCanNeverRunBlocksNoOther(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 4, time.Minute, 1, "east")
	f.offer("a100", "r1", 8, time.Minute, 2, "west")
	f.views["west"].Pools[0].Available = 4
	f.views["west"].Pools[0].Total = 4 // a limit
	f.submit("above-the-stock", 17)
	f.now = f.now.Add(time.Hour)
	f.submit("a", 4)
	f.expect("above-the-stock: NoCapacity", "a: east h100, 4 h100/r1 for east")

	f.views["east"].Pools[0].Total = 4
	f.workloads = f.workloads[1:]
	f.submit("above-the-limit", 6)
	f.now = f.now.Add(5 * time.Minute)
	f.submit("b", 4)
	f.expect("a: east h100, 4 h100/r1 for east", "above-the-limit: NoCapacity", "b: west a100, 4 a100/r1 for west")
}

func TestAGangCollectsWithinTheLimitOfItsCluster(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 10, time.Minute, 1, "east")
	f.views["east"].Pools[0].Available = 2
	f.submit("large", 8)
	f.now = f.now.Add(5 * time.Minute)
	f.submit("small", 2)
	for range 2 {
		f.expect("large: Collecting, 2 h100/r1 for east", "small: NoCapacity")
	}
}

func TestAGangPausesIfTheLastMachinesNeverBecomeFree(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 14, time.Minute, 1, "east")
	f.submit("large", 16)
	for _, step := range []struct {
		after time.Duration
		freed int32
		want  string
	}{
		{5 * time.Minute, 0, "Collecting, 14 h100/r1 for east"}, {59 * time.Minute, 1, "Collecting, 15 h100/r1 for east"},
		{59 * time.Minute, 0, "Collecting, 15 h100/r1 for east"}, {time.Minute, 0, "NoCapacity"}, {59 * time.Minute, 0, "NoCapacity"},
		{time.Minute, 0, "Collecting, 15 h100/r1 for east"}, {119 * time.Minute, 0, "Collecting, 15 h100/r1 for east"}, {time.Minute, 0, "NoCapacity"},
	} {
		f.now = f.now.Add(step.after)
		f.free("h100", "r1", step.freed)
		f.expect("large: " + step.want)
	}
}

func TestWhatWasCollectedIsReservedAgainBeforeItExpires(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 14, time.Minute, 1, "east")
	f.submit("large", 16)
	f.now = f.now.Add(5 * time.Minute)
	f.pass()
	for _, renewed := range []bool{false, true, false} {
		f.now = f.now.Add(5 * time.Minute)
		if _, d := f.decide(); (d[0].Reserve != nil) != renewed {
			t.Errorf("at %s: reserves %v", f.now, d[0].Reserve)
		}
	}
}

// keeps makes a pass, and returns the changes to the machines that workloads keep.
func (f *fleet) keeps() (text string) {
	releases, decisions := f.decide()
	for _, d := range decisions {
		for _, m := range d.Keep {
			text += fmt.Sprintf("%s keeps %d in %s; ", d.Job.ID, m.Count, m.Domain)
		}
	}
	for _, r := range releases {
		text += r.ID + " is released; "
	}
	f.carryOut(releases, decisions)
	return text
}

func TestWaitingJobsKeepEmptyNodesFromBeingReclaimed(t *testing.T) {
	f := newFleet(t)
	f.dispatcher.CollectAfter = 24 * time.Hour
	for _, rack := range []string{"r1", "r2", "r3"} {
		f.offer("h100", rack, 0, time.Minute, 1, "east")
	}
	empty := func(r1, r2 int32) {
		f.views["east"].Room.Nodes = []*fleetpb.FreeRoom{{Shape: shape("h100", "r1"), Count: r1}, {Shape: shape("h100", "r2"), Count: r2}}
	}
	for _, step := range []struct {
		do   func()
		want string
	}{
		{func() { f.submitInRack("never", 17); f.submitInRack("a", 12) }, ""},
		{func() { empty(3, 5) }, "a keeps 12 in r2; "},
		{func() {}, ""},
		{func() { empty(6, 5) }, "a keeps 12 in r1; "},
		{func() { f.submitInRack("b", 8); f.submitInRack("c", 8) }, "b keeps 8 in r2; "},
		{func() { f.submitInRack("small", 6) }, "small keeps 6 in r1; "},
		{func() {
			f.workloads = f.workloads[:4]
			f.now = f.now.Add(time.Hour)
		}, "a is released; b is released; small is released; "},
	} {
		step.do()
		if got := f.keeps(); got != step.want {
			t.Fatalf("got %q, expected %q", got, step.want)
		}
	}
}

func TestAnAdmittedJobKeepsItsNodesUntilItsPodsAreThere(t *testing.T) {
	for name, end := range map[string]func(*fleet, *kueue.Workload){
		"its pods are Ready": func(_ *fleet, wl *kueue.Workload) {
			wl.Status.Conditions = append(wl.Status.Conditions, metav1.Condition{Type: kueue.WorkloadPodsReady, Status: metav1.ConditionTrue})
		},
		"a minute has passed": func(f *fleet, _ *kueue.Workload) { f.now = f.now.Add(time.Minute) },
	} {
		f := newFleet(t)
		f.offer("h100", "r1", 0, time.Minute, 1, "east")
		f.empty("east", "h100", "r1", 4)
		wl := f.submit("job", 4)
		got := f.keeps()
		f.says("east", "job", StateAdmitted, "")
		got += f.keeps()
		wl.Status.ClusterName = new("east")
		wl.Status.Conditions = append(wl.Status.Conditions,
			metav1.Condition{Type: kueue.WorkloadAdmitted, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(f.now)})
		got += f.keeps() + "then "
		end(f, wl)
		got += f.keeps()
		if got != "job keeps 4 in r1; then job is released; " {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAJobKeepsTheNodesOfEachPoolThatItCanUse(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 0, time.Minute, 1, "east")
	f.offer("h100", "r2", 0, time.Minute, 1, "east")
	f.views["east"].Room.Nodes = []*fleetpb.FreeRoom{{Shape: shape("h100", "r1"), Count: 1}, {Shape: shape("h100", "r2"), Count: 9}}
	f.submit("job", 12)
	if got := f.keeps(); got != "job keeps 3 in r1; job keeps 9 in r2; " {
		t.Error(got)
	}
}

func TestAJobKeepsNoNodesThatAnEarlierOneNeedsInAnotherCluster(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 0, time.Minute, 1, "east", "west")
	f.empty("east", "h100", "r1", 8)
	f.views["west"].Room.Queues[0].LocalQueues = []string{"ns/training", "ns/only-west"}
	f.submit("earlier", 8).Spec.QueueName = "only-west"
	f.submit("later", 12)
	if got := f.keeps(); got != "" {
		t.Error(got)
	}
}

func TestAGangCollectsBesideOneWhosePoolsCouldNotCarryIt(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 9, time.Minute, 1, "east")
	f.offer("h100", "r2", 3, time.Minute, 1, "east")
	f.views["east"].Pools[1].Total = 64
	f.submitInRack("first", 12)
	f.submitInRack("huge", 64)
	f.now = f.now.Add(5 * time.Minute)
	f.expect("first: Collecting, 9 h100/r1 for east", "huge: Collecting, 3 h100/r2 for east")
}

func TestTheTimeBehindAnotherCollectorIsNoFailedCollectionPeriod(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 6, time.Minute, 1, "east")
	f.submit("low", 12)
	f.now = f.now.Add(5 * time.Minute)
	f.pass()
	f.submit("high", 12).Spec.Priority = ptr.To[int32](10)
	f.now = f.now.Add(5 * time.Minute)
	f.pass()
	f.workloads = f.workloads[:1]
	f.now = f.now.Add(time.Hour)
	f.expect("low: Collecting, 6 h100/r1 for east")
}
