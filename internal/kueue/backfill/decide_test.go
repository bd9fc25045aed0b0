package backfill

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/shares"
	"github.com/drover-sh/drover/internal/kueue/waiting"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

func TestTheHeadIsShownAFirmStartAndAShortJobPassesIt(t *testing.T) {
	w := blockedWorld(t)
	w.add("long", 1, 2*time.Hour)
	w.add("short", 1, time.Minute)
	w.pass(0)
	w.expectStart("gang", "TimeLimits", "it starts by 2030-01-01T01:00:32Z unless a higher priority arrives")
	w.expectStart("long", "TimeLimits", "it starts by 2030-01-01T02:00:35Z")
	w.expectMoved("short")
	w.admit("short")
	writes := w.writes
	w.pass(time.Second)
	w.pass(30 * time.Second)
	if w.writes != writes {
		t.Errorf("%d writes, although nothing has changed", w.writes-writes)
	}

	w.end("first")
	w.pass(0)
	w.expectStart("gang", "TimeLimits", "it starts by 2030-01-01T00:01:38Z")
}

func TestARefusedQueueSaysWhy(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*world)
		reason   string
		text     string
		warnings []string
	}{
		"best effort": {func(w *world) { w.spec().QueueingStrategy = kueue.BestEffortFIFO }, "BestEffortFIFO", "not firm, as later workloads may overtake", nil},
		"sorted by usage": {
			func(w *world) {
				w.spec().AdmissionScope = &kueue.AdmissionScope{AdmissionMode: kueue.UsageBasedAdmissionFairSharing}
			},
			"AdmissionFairSharing", "unknown, as Admission Fair Sharing", []string{"BackfillRefused"},
		},
		"variants": {
			func(w *world) { w.spec().ConcurrentAdmissionPolicy = &kueue.ConcurrentAdmissionPolicy{} },
			"ConcurrentAdmission", "concurrent admission policy", []string{"BackfillRefused"},
		},
		"stopped":       {func(w *world) { w.spec().StopPolicy = new(kueue.Hold) }, "QueueInactive", "is stopped", nil},
		"another check": {func(w *world) { w.setCheck("approval") }, "OtherCheck", "not backfilled, as workloads may hold quota", []string{"BackfillRefused"}},
		"preempts equal priorities": {
			func(w *world) {
				w.spec().Preemption = &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerOrNewerEqualPriority}
			},
			"TimeLimits", "not backfilled, as the ClusterQueue's policy", []string{"BackfillRefused"},
		},
		"cycle": {
			func(w *world) {
				w.spec().CohortName = "a"
				w.cohorts = []kueue.Cohort{
					{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: kueue.CohortSpec{ParentName: "b"}},
					{ObjectMeta: metav1.ObjectMeta{Name: "b"}, Spec: kueue.CohortSpec{ParentName: "a"}},
				}
			},
			"QueueInactive", "form a cycle", []string{"BackfillRefused"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := blockedWorld(t)
			w.add("wide", 3, time.Minute)
			w.add("short", 1, time.Minute)
			c.change(w)
			w.pass(0)
			w.pass(time.Second)
			w.expectMoved()
			w.expectStart("wide", c.reason, c.text)
			w.expectWarnings(c.warnings...)
		})
	}
}

func TestARefusedWorkloadSaysWhy(t *testing.T) {
	for text, change := range map[string]func(*world, *kueue.Workload){
		"it has no time limit":    func(_ *world, wl *kueue.Workload) { wl.Spec.MaximumExecutionTimeSeconds = nil },
		"a higher priority waits": func(_ *world, wl *kueue.Workload) { wl.Spec.Priority = new(int32(-1)) },
		"it is an elastic job": func(_ *world, wl *kueue.Workload) {
			wl.Annotations = map[string]string{"kueue.x-k8s.io/elastic-job": "true"}
		},
		"it is a copy":                func(_ *world, wl *kueue.Workload) { wl.Labels = map[string]string{kueue.MultiKueueOriginLabel: "hub"} },
		"it requests a resource that": func(_ *world, wl *kueue.Workload) { limitsOf(wl)["example.com/license"] = gpus(1) },
		"it has backed off": func(w *world, wl *kueue.Workload) {
			w.set(wl.Name, kueue.WorkloadEvicted, metav1.ConditionTrue, "")
		},
	} {
		t.Run(text, func(t *testing.T) {
			w := blockedWorld(t)
			change(w, w.add("short", 1, time.Minute))
			w.pass(0)
			w.expectMoved()
			w.expectStart("short", "TimeLimits", "it is not backfilled, as "+text)
		})
	}
}

func TestAPreemptedWorkloadMayMove(t *testing.T) {
	w := blockedWorld(t)
	w.add("short", 1, time.Minute).Status.Conditions = []metav1.Condition{
		{Type: kueue.WorkloadEvicted, Status: metav1.ConditionTrue, Reason: kueue.WorkloadEvictedByPreemption},
	}
	w.pass(0)
	w.expectMoved("short")
}

func TestAStartIsNotFirmIfTheQuotaDoesNotTellIt(t *testing.T) {
	for reason, change := range map[string]func(*world){
		"LaunchesFirst": func(w *world) { w.setCheck("provision") },
		"Topology":      func(w *world) { w.flavors["f"].Spec.TopologyName = new(kueue.TopologyReference("racks")) },
		"CapacityShort": func(w *world) {
			w.set("first", kueue.WorkloadAdmitted, metav1.ConditionFalse, "")
			w.now = w.now.Add(time.Minute)
			w.admit("first")
		},
		"SizeUnknown": func(w *world) {
			w.get("first").Spec.PodSets[0].Template.Spec.Containers[0].Resources = corev1.ResourceRequirements{}
		},
		"EarlierWorkloadHeld": func(w *world) {
			w.get("gang").Status.RequeueState = &kueue.RequeueState{RequeueAt: new(metav1.NewTime(w.now.Add(time.Minute)))}
		},
		"SharedStock": func(w *world) {
			w.queues = append(w.queues, kueue.ClusterQueue{Spec: *w.spec()})
			w.queues[0].Annotations[shares.AnnotationFollows] = "true"
		},
	} {
		t.Run(reason, func(t *testing.T) {
			w := blockedWorld(t)
			w.add("second", 3, time.Hour)
			change(w)
			w.pass(0)
			w.expectStart("second", reason, "it is expected to start at 2030-01-01T0")
		})
	}
}

func TestNoStartIsFirmBehindAnInadmissibleWorkload(t *testing.T) {
	w := blockedWorld(t)
	w.add("second", 3, time.Hour)
	gang := w.get("gang")
	gang.Status.RequeueState = &kueue.RequeueState{RequeueAt: new(metav1.Date(2100, time.January, 1, 0, 0, 0, 0, time.UTC))}
	gang.Status.Conditions = []metav1.Condition{
		{Type: kueue.WorkloadEvicted, Status: metav1.ConditionTrue, Reason: workloads.ReasonBackOff, LastTransitionTime: gang.CreationTimestamp},
	}
	if !workloads.IsInadmissible(gang) {
		t.Fatal("the gang is not dormant")
	}
	w.pass(0)
	w.expectStart("second", "EarlierWorkloadHeld", "which is not firm")
}

func TestAFirmStartAllowsForTheGracePeriodOfItsVictims(t *testing.T) {
	w := blockedWorld(t)
	w.spec().Preemption = &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}
	w.get("first").Spec.PodSets[0].Template.Spec.TerminationGracePeriodSeconds = new(int64(600))
	w.get("gang").Spec.Priority = new(int32(1))
	w.set("first", kueue.WorkloadEvicted, metav1.ConditionTrue, "")
	for range 4 {
		w.pass(2 * time.Minute)
		w.expectStart("gang", "TimeLimits", "it starts by 2030-01-01T00:10:34Z")
	}
}

func TestABackfillBorrowsNothingWhileAnUnorderedQueueWaits(t *testing.T) {
	w := newWorld(t, 4)
	w.spec().CohortName = "all"
	other := kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: "other"}, Spec: *w.spec()}
	other.Spec.AdmissionScope = &kueue.AdmissionScope{AdmissionMode: kueue.UsageBasedAdmissionFairSharing}
	w.queues = append(w.queues, other)
	w.localQueues = append(w.localQueues, kueue.LocalQueue{
		ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "other"}, Spec: kueue.LocalQueueSpec{ClusterQueue: "other"},
	})
	w.add("first", 5, time.Hour)
	w.admit("first")
	w.add("gang", 8, time.Hour)
	w.add("short", 1, time.Minute)
	w.add("theirs", 4, time.Hour).Spec.QueueName = "other"
	w.pass(0)
	w.expectMoved()
	w.end("theirs")
	w.pass(0)
	w.expectMoved("short")
}

func TestABrokenStartIsCorrected(t *testing.T) {
	w := blockedWorld(t)
	w.pass(0)
	shown := w.start("gang")
	w.add("urgent", 4, time.Hour).Spec.Priority = new(int32(1))
	w.pass(0)
	w.pass(settle)
	if later := w.start("gang"); !later.Firm || later.At.Sub(shown.At) < time.Hour {
		t.Errorf("got %+v, want a firm start an hour after %s", later, shown.At)
	}
}

func TestAHeadThatKueueDoesNotAdmitHasNoStart(t *testing.T) {
	w := blockedWorld(t)
	w.add("second", 4, time.Hour)
	w.pass(0)
	w.end("first")
	w.pass(0)
	w.pass(admissionTimeout + time.Second)
	w.pass(settle)
	w.expectStart("gang", "NotAdmitted", "although its quota is free")
	w.expectStart("second", "NotAdmitted", "although its quota is free")
}

func TestAMoveIsUndoneWhenItIsNoLongerRight(t *testing.T) {
	for name, change := range map[string]func(*world){
		"its user stops it":      func(w *world) { w.get("short").Spec.Active = new(false) },
		"the head can start":     func(w *world) { w.end("first") },
		"the annotation is gone": func(w *world) { w.queues[0].Annotations = nil },
		"the queue is stopped":   func(w *world) { w.spec().StopPolicy = new(kueue.Hold) },
		"Kueue has admitted an earlier version": func(w *world) {
			w.admit("short")
			waiting.Move(w.get("short"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := blockedWorld(t)
			w.add("short", 1, time.Minute)
			w.pass(0)
			w.expectMoved("short")
			change(w)
			spec := w.get("short").Spec.DeepCopy()
			w.memory = newMemory() // a restart
			w.pass(0)
			w.expectMoved()
			w.expectWarnings()
			if !equality.Semantic.DeepEqual(spec, &w.get("short").Spec) {
				t.Error("its spec has changed")
			}
		})
	}
}

func TestABackOffIsLeftAlone(t *testing.T) {
	w := blockedWorld(t)
	short := w.add("short", 1, time.Minute)
	short.Status.Conditions = []metav1.Condition{{
		Type: kueue.WorkloadEvicted, Status: metav1.ConditionTrue, Reason: kueue.WorkloadEvictedByAdmissionCheck, LastTransitionTime: short.CreationTimestamp,
	}}
	short.Status.RequeueState = &kueue.RequeueState{RequeueAt: new(metav1.NewTime(w.now.Add(time.Minute)))}
	before := short.DeepCopy()
	w.pass(0)
	if !equality.Semantic.DeepEqual(before, short) || !equality.Semantic.DeepEqual(before, waiting.Released(short, w.now)) {
		t.Errorf("got %+v, want no change", short.Status)
	}
}

func TestMovesStopIfKueueDoesNotFollowThem(t *testing.T) {
	w := blockedWorld(t)
	w.add("short", 1, time.Minute)
	for range maxFailures {
		w.pass(admissionTimeout)
		w.expectMoved("short")
		w.pass(admissionTimeout + time.Second)
		w.expectMoved()
	}
	w.pass(time.Minute)
	w.expectMoved()
	w.expectWarnings("BackfillUndone", "BackfillUndone", "BackfillUndone", "BackfillRefused")
	w.expectStart("short", "TimeLimits", "3 moved workloads in a row were not admitted")

	w.get("first").Spec.MaximumExecutionTimeSeconds = new(int32(3 * 60 * 60))
	w.pass(pause)
	w.expectMoved("short")
}

func TestOneWorkloadThatKueueRefusesDoesNotStopTheMoves(t *testing.T) {
	w := blockedWorld(t)
	w.add("refused", 1, time.Minute)
	w.pass(0)
	w.try("refused")
	for range 10 {
		w.pass(admissionTimeout + time.Second)
	}
	w.expectStart("refused", "TimeLimits", "Kueue did not admit it at the front")
	w.add("short", 1, time.Minute)
	w.pass(0)
	w.expectMoved("short")
}

func TestABackfillThatWaitsAtTheCheckReleasesItsQuotaInTime(t *testing.T) {
	w := blockedWorld(t)
	w.setCheck("hint")
	w.add("short", 1, 50*time.Minute)
	w.pass(0)
	w.reserve("short")
	w.get("short").Status.AdmissionChecks = []kueue.AdmissionCheckState{{Name: "hint", State: kueue.CheckStatePending}}
	w.pass(9 * time.Minute)
	if len(w.sentBack) > 0 {
		t.Fatal("it is sent back while it delays nobody")
	}
	w.pass(time.Minute)
	if !slices.Equal(w.sentBack, []string{"short"}) {
		t.Errorf("got %v, want that it is sent back", w.sentBack)
	}
}

func TestAHeadThatCanNeverFitIsSetAside(t *testing.T) {
	for name, c := range map[string]struct {
		shrink       func(*world)
		reason, text string
	}{
		"written quota": {func(w *world) { w.setQuota(3) }, "TimeLimits", "it starts by 2030-01-01T01:00:32Z"},
		"lowered quota": {func(w *world) {
			cell := shares.Cell{Flavor: "f", Resource: gpu}
			w.queues[0] = *shares.Lower(&w.queues[0], map[shares.Cell]shares.Quota{cell: {Nominal: 3}}).(*kueue.ClusterQueue)
		}, "EarlierWorkloadHeld", "it is expected to start at 2030-01-01T01:00:02Z"},
	} {
		t.Run(name, func(t *testing.T) {
			w := blockedWorld(t)
			w.get("gang").Spec.Priority = new(int32(1))
			original := *w.queues[0].DeepCopy()
			c.shrink(w)
			w.pass(0)
			if waiting.IsSetAside(w.get("gang")) {
				t.Fatal("it is set aside, and blocks nobody")
			}
			w.add("next", 3, time.Hour)
			for range 5 {
				w.pass(2 * time.Minute)
				if left := waiting.RequeueAt(w.get("gang")).Sub(w.now); left <= resyncPeriod || left > setAsideDuration {
					t.Fatalf("it is set aside for %s", left)
				}
			}
			w.expectStart("gang", "SetAside", "it needs more than")
			w.expectStart("next", c.reason, c.text)

			w.queues[0] = original
			w.pass(0)
			if gang := w.get("gang"); gang.Status.RequeueState != nil || !is(gang, kueue.WorkloadRequeued) {
				t.Errorf("got %+v, want that it is queued again", gang.Status)
			}
		})
	}
}

func TestWithoutTheAnnotationNothingStays(t *testing.T) {
	w := blockedWorld(t)
	w.add("huge", 9, time.Hour)
	w.try("huge")
	w.add("short", 1, time.Minute)
	w.pass(0)
	w.queues[0].Annotations[waiting.AnnotationBackfill] = "yes"
	w.pass(0)
	w.expectMoved()
	for _, wl := range w.workloads {
		if _, shown := waiting.StartOf(&wl); shown || wl.Status.RequeueState != nil {
			t.Errorf("%s still has %+v", wl.Name, wl.Status)
		}
	}
	want := `metadata.annotations[fleet.lucy.sh/backfill]: "yes" is neither "true" nor "false"`
	if err := waiting.ValidateBackfill(&w.queues[0]); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// schedule admits workloads as a StrictFIFO queue does, and returns those that run.
func (w *world) schedule(quota int32) (running []*kueue.Workload) {
	var line []*kueue.Workload
	for i := range w.workloads {
		if wl := &w.workloads[i]; wl.Status.Admission == nil {
			line = append(line, wl)
		} else {
			running = append(running, wl)
			quota -= wl.Spec.PodSets[0].Count
		}
	}
	slices.SortFunc(line, waiting.Compare)
	for _, wl := range line {
		quota -= wl.Spec.PodSets[0].Count
		if quota < 0 {
			break
		}
		w.admit(wl.Name)
		running = append(running, wl)
	}
	return running
}

func TestWith500WaitingWorkloadsEachEndCostsFewerThanTenWrites(t *testing.T) {
	const (
		quota = 8
		ends  = 40
	)
	for name, c := range map[string]struct {
		// between is the time between two ends.
		between time.Duration
		urgent  bool
	}{
		"jobs end long before their limits": {between: 20 * time.Second},
		"ends are rare":                     {between: 5 * time.Minute},
		"an urgent job comes with each end": {between: time.Minute, urgent: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, quota)
			for i := range 500 + 2*ends {
				w.add(fmt.Sprint("job", i), []int32{1, 1, 1, 2, 1, 1, 6}[i%7], time.Duration(40+i*37%200)*time.Minute)
			}
			w.schedule(quota)
			w.pass(0)
			w.writes = 0
			for i := range ends {
				oldest := slices.MinFunc(w.schedule(quota), func(a, b *kueue.Workload) int {
					return since(a, kueue.WorkloadAdmitted).Compare(since(b, kueue.WorkloadAdmitted))
				})
				w.end(oldest.Name)
				if c.urgent {
					w.add(fmt.Sprint("urgent", i), 2, time.Hour).Spec.Priority = new(int32(1))
				}
				for _, after := range []time.Duration{0, settle, c.between - settle} {
					w.schedule(quota)
					w.pass(after)
				}
			}
			t.Logf("%.1f writes for each end", float64(w.writes)/ends)
			if w.writes >= 10*ends {
				t.Error("want fewer than 10")
			}
		})
	}
}

func TestAStartIsFirmInAQuotaThatFollowsTheStock(t *testing.T) {
	w := blockedWorld(t)
	w.queues[0].Annotations[shares.AnnotationFollows] = "true"
	w.pass(0)
	if start, _ := waiting.StartOf(w.get("gang")); !start.Firm {
		t.Errorf("the gang is shown %q", start.Text)
	}
}
