package dispatch

import (
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	kueueconstants "sigs.k8s.io/kueue/pkg/controller/constants"

	"github.com/drover-sh/drover/internal/kueue/messages"
)

func TestRoomComesFirstThenTheStartThenThePrice(t *testing.T) {
	f := newFleet(t)
	f.offer("a100", "r1", 0, time.Minute, 1, "west")
	f.empty("west", "a100", "r1", 4)
	f.offer("h100-slow", "r1", 4, 5*time.Minute, 1, "east")
	f.offer("h100-dear", "r1", 4, time.Minute, 9, "east")
	f.offer("h100-cheap", "r1", 4, time.Minute, 5, "west")
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		f.submit(name, 4)
	}
	want := []string{"a: west a100", "b: west h100, 4 h100-cheap/r1 for west", "c: east h100, 4 h100-dear/r1 for east",
		"d: east h100, 4 h100-slow/r1 for east", "e: NoCapacity"}
	lines := f.expect(want...)
	mentions(t, lines["a"], "cluster west, flavor a100: chosen (Ready nodes have room)", "cluster east, flavor h100: needs new nodes")
	mentions(t, lines["b"], "cluster east, flavor h100: costs more (4 × h100-dear in r1, about 1m0s, 36.00 an hour)")
	mentions(t, lines["e"], "cluster east, flavor h100: needs 4 pods of set main; Ready nodes have room for 0, and the stock for 0",
		"cluster east, flavor a100: needs 4 pods of set main; Ready nodes have room for 0, and no offering of the cluster fits them")
	f.restart()
	f.expect(want...)
}

func TestSharedStockIsGivenOnceAndToTheLastMachine(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 10, time.Minute, 1, "east", "west")
	f.submit("a", 6)
	f.submit("b", 6)
	f.submit("c", 4)
	f.expect("a: east h100, 6 h100/r1 for east", "b: NoCapacity", "c: east h100, 4 h100/r1 for east")
}

func TestOnlyTheMissingMachinesAreReserved(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 3, time.Minute, 1, "east", "west")
	f.offer("h100", "r2", 8, time.Minute, 1, "east", "west")
	f.empty("west", "h100", "r2", 5)
	f.submitInRack("rack", 8)
	f.submitInRack("too-large-for-a-rack", 6)
	f.submit("anywhere", 6)
	lines := f.expect("rack: west h100, 3 h100/r2 for west", "too-large-for-a-rack: NoCapacity", "anywhere: east h100, 3 h100/r1 for east, 3 h100/r2 for east")
	mentions(t, lines["too-large-for-a-rack"], "cannot carry all of them together in their topology")
}

func TestNodesThatWereLaunchedForAJobAreNoFreeRoom(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 4, time.Minute, 1, "east")
	a := f.submit("a", 4)
	f.submit("b", 2)
	f.expect("a: east h100, 4 h100/r1 for east", "b: NoCapacity")
	f.empty("east", "h100", "r1", 3)
	f.says("east", "a", StateWaiting, "")
	f.expect("a: east h100, 4 h100/r1 for east", "b: NoCapacity")

	// The manager may learn of the admission before the report has it.
	a.Status.ClusterName = ptr.To("east")
	a.Status.NominatedClusterNames = nil
	f.expect("a: Dispatched, 4 h100/r1 for east", "b: NoCapacity")
	f.says("east", "a", StateAdmitted, "")
	f.expect("a: Dispatched", "b: east h100")
}

func TestAJobGoesElsewhereIfItsClusterFails(t *testing.T) {
	for name, c := range map[string]struct {
		fail  func(*fleet)
		after time.Duration
		line  string
	}{
		"a launch fails": {func(f *fleet) { f.says("east", "a", StateShort, "sold out") }, shortageTimeout, "sold out"},
		"no quota":       {func(f *fleet) { f.says("east", "a", StateQueued, "insufficient") }, workerTimeout, "it got no quota: insufficient"},
		"Kueue is cut off": {func(f *fleet) { f.views["east"] = View{ClusterView: f.views["east"].ClusterView, Inactive: "refused"} }, workerTimeout,
			"cluster east: Kueue cannot reach it: refused"},
		"its manager is silent": {func(f *fleet) { f.views["east"].RoomAge = durationpb.New(time.Minute) }, workerTimeout, "has not reported for more than"},
		"nothing happens":       {func(*fleet) {}, 15 * time.Minute, "it was not admitted within 15m0s"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t)
			f.offer("h100", "r1", 4, time.Minute, 1, "east")
			f.offer("a100", "r1", 4, time.Minute, 2, "west")
			f.submit("a", 4)
			f.expect("a: east h100, 4 h100/r1 for east")
			c.fail(f)
			f.expect("a: east h100, 4 h100/r1 for east")
			f.now = f.now.Add(c.after - time.Second)
			f.expect("a: east h100, 4 h100/r1 for east")
			f.now = f.now.Add(time.Second)
			mentions(t, f.expect("a: west a100, 4 a100/r1 for west")["a"], c.line)
		})
	}
}

func TestAnotherFlavorOfTheSameClusterWaitsForTheOldCopy(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 4, time.Minute, 1, "east")
	f.offer("a100", "r1", 4, time.Minute, 2, "east")
	f.submit("a", 4)
	f.pass()
	f.says("east", "a", StateShort, "sold out")
	f.pass()
	f.now = f.now.Add(shortageTimeout)
	f.expect("a: NoCapacity")
	mentions(t, f.expect("a: NoCapacity")["a"], "flavor a100: it still has the workload of the last attempt")
	f.views["east"].Room.Workloads = nil
	f.expect("a: east a100, 4 a100/r1 for east")
}

func TestNothingChangesWhileTheAutoscalerIsAway(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 8, time.Minute, 1, "east")
	f.submit("a", 4)
	f.pass()
	f.submit("b", 4)
	away := View{Err: errors.New("Unavailable")}
	f.views = map[string]View{"east": away, "west": away}
	f.decide()
	f.now = f.now.Add(time.Hour)
	releases, decisions := f.decide()
	if len(releases) > 0 || len(decisions) != 1 || decisions[0].Job.ID != "b" || decisions[0].Reason != ReasonWorkersAway {
		t.Fatalf("releases %v, decisions %+v", releases, decisions)
	}
	mentions(t, decisions[0].Lines[0], "cluster east: the autoscaler does not describe it: Unavailable")
}

func TestAReservationWithoutANominationIsUsedAndOneWithoutAJobEnds(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 4, time.Minute, 1, "east")
	a := f.submit("a", 4)
	f.submit("b", 4)
	f.pass()
	a.Status.NominatedClusterNames = nil // a crash before the last write
	f.restart()
	f.expect("a: east h100, 4 h100/r1 for east", "b: NoCapacity")
	f.workloads = f.workloads[1:]
	f.expect("b: east h100, 4 h100/r1 for east")
	if left := f.views["east"].Reservations; len(left) != 1 {
		t.Errorf("reservations: %v", left)
	}
}

func TestAllGroupsOfALeaderWorkerSetGoToOneCluster(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 4, time.Minute, 1, "east")
	f.offer("a100", "r1", 8, time.Minute, 2, "west")
	for _, name := range []string{"serve-0", "serve-1"} {
		f.submit(name, 4).Annotations[kueueconstants.JobOwnerNameAnnotation] = "serve"
	}
	f.expect("serve-0: west a100", "serve-1: west a100")
	if r := f.views["west"].Reservations; len(r) != 1 || r[0].Machines[0].Count != 8 {
		t.Errorf("reservations: %v", r)
	}
}

func TestAWorkloadWaitsForItsOtherChecks(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 4, time.Minute, 1, "east")
	status := &f.submit("a", 4).Status
	status.AdmissionChecks = append(status.AdmissionChecks, kueue.AdmissionCheckState{Name: "budget", State: kueue.CheckStatePending})
	f.expect("a: ")
	status.AdmissionChecks[1].State = kueue.CheckStateReady
	f.expect("a: east h100, 4 h100/r1 for east")
}

func TestAWorkerWithoutTheQueueOrWithAnInvalidReportAffectsNoOther(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 8, time.Minute, 1, "east", "west")
	f.views["east"].Room.Queues = nil
	f.submit("a", 4)
	mentions(t, f.expect("a: west h100, 4 h100/r1 for west")["a"], "cluster east: it has no LocalQueue ns/training")
	f.empty("east", "h100", "r1", 1)
	f.views["east"].Room.Nodes[0].Shape.Resources[gpu] = "many"
	f.submit("b", 4)
	mentions(t, f.expect("a: west h100, 4 h100/r1 for west", "b: west h100, 4 h100/r1 for west")["b"], "its report is invalid: nodes[0]", "many")
}

func TestAWorkerThatAdmitsLateIsNominatedAgain(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 4, time.Minute, 1, "east")
	f.offer("a100", "r1", 4, time.Minute, 2, "west")
	f.submit("a", 4)
	f.pass()
	connected := f.views["east"]
	f.views["east"] = View{ClusterView: connected.ClusterView, Inactive: "refused"}
	f.pass()
	f.says("east", "a", StateAdmitted, "")
	f.now = f.now.Add(workerTimeout)
	f.expect("a: west a100, 4 a100/r1 for west")
	f.views["east"] = connected
	for range 2 {
		f.expect("a: east a100")
	}
}

func TestACopyThatMultiKueueHasReplacedIsAFailure(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 4, time.Minute, 1, "east")
	f.offer("a100", "r1", 4, time.Minute, 2, "west")
	f.submit("a", 4)
	f.pass()
	f.says("east", "a", StateWaiting, "")
	f.views["east"].Room.Workloads[0].Uid = "first"
	f.expect("a: east h100, 4 h100/r1 for east")
	f.views["east"].Room.Workloads[0].Uid = "second"
	mentions(t, f.expect("a: west a100, 4 a100/r1 for west")["a"], "its admission check has timed out there")
}

func TestAnElasticJobThatGrowsBeforeItsAdmissionStaysInItsCluster(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 8, time.Minute, 2, "east")
	f.offer("a100", "r1", 8, time.Minute, 1, "west")
	f.says("east", "first", StateWaiting, "")
	f.submit("second", 4).Annotations[messages.AnnotationReplaces] = "ns/first"
	mentions(t, f.expect("second: east h100, 4 h100/r1 for east")["second"], "cluster west: the elastic job has grown, and stays in cluster east")
}

func TestTheEmptyNodesOfAJobAreKept(t *testing.T) {
	for pods, want := range map[int32]struct{ reserved, kept int32 }{2: {0, 2}, 5: {2, 5}, 12: {2, 12}} {
		f := newFleet(t)
		f.offer("h100", "r1", 0, time.Minute, 1, "west")
		f.offer("h100", "r2", 2, time.Minute, 1, "east")
		f.empty("east", "h100", "r2", 3)
		f.submit("a", pods)
		f.now = f.now.Add(5 * time.Minute)
		_, decisions := f.decide()
		d := decisions[0]
		at := poolName{"h100", "r2"}
		if d.Reserve == nil || machinesOf(d.Reserve)[at] != want.reserved || len(d.Keep) != 1 || d.Keep[0].Domain != "r2" || d.Keep[0].Count != want.kept {
			t.Errorf("%d pods: reserves %v and keeps %v, want %+v", pods, d.Reserve, d.Keep, want)
		}
	}
}
