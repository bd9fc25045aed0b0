package admission

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/shares"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/waiting"
)

// site stands for Kueue, the scheduler and the autoscaler, in virtual time. Its machines have eight GPUs, and start at once.
type site struct {
	*memoryPass
	stock    fleetv1alpha1.Stock
	left     int32
	launched int
	// free are the GPUs of each node.
	free map[string]int64
	jobs map[string]*siteJob
}

type siteJob struct {
	gpus    int64
	pods    []*corev1.Pod
	started time.Time
}

// grace is the default grace period of a pod. A launch takes 80 s, so at most 100 s, and 30 s are allowed for the rest.
const (
	grace           = 30 * time.Second
	launchAndMargin = 130 * time.Second
)

func newSite(t *testing.T, machines int32, strategy kueue.QueueingStrategy) *site {
	config := fleetv1alpha1.CapacityCheckConfigSpec{Timeout: &metav1.Duration{Duration: 1000 * time.Hour}}
	queue := &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: "q"}, Spec: kueue.ClusterQueueSpec{QueueingStrategy: strategy}}
	s := &site{memoryPass: newMemoryPass(t, append(theCheck(config, machines), queue)...), left: machines, free: map[string]int64{}, jobs: map[string]*siteJob{}}
	s.after(0)
	return s
}

// submit adds a workload with quota. A limit of 0 is none.
func (s *site) submit(name string, pods int32, gpus int64, limit time.Duration) {
	s.clock.SetTime(s.clock.Now().Add(time.Second))
	wl := reservedFor(name, pods, now.Sub(s.clock.Now()))
	wl.CreationTimestamp.Time = s.clock.Now()
	wl.Spec.PodSets[0].Template.Spec.Containers[0].Resources.Requests = builders.Resources("nvidia.com/gpu", fmt.Sprint(gpus))
	if limit > 0 {
		wl.Spec.MaximumExecutionTimeSeconds = new(int32(limit.Seconds()))
	}
	s.create(wl)
	s.jobs[name] = &siteJob{gpus: gpus}
	s.after(0)
}

// after lets time pass, and starts the jobs that pass the check.
func (s *site) after(d time.Duration) {
	s.clock.SetTime(s.clock.Now().Add(d))
	for started := true; started; {
		offering := theOffering(0)
		s.update(offering, func() {
			offering.Spec.AvailableCount = -1
			offering.Spec.Stock = s.stock
			offering.Status.ObservedTime.Time = s.clock.Now().Add(time.Hour)
			offering.Spec.EstimatedProvisioningTime = &metav1.Duration{Duration: 80 * time.Second}
		})
		s.update(offering, func() {
			offering.Spec.AvailableCount = s.left
			offering.Status.ObservedTime.Time = s.clock.Now()
		})
		s.pass()
		started = false
		// The scheduler would not fill the room that a large pod needs with a small one that was admitted for other room.
		names := slices.SortedFunc(maps.Keys(s.jobs), func(a, b string) int { return cmp.Or(cmp.Compare(s.jobs[b].gpus, s.jobs[a].gpus), cmp.Compare(a, b)) })
		for _, name := range names {
			if s.jobs[name].started.IsZero() && s.workload(name).Status.AdmissionChecks[0].State == kueue.CheckStateReady {
				s.start(name)
				started = true
			}
		}
	}
}

func (s *site) start(name string) {
	j := s.jobs[name]
	wl := s.workload(name)
	j.started = s.clock.Now()
	apimeta.SetStatusCondition(&wl.Status.Conditions, metav1.Condition{
		Type: kueue.WorkloadAdmitted, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(j.started)})
	if err := s.client.Status().Update(s.t.Context(), wl); err != nil {
		s.t.Fatal(err)
	}
	for i := range wl.Spec.PodSets[0].Count {
		pod := s.podOf(name, fmt.Sprint(name, "-", i), s.nodeFor(j.gpus))
		pod.Spec.Containers[0].Resources.Requests = builders.Resources("nvidia.com/gpu", fmt.Sprint(j.gpus))
		s.create(pod)
		j.pods = append(j.pods, pod)
	}
}

// nodeFor takes GPUs of the fullest node that has them, or of a new one.
func (s *site) nodeFor(gpus int64) string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.free)), func(name string) bool { return s.free[name] < gpus })
	if len(names) == 0 {
		s.left--
		if s.left < 0 {
			s.t.Fatal("a workload was admitted without machines")
		}
		s.launched++
		names = []string{fmt.Sprint("node-", s.launched)}
		s.free[names[0]] = 8
		s.create(h100(names[0]))
	}
	name := slices.MinFunc(names, func(a, b string) int { return cmp.Compare(s.free[a], s.free[b]) })
	s.free[name] -= gpus
	return name
}

func (s *site) end(name string) {
	for _, pod := range s.jobs[name].pods {
		s.free[pod.Spec.NodeName] += s.jobs[name].gpus
		s.delete(pod)
	}
	s.delete(s.workload(name))
	delete(s.jobs, name)
}

// reclaim returns the empty nodes to the stock.
func (s *site) reclaim() {
	for name, gpus := range s.free {
		if gpus == 8 {
			s.delete(h100(name))
			delete(s.free, name)
			s.left++
		}
	}
}

func (s *site) delete(o client.Object) {
	if err := s.client.Delete(s.t.Context(), o); err != nil {
		s.t.Fatal(err)
	}
}

// shown returns the start in a workload's message; zero if there is none.
func (s *site) shown(name string) time.Time {
	_, text, _ := strings.Cut(s.workload(name).Status.AdmissionChecks[0].Message, "it starts by ")
	text, _, _ = strings.Cut(text, " ")
	at, _ := time.Parse(time.RFC3339, text)
	return at
}

func (s *site) expectStart(name string, want time.Time) {
	s.t.Helper()
	s.expect(name, kueue.CheckStatePending, "it starts by "+timeline.Format(want))
	chosen := apimeta.FindStatusCondition(s.workload(name).Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
	if !strings.Contains(chosen.Message, "\nstart: it starts by "+timeline.Format(want)) {
		s.t.Errorf("the condition of %s says %q", name, chosen.Message)
	}
}

func TestAWaitingWorkloadShowsWhenItStarts(t *testing.T) {
	s := newSite(t, 4, kueue.BestEffortFIFO)
	s.submit("early", 2, 8, time.Hour)
	s.submit("late", 2, 8, 2*time.Hour)
	s.submit("first", 3, 8, 10*time.Minute)
	s.submit("second", 2, 8, 0)
	s.submit("third", 3, 8, time.Minute)
	s.submit("huge", 5, 8, time.Minute)
	first := s.jobs["late"].started.Add(2*time.Hour + grace + launchAndMargin)
	s.expect("first", kueue.CheckStatePending, "its start is unknown, as later workloads may overtake it until ")
	s.expect("first", kueue.CheckStatePending, "(if none does: "+timeline.Format(first)+")")

	s.after(5 * time.Minute)
	s.expectStart("first", first)
	s.expectStart("second", first.Add(timeline.Admission+10*time.Minute+grace+launchAndMargin-30*time.Second))
	s.expect("third", kueue.CheckStatePending, "its start is unknown, as a job before it has no time limit")
	s.expect("huge", kueue.CheckStatePending, "its start is unknown, as there are too few nodes and too little stock, even after all running jobs have ended")

	version := s.workload("first").ResourceVersion
	s.reset()
	s.after(time.Minute)
	if s.workload("first").ResourceVersion != version {
		t.Errorf("a restart has changed the workload: %s", s.workload("first").Status.AdmissionChecks[0].Message)
	}
	s.end("late")
	s.after(0)
	s.after(10 * time.Second)
	s.expectStart("first", s.jobs["early"].started.Add(time.Hour+grace+launchAndMargin))
}

func TestASinglePodCollectsOnlyForAKnownStart(t *testing.T) {
	for limit, want := range map[time.Duration]string{time.Hour: "it starts by", 0: "it waits for jobs without a time limit"} {
		s := newSite(t, 1, kueue.BestEffortFIFO)
		s.submit("half", 1, 4, limit)
		s.submit("whole", 1, 8, 0)
		s.after(5 * time.Minute)
		s.expect("whole", kueue.CheckStatePending, want)
		s.submit("later", 1, 4, 0)
		if overtakes := !s.jobs["later"].started.IsZero(); overtakes != (limit == 0) {
			t.Errorf("with a limit of %s, a later pod overtakes: %t", limit, overtakes)
		}
	}
}

func TestASinglePodCollectsOneNode(t *testing.T) {
	s := newSite(t, 2, kueue.BestEffortFIFO)
	s.submit("endless", 1, 5, 0)
	s.submit("limited", 1, 5, 48*time.Hour)
	s.submit("whole", 1, 8, 0)
	s.after(5 * time.Minute)
	s.expect("whole", kueue.CheckStatePending, "it starts by")
	s.submit("beside-endless", 1, 3, 0)
	s.submit("beside-limited", 1, 3, 0)
	s.expect("beside-endless", kueue.CheckStateReady, "")
	s.expect("beside-limited", kueue.CheckStatePending, "")
}

func TestAnOlderWorkloadThatGetsQuotaLaterBreaksNoStart(t *testing.T) {
	s := newSite(t, 4, kueue.BestEffortFIFO)
	s.submit("running", 4, 8, time.Hour)
	s.submit("shown", 4, 8, time.Hour)
	s.after(5 * time.Minute)
	shown := s.shown("shown")
	s.after(time.Minute)
	older := reservedFor("older", 4, now.Sub(s.clock.Now()))
	older.CreationTimestamp.Time = now.Add(-time.Hour)
	s.create(older)
	for _, restart := range []bool{false, false, false, true, false} {
		if restart {
			s.reset()
		}
		s.after(2 * timeline.Grace)
		s.expectStart("shown", shown)
	}
	if !s.shown("older").After(shown) {
		t.Errorf("the older workload is shown %s", s.shown("older"))
	}
}

func TestNoLaterWorkloadLaunchesWhileAGangWithAStartTriesACloudAgain(t *testing.T) {
	s := newSite(t, 4, kueue.BestEffortFIFO)
	s.submit("ended", 2, 8, 0)
	s.submit("running", 2, 8, time.Hour)
	s.stock = fleetv1alpha1.StockUnknown
	s.submit("gang", 4, 8, 0)
	s.after(5 * time.Minute)
	s.end("ended")
	s.submit("long", 1, 8, 0)
	shown := s.shown("gang")
	s.left = 1000
	s.after(time.Second)
	s.expect("gang", kueue.CheckStatePending, "its nodes are launched first")
	s.expectStart("gang", shown)
	s.expect("long", kueue.CheckStatePending, "these nodes are held for a gang")
}

func TestAVictimOfAnotherQueueDoesNotGetItsMachinesBack(t *testing.T) {
	for name, test := range map[string]struct{ follows, otherQueue, first string }{
		"the quota follows the stock":   {"true", "reclaims", "other"},
		"it does not":                   {"false", "reclaims", "victim"},
		"the other is of its own queue": {"true", "q", "victim"},
	} {
		t.Run(name, func(t *testing.T) {
			victim := reservedFor("victim", 2, 0)
			other := reservedFor("other", 2, time.Second)
			victim.Spec.Priority = new(int32(10))
			victim.Status.Conditions = append(victim.Status.Conditions, metav1.Condition{Type: kueue.WorkloadPreempted, Status: metav1.ConditionFalse})
			other.Status.Admission.ClusterQueue = kueue.ClusterQueueReference(test.otherQueue)
			objects := append(theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, 2), victim, other)
			for _, name := range []string{"q", "reclaims"} {
				objects = append(objects, &kueue.ClusterQueue{
					ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{shares.AnnotationFollows: test.follows}},
					Spec:       kueue.ClusterQueueSpec{CohortName: "all", Preemption: &kueue.ClusterQueuePreemption{ReclaimWithinCohort: kueue.PreemptionPolicyAny}},
				})
			}
			d := newMemoryPass(t, objects...)
			d.pass()
			d.expect(test.first, kueue.CheckStateReady, "")
		})
	}
}

func TestBackfill(t *testing.T) {
	for name, test := range map[string]struct {
		change   func(*site)
		strategy kueue.QueueingStrategy
		// running is the limit of the job for which the gang waits.
		running, limit time.Duration
		starts         bool
	}{
		"on idle nodes":               {running: time.Hour, limit: 50 * time.Minute, starts: true},
		"on the collected stock":      {running: time.Hour, limit: 50 * time.Minute, starts: true, change: (*site).reclaim},
		"on a cloud's kept nodes":     {running: time.Hour, limit: 50 * time.Minute, starts: true, change: func(s *site) { s.stock = fleetv1alpha1.StockUnknown }},
		"not if it ends too late":     {running: time.Hour, limit: 55 * time.Minute},
		"not without a limit":         {running: time.Hour},
		"not if the start is unknown": {limit: time.Minute},
		"not in a StrictFIFO queue":   {running: time.Hour, limit: time.Minute, strategy: kueue.StrictFIFO},
		"in one with the annotation":  {running: time.Hour, limit: time.Minute, strategy: kueue.StrictFIFO, change: (*site).askForBackfill, starts: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 4, test.strategy)
			s.submit("ended", 2, 8, 0)
			s.submit("running", 2, 8, test.running)
			s.submit("gang", 4, 8, 0)
			s.after(5 * time.Minute)
			s.end("ended")
			if test.change != nil {
				test.change(s)
			}
			s.after(0)
			shown := s.shown("gang")
			for _, name := range []string{"a", "b", "c"} {
				s.submit(name, 1, 8, test.limit)
				if want := test.starts && name != "c"; s.jobs[name].started.IsZero() == want {
					t.Errorf("%s should start: %t; %s", name, want, s.workload(name).Status.AdmissionChecks[0].Message)
				}
			}
			s.after(2 * timeline.Grace)
			s.after(2 * timeline.Grace)
			if got := s.shown("gang"); !got.Equal(shown) || got.IsZero() != (test.running == 0) {
				t.Errorf("the gang was shown %s, and now %s", shown, got)
			}
		})
	}
}

// Jobs end early or are stopped at their limit, and empty nodes return to the stock or stay. DROVER_BACKFILL_SEEDS raises the number of cases.
func (s *site) askForBackfill() {
	var queue kueue.ClusterQueue
	if err := s.client.Get(s.t.Context(), client.ObjectKey{Name: "q"}, &queue); err != nil {
		s.t.Fatal(err)
	}
	s.update(&queue, func() { queue.Annotations = map[string]string{waiting.AnnotationBackfill: "true"} })
}

func TestTheAnnotationLetsNoLongJobOvertakeAtTheCheck(t *testing.T) {
	s := newSite(t, 1, kueue.StrictFIFO)
	s.askForBackfill()
	s.submit("running", 1, 4, time.Hour)
	s.submit("whole", 1, 8, 0)
	s.after(time.Second)
	s.submit("long", 1, 4, 24*time.Hour)
	for range 2 {
		if !s.jobs["long"].started.IsZero() {
			t.Fatal("the later job has taken the room for which the earlier one waits")
		}
		s.after(6 * time.Minute)
	}
}

func TestBackfillDelaysNoGangBeyondTheTimeShownToIt(t *testing.T) {
	seeds, err := strconv.ParseUint(cmp.Or(os.Getenv("DROVER_BACKFILL_SEEDS"), "3"), 10, 32)
	if err != nil {
		t.Fatal("DROVER_BACKFILL_SEEDS:", err)
	}
	var reserved, backfilled int
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 0))
		s := newSite(t, 6, kueue.BestEffortFIFO)
		runs := map[string]time.Duration{}
		shown := map[string]time.Time{}
		for n := 0; n < 16 || len(s.jobs) > 0; {
			if n < 16 && random.IntN(2) == 0 {
				name := fmt.Sprintf("job-%02d", n)
				limit := []time.Duration{3, 3, 10, 30}[random.IntN(4)] * time.Minute
				runs[name] = []time.Duration{limit / 2, limit + grace}[random.IntN(2)]
				if random.IntN(16) == 0 {
					limit = 0
				}
				s.submit(name, []int32{1, 1, 2, 3, 4, 6}[random.IntN(6)], 8, limit)
				n++
			}
			step := 3 * time.Minute
			for _, name := range slices.Sorted(maps.Keys(s.jobs)) {
				j := s.jobs[name]
				if at := s.shown(name); !at.IsZero() && (shown[name].IsZero() || at.Before(shown[name])) {
					shown[name] = at
				}
				if !j.started.IsZero() {
					step = max(min(step, j.started.Add(runs[name]).Sub(s.clock.Now())), 0)
				}
			}
			s.clock.SetTime(s.clock.Now().Add(step))
			for _, name := range slices.Sorted(maps.Keys(s.jobs)) {
				j := s.jobs[name]
				if j.started.IsZero() || s.clock.Since(j.started) < runs[name] {
					continue
				}
				if at, made := shown[name]; made && j.started.After(at) {
					t.Errorf("seed %d: %s has started %s after the time shown to it", seed, name, j.started.Sub(at))
				}
				if slices.ContainsFunc(slices.Collect(maps.Keys(shown)), func(gang string) bool {
					return gang < name && s.jobs[gang] != nil && s.jobs[gang].started.IsZero() && j.started.After(s.workload(gang).CreationTimestamp.Add(5*time.Minute))
				}) {
					backfilled++
				}
				s.end(name)
			}
			if random.IntN(2) == 0 {
				s.reclaim()
			}
			s.after(0)
		}
		reserved += len(shown)
	}
	t.Logf("%d workloads were shown a start, and %d jobs were backfilled", reserved, backfilled)
	if reserved == 0 || backfilled == 0 {
		t.Error("the cases do not test backfill")
	}
}

// The pods before it are slow to stop.
func TestAWorkloadKeepsItsPlaceWhileItsStartIsUnknown(t *testing.T) {
	for name, c := range map[string]struct {
		machines  int32
		meanwhile func(*site)
	}{"a gang": {4, func(*site) {}}, "a restart": {4, (*site).reset}, "a single pod": {1, func(*site) {}}} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, c.machines, kueue.BestEffortFIFO)
			s.submit("slow", 1, 4, 10*time.Minute)
			s.submit("first", c.machines, 8, time.Hour)
			s.after(collectAfter)
			s.submit("long", 1, 4, time.Hour)
			for range 20 {
				s.after(30 * time.Second)
				c.meanwhile(s)
			}
			s.expect("first", kueue.CheckStatePending, "its start is unknown")
			s.end("slow")
			s.after(0)
			s.expect("first", kueue.CheckStateReady, "")
			s.expect("long", kueue.CheckStatePending, "")
		})
	}
}

func TestAWorkloadOnBusyNodesWithoutAnOfferingIsShownItsStart(t *testing.T) {
	s := newSite(t, 1, kueue.BestEffortFIFO)
	s.submit("busy", 1, 8, time.Hour)
	other := theOffering(0)
	s.update(other, func() { other.Spec.Requirements[0].Values = []string{"other"} })
	s.submit("w", 1, 8, 0)
	s.expect("w", kueue.CheckStatePending, "no node has room for a pod, and no offering matches")
	s.after(collectAfter)
	s.expect("w", kueue.CheckStatePending, "it starts by")
}
