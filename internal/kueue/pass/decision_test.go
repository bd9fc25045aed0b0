package pass

import (
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/reservationmark"
)

// decideIn returns the decision for a workload that is alone in its pass, and has no launch.
func decideIn(w *assess.Workload, offerings []assess.Offering, nodes []podneeds.Template, room []fit.Node, reservations *ledger.Ledger) Decision {
	for i := range w.PodSets {
		set := &w.PodSets[i]
		set.ExtraTolerations = assess.ExtraTolerations(set, offerings, nil)
	}
	world := assess.World{
		Offerings: offerings, Nodes: nodes, Now: now, Random: func() float64 { return 0.5 },
		Taken: reservations.Begin(ledger.Nodes{Ready: nodefit.New(room).Members()}, now),
	}
	return decideWithoutRequests(w, assess.Of(w, world), world)
}

func TestTheDecisionFollowsFromRoomAndStock(t *testing.T) {
	config := func(change func(*fleetv1alpha1.CapacityCheckConfigSpec), sets ...assess.PodSet) *assess.Workload {
		w := workload(sets...)
		change(&w.Config)
		return w
	}
	reserved := func(nodes int32) []ledger.Reservation {
		return []ledger.Reservation{{Key: "check/other", Nodes: map[string]int32{"a": nodes}}}
	}
	for name, c := range map[string]struct {
		w            *assess.Workload
		offerings    []assess.Offering
		nodes        []podneeds.Template
		room         []fit.Node
		reservations []ledger.Reservation

		state   kueue.CheckState
		reason  string
		message []string // parts
		take    map[string]int32
	}{
		"enough": {
			w: workload(pods("main", 64, 8)), offerings: []assess.Offering{gpuOffering("a", 64)},
			state: kueue.CheckStateReady, reason: assess.ReasonCapacityPromised, take: map[string]int32{"a": 64},
			message: []string{"64 × a"},
		},
		"a summary with the flavor's label launches first": {
			w: workload(pods("main", 64, 8)), offerings: []assess.Offering{gpuOffering("a", 1000, summaryOf("a100", "h100"))},
			state: kueue.CheckStatePending, reason: assess.ReasonProvisioning,
		},
		"a summary without the flavor's label does not match": {
			w: workload(pods("main", 64, 8)), offerings: []assess.Offering{gpuOffering("a", 1000, summaryOf("a100", "l4"))},
			state: kueue.CheckStatePending, reason: assess.ReasonNoOffering,
		},
		"storage that an offering does not state may fit": {
			w: workload(pods("main", 1, 8, func(s *assess.PodSet) {
				s.OwnRequests[corev1.ResourceEphemeralStorage] = 1 << 30
				s.Profile.Resources[corev1.ResourceEphemeralStorage] = 1 << 30
			})), offerings: []assess.Offering{gpuOffering("a", 1)},
			state: kueue.CheckStateReady, take: map[string]int32{"a": 1},
		},
		"one node short": {
			w: workload(pods("main", 64, 8)), offerings: []assess.Offering{gpuOffering("a", 32, only("Medium"))},
			state: kueue.CheckStatePending, reason: assess.ReasonCapacityShort,
			message: []string{"needs 64 × 8 nvidia.com/gpu in flavor gpu-h100; no node has room for a pod, and machines can be launched for only 32 pods; next check in 40 s"},
		},
		"offerings without a limit, and pods without requests": {
			w: workload(pods("main", 1, 0)), offerings: []assess.Offering{gpuOffering("a", math.MaxInt32), gpuOffering("b", math.MaxInt32), gpuOffering("c", math.MaxInt32)},
			state: kueue.CheckStateReady, take: map[string]int32{"a": 1},
		},
		"pods share nodes": {
			w: workload(pods("main", 5, 2)), offerings: []assess.Offering{gpuOffering("a", 9)},
			state: kueue.CheckStateReady, take: map[string]int32{"a": 2},
		},
		"a pod set uses the free room of another one's nodes": {
			w: workload(pods("launcher", 2, 1), pods("workers", 2, 6)), offerings: []assess.Offering{gpuOffering("a", 2)},
			state: kueue.CheckStateReady, take: map[string]int32{"a": 2},
		},
		"two pod sets do not count on the same node": {
			w: workload(pods("one", 2, 8), pods("two", 2, 8)), offerings: []assess.Offering{gpuOffering("a", 3)},
			state: kueue.CheckStatePending, reason: assess.ReasonCapacityShort,
		},
		"pods with anti-affinity use a node each": {
			w: workload(pods("main", 3, 1, func(s *assess.PodSet) {
				s.Profile.AntiAffinity = []podneeds.AntiAffinity{{TopologyKey: corev1.LabelHostname}}
			})), offerings: []assess.Offering{gpuOffering("a", 9)},
			state: kueue.CheckStateReady, take: map[string]int32{"a": 3},
		},
		"pods with anti-affinity by domain use one node of it": {
			w: workload(pods("main", 2, 1, func(s *assess.PodSet) {
				s.Profile.AntiAffinity = []podneeds.AntiAffinity{{TopologyKey: "type"}}
			})), offerings: []assess.Offering{gpuOffering("a", 9)},
			state: kueue.CheckStatePending, message: []string{"for only 1 pod"},
		},
		"offerings are sorted by availability, then by cost": {
			w:         workload(pods("main", 5, 8)),
			offerings: []assess.Offering{gpuOffering("a", 9, only("Medium")), gpuOffering("b", 2, cost(2)), gpuOffering("c", 2, cost(1))},
			state:     kueue.CheckStateReady, take: map[string]int32{"c": 2, "b": 2, "a": 1},
		},
		"nodes promised to others are not available": {
			w: workload(pods("main", 2, 8)), offerings: []assess.Offering{gpuOffering("a", 5)}, reservations: reserved(4),
			state: kueue.CheckStatePending, message: []string{"for only 1 pod", "other workloads have reserved 4 machines"},
		},
		"its own promise does not count": {
			w: workload(pods("main", 2, 8)), offerings: []assess.Offering{gpuOffering("a", 2)},
			reservations: []ledger.Reservation{{Key: "check/uid", Nodes: map[string]int32{"a": 2}}},
			state:        kueue.CheckStateReady, take: map[string]int32{"a": 2},
		},
		"below the confidence threshold": {
			w: workload(pods("main", 2, 8)), offerings: []assess.Offering{gpuOffering("a", 9, only("Low"))},
			state: kueue.CheckStatePending, message: []string{"the availability of a is Low, and the check's minAvailability is Medium"},
		},
		"sold out, whatever the threshold": {
			w: workload(pods("main", 2, 8)), offerings: []assess.Offering{gpuOffering("a", 0, only("None"))},
			state: kueue.CheckStatePending, message: []string{"no machine is left to launch; next check"},
		},
		"a lower threshold": {
			w:         config(func(c *fleetv1alpha1.CapacityCheckConfigSpec) { c.MinAvailability = "Low" }, pods("main", 2, 8)),
			offerings: []assess.Offering{gpuOffering("a", 9, only("Low"))}, state: kueue.CheckStateReady, take: map[string]int32{"a": 2},
		},
		"availability None is never enough": {
			w:         config(func(c *fleetv1alpha1.CapacityCheckConfigSpec) { c.MinAvailability = "Low" }, pods("main", 2, 8)),
			offerings: []assess.Offering{gpuOffering("a", 9, only("None"))}, state: kueue.CheckStatePending,
		},
		"no offering has the flavor's labels": {
			w: workload(pods("main", 2, 8)), offerings: []assess.Offering{gpuOffering("a", 9, ofType("a100"))},
			state: kueue.CheckStatePending, reason: assess.ReasonNoOffering, message: []string{"no offering matches", "type In [h100]"},
		},
		"a taint excludes pods that do not tolerate it": {
			w: workload(pods("main", 1, 8)),
			offerings: []assess.Offering{gpuOffering("a", 9, func(o *assess.Offering) {
				o.Template.Taints = []corev1.Taint{{Key: "team", Value: "x", Effect: corev1.TaintEffectNoSchedule}}
			})},
			state: kueue.CheckStatePending, reason: assess.ReasonNoOffering,
		},
		"a gang takes one atomic offering": {
			w: workload(pods("main", 3, 8, gang)), offerings: []assess.Offering{gpuOffering("a", 2), gpuOffering("b", 3, cost(9))},
			state: kueue.CheckStateReady, take: map[string]int32{"b": 3},
		},
		"a gang is not split": {
			w: workload(pods("main", 4, 8, gang)), offerings: []assess.Offering{gpuOffering("a", 2), gpuOffering("b", 2)},
			state: kueue.CheckStatePending, reason: assess.ReasonCapacityShort, message: []string{"for only 2 pods"},
		},
		"a gang launches first without atomic provisioning": {
			w: workload(pods("main", 3, 8, gang)), offerings: []assess.Offering{gpuOffering("a", 9, oneByOne)},
			state: kueue.CheckStatePending, reason: assess.ReasonProvisioning, message: []string{"no matching offering supports atomic provisioning"},
		},
		"a gang is rejected by configuration": {
			w: config(func(c *fleetv1alpha1.CapacityCheckConfigSpec) { c.AtomicProvisioning = fleetv1alpha1.AtomicReject },
				pods("main", 3, 8, gang)), offerings: []assess.Offering{gpuOffering("a", 9, oneByOne)},
			state: kueue.CheckStateRejected, reason: assess.ReasonNotAtomic,
		},
		"atomic provisioning is waived": {
			w: config(func(c *fleetv1alpha1.CapacityCheckConfigSpec) { c.AtomicProvisioning = fleetv1alpha1.AtomicWaive },
				pods("main", 3, 8, gang)), offerings: []assess.Offering{gpuOffering("a", 9, oneByOne)},
			state: kueue.CheckStateReady, take: map[string]int32{"a": 3},
		},
		"one node is atomic by itself": {
			w: workload(pods("main", 4, 2, gang)), offerings: []assess.Offering{gpuOffering("a", 9, oneByOne)},
			state: kueue.CheckStateReady, take: map[string]int32{"a": 1},
		},
		"a pod that is too large for any node": {
			w: workload(pods("main", 1, 16)), offerings: []assess.Offering{gpuOffering("a", 9), gpuOffering("b", 0)},
			state: kueue.CheckStateRejected, reason: assess.ReasonPodTooLarge,
			message: []string{"can never run in flavor gpu-h100", "16 nvidia.com/gpu", "has 8 nvidia.com/gpu"},
		},
		"no rejection while a larger node exists": {
			w: workload(pods("main", 1, 16)), offerings: []assess.Offering{gpuOffering("a", 9)},
			nodes: []podneeds.Template{{Labels: map[string]string{"type": "h100"}, Allocatable: capacity.Resources{"nvidia.com/gpu": 16}}},
			state: kueue.CheckStatePending,
		},
		"no rejection because of a stale hint": {
			w: workload(pods("main", 1, 16)), offerings: []assess.Offering{gpuOffering("a", 9), gpuOffering("b", 9, stale)},
			state: kueue.CheckStatePending,
		},
		"a stale stock does not count": {
			w: workload(pods("main", 1, 8)), offerings: []assess.Offering{gpuOffering("a", 9, stale)},
			state: kueue.CheckStatePending, reason: assess.ReasonHintsStale, message: []string{"not confirmed its stock since 2026-03-01T11:00:00Z"},
		},
		"without hints like with stale hints": {
			w: workload(pods("main", 1, 8)), state: kueue.CheckStatePending, reason: assess.ReasonHintsStale,
		},
		"a pod set of another flavor is ignored": {
			w: workload(pods("main", 1, 8, func(s *assess.PodSet) { s.Concerned = false })), offerings: []assess.Offering{gpuOffering("a", 0)},
			state: kueue.CheckStateReady, reason: assess.ReasonNotConcerned,
		},
		"room on Ready nodes is enough": {
			w: workload(pods("main", 2, 8)), offerings: []assess.Offering{gpuOffering("a", 0)}, room: []fit.Node{gpuNode("n1"), gpuNode("n2")},
			state: kueue.CheckStateReady, reason: assess.ReasonNodesReady, take: map[string]int32{},
			message: []string{"Ready nodes have room for 2 pods"},
		},
		"room on Ready nodes, and the rest from a hint": {
			w: workload(pods("main", 3, 8)), offerings: []assess.Offering{gpuOffering("a", 2)}, room: []fit.Node{gpuNode("n1")},
			state: kueue.CheckStateReady, take: map[string]int32{"a": 2}, message: []string{"2 × a", "Ready nodes have room for 1 pod"},
		},
		"room on Ready nodes, but too few other nodes": {
			w: workload(pods("main", 4, 8)), offerings: []assess.Offering{gpuOffering("a", 2)}, room: []fit.Node{gpuNode("n1")},
			state: kueue.CheckStatePending, message: []string{"needs 4 × 8", "nodes have room for 1 pod, and machines can be launched for only 2 pods"},
		},
		"room on Ready nodes needs no fresh hint": {
			w: workload(pods("main", 1, 8)), room: []fit.Node{gpuNode("n1")}, state: kueue.CheckStateReady,
		},
		"a gang launches first if it needs existing and new nodes": {
			w: workload(pods("main", 3, 8, gang)), offerings: []assess.Offering{gpuOffering("a", 2)}, room: []fit.Node{gpuNode("n1")},
			state: kueue.CheckStatePending, reason: assess.ReasonProvisioning, message: []string{"needs Ready nodes and new ones"},
		},
		"no rejection because of resources that only the quota has": {
			w: workload(pods("main", 1, 8, func(s *assess.PodSet) { s.Profile.Resources["cpu"] = 97000 })), offerings: []assess.Offering{gpuOffering("a", 9)},
			state: kueue.CheckStatePending, reason: assess.ReasonCapacityShort,
		},
		"running workloads are not stopped": {
			w:     func() *assess.Workload { w := workload(pods("main", 1, 8)); w.Running = true; return w }(),
			state: kueue.CheckStateReady, reason: assess.ReasonAlreadyRunning,
		},
		"quota is released at the timeout": {
			w: func() *assess.Workload {
				w := workload(pods("main", 2, 8))
				w.QuotaReservedAt = now.Add(-10 * time.Minute)
				w.Retries = 2
				return w
			}(), offerings: []assess.Offering{gpuOffering("a", 1)},
			state: kueue.CheckStateRetry, reason: assess.ReasonCapacityShort,
			message: []string{"in flavor gpu-h100", "released its quota after 10m0s", "queued again in 264 s"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			reservations := ledger.New()
			for _, p := range c.reservations {
				reservations.Reserve(p)
			}
			d := decideIn(c.w, c.offerings, c.nodes, c.room, reservations)
			if d.State != c.state || (c.reason != "" && d.Reason != c.reason) {
				t.Fatalf("decided %s (%s): %s; expected %s (%s)", d.State, d.Reason, d.Message, c.state, c.reason)
			}
			for _, part := range c.message {
				if !strings.Contains(d.Message, part) {
					t.Errorf("the message %q does not say %q", d.Message, part)
				}
			}
			if c.take != nil {
				if diff := cmp.Diff(c.take, d.Nodes); diff != "" {
					t.Errorf("promised nodes differ (-expected +promised):\n%s", diff)
				}
			}
		})
	}
}

// Ready adds tolerations for the taints of the devices. It sets no existing key, as Kueue rejects that.
func TestUpdatesAreAdditive(t *testing.T) {
	o := gpuOffering("a", 9, func(o *assess.Offering) {
		o.Template.Taints = []corev1.Taint{
			{Key: "nvidia.com/gpu", Effect: corev1.TaintEffectNoSchedule}, {Key: "known", Value: "v", Effect: corev1.TaintEffectNoSchedule},
		}
	})
	w := workload(pods("main", 1, 8, func(s *assess.PodSet) {
		s.Profile.Tolerations = []corev1.Toleration{{Key: "known", Operator: corev1.TolerationOpExists}}
	}))
	d := decideIn(w, []assess.Offering{o}, nil, nil, ledger.New())
	want := []kueue.PodSetUpdate{{
		Name:        "main",
		Tolerations: []corev1.Toleration{{Key: "nvidia.com/gpu", Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}},
	}}
	if diff := cmp.Diff(want, d.Updates); diff != "" {
		t.Errorf("updates differ (-expected +made):\n%s", diff)
	}
	for _, check := range []string{"fleet-capacity", strings.Repeat("long.", 40)} {
		us := assess.WriteReservation(d.Updates, check, w, d.Nodes)
		got, made := reservationmark.ReadNodes(us, check)
		if diff := cmp.Diff(d.Nodes, got); diff != "" || !made {
			t.Errorf("the promise of check %q is not what was written (-expected +read):\n%s", check, diff)
		}
	}
	if got, made := reservationmark.ReadNodes(d.Updates, "another"); made {
		t.Errorf("a promise %v of a check that made none", got)
	}
	// A Job that is a copy of a running one already has the annotation: Kueue would reject another value for good.
	w.PodSets[0].Annotated = map[string]string{reservationmark.Annotation("fleet-capacity"): "old"}
	for _, u := range assess.WriteReservation(nil, "fleet-capacity", w, d.Nodes) {
		t.Errorf("update %+v writes over an annotation of the template", u)
	}
}

func TestBackoffDoublesUpToTheMost(t *testing.T) {
	config := fleetv1alpha1.CapacityCheckConfigSpec{
		BackoffBase: &metav1.Duration{Duration: 10 * time.Second}, BackoffMax: &metav1.Duration{Duration: 60 * time.Second},
	}.WithDefaults()
	for retries, want := range []time.Duration{10, 20, 40, 60, 60} {
		if got := Backoff(config, int32(retries), func() float64 { return 0 }); got != want*time.Second {
			t.Errorf("back-off after %d retries is %s, expected %s", retries, got, want*time.Second)
		}
	}
	if got := Backoff(config, 1, func() float64 { return 0.999 }); got != 24*time.Second {
		t.Errorf("the most jitter gives %s, expected a fifth on top of 20s", got)
	}
	if got := Backoff(config, 1<<30, func() float64 { return 0 }); got != 60*time.Second {
		t.Errorf("after very many retries the back-off is %s", got)
	}
}

func reservation(key string, nodes int32, since time.Duration, admitted bool) ledger.Reservation {
	return ledger.Reservation{Key: key, Nodes: map[string]int32{"a": nodes}, Since: now.Add(since), Admitted: admitted}
}

func upcoming(kind string, names ...string) []fleetv1alpha1.UpcomingNode {
	var out []fleetv1alpha1.UpcomingNode
	for _, name := range names {
		out = append(out, fleetv1alpha1.UpcomingNode{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec:       fleetv1alpha1.UpcomingNodeSpec{Labels: map[string]string{"type": kind, "zone": "a"}},
		})
	}
	return out
}

func launched(names ...string) []fleetv1alpha1.UpcomingNode { return upcoming("h100", names...) }

// If an offering's count has decreased and its nodes are on their way, admitted reservations are reduced, the oldest first.
func TestNodesOnTheirWayReduceAdmittedReservations(t *testing.T) {
	l := ledger.New()
	assess.Observe(l, []assess.Offering{gpuOffering("a", 20)}, launched("earlier"))
	l.Reserve(reservation("waiting", 4, 0, false))
	l.Reserve(reservation("second", 4, 2*time.Second, true))
	l.Reserve(reservation("first", 4, time.Second, true))

	assess.Observe(l, []assess.Offering{gpuOffering("a", 14)}, launched("earlier", "1", "2", "3")) // six were taken, three are on their way
	if got := l.ReservedByOthers("a", ""); got != 9 {
		t.Fatalf("%d nodes are promised, expected 1 of first, 4 of second and 4 of waiting", got)
	}
	assess.Observe(l, []assess.Offering{gpuOffering("a", 14)}, launched("earlier", "1", "2", "3", "4", "5", "6"))
	if diff := cmp.Diff([]string{"second", "waiting"}, l.Keys()); diff != "" {
		t.Fatalf("promises after six nodes were taken (-expected +left):\n%s", diff)
	}
	if got := l.ReservedByOthers("a", ""); got != 6 {
		t.Errorf("%d nodes are promised, expected 2 of second and 4 of waiting", got)
	}
	assess.Observe(l, []assess.Offering{gpuOffering("a", 0)}, launched("7", "8", "9", "10"))
	if diff := cmp.Diff([]string{"waiting"}, l.Keys()); diff != "" {
		t.Errorf("what is not admitted has taken nothing (-expected +left):\n%s", diff)
	}
}

// Nodes that other clusters take, and nodes of another kind, do not change reservations.
func TestOtherNodesDoNotReduceReservations(t *testing.T) {
	l := ledger.New()
	offerings := func(count int32) []assess.Offering {
		return []assess.Offering{gpuOffering("a", count), gpuOffering("b", 5, ofType("a100"))}
	}
	assess.Observe(l, offerings(20), nil)
	l.Reserve(reservation("ours", 4, 0, true))
	assess.Observe(l, offerings(10), nil)
	assess.Observe(l, offerings(10), upcoming("a100", "x"))
	if got := l.ReservedByOthers("a", ""); got != 4 {
		t.Errorf("%d nodes are promised after others took theirs, expected 4", got)
	}
	l.Release("ours")
	assess.Observe(l, offerings(10), nil)
	l.Reserve(reservation("next", 2, 0, true))
	assess.Observe(l, offerings(10), launched("1", "2")) // the offering's count has not decreased yet
	if got := l.ReservedByOthers("a", ""); got != 2 {
		t.Errorf("%d nodes are promised, expected 2: what others took before is not the next one's", got)
	}
	assess.Observe(l, offerings(8), launched("1", "2"))
	if got := l.ReservedByOthers("a", ""); got != 0 {
		t.Errorf("%d nodes are promised that are on their way", got)
	}
}

// The ledger follows the workloads, but keeps reduced reservations.
func TestLedgerFollowsTheWorkloads(t *testing.T) {
	l := ledger.New()
	assess.Observe(l, []assess.Offering{gpuOffering("a", 20)}, nil)
	follow := func(want map[string]int32, reservations ...ledger.Reservation) {
		t.Helper()
		l.Sync(reservations, map[string]bool{"waiting": true})
		got := map[string]int32{}
		for _, key := range l.Keys() {
			p, _ := l.Get(key)
			got[key] = p.Nodes["a"]
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("promised (-expected +left):\n%s", diff)
		}
	}
	l.Reserve(reservation("waiting", 1, 0, false)) // it is unknown whether it was written
	l.Reserve(reservation("gone", 2, 0, false))
	follow(map[string]int32{"waiting": 1, "w": 4}, reservation("w", 4, 0, true))
	assess.Observe(l, []assess.Offering{gpuOffering("a", 17)}, launched("1", "2", "3"))
	follow(map[string]int32{"waiting": 1, "w": 1}, reservation("w", 4, 0, true))

	over := reservation("w", 0, 0, true)
	over.Nodes = nil // its pods have their nodes
	follow(map[string]int32{"waiting": 1}, over)
	follow(map[string]int32{"waiting": 1}, reservation("w", 4, 0, true))                   // one of them is gone again
	follow(map[string]int32{"waiting": 1, "w": 4}, reservation("w", 4, time.Minute, true)) // another admission
}

// For any sequence of workloads, the reservations never exceed the offering, and when all workloads are deleted the ledger is empty.
func TestLedgerIsEmptyAtTheEnd(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := ledger.New()
		count := rapid.Int32Range(0, 50).Draw(t, "count")
		for i := range rapid.IntRange(0, 40).Draw(t, "steps") {
			offerings := []assess.Offering{gpuOffering("a", count)}
			assess.Observe(l, offerings, launched(strconv.Itoa(i)))
			w := workload(pods("main", rapid.Int32Range(1, 12).Draw(t, "pods"), rapid.Int64Range(1, 8).Draw(t, "gpus")))
			w.Key = rapid.SampledFrom([]string{"1", "2", "3", "4", "5"}).Draw(t, "key")
			switch rapid.IntRange(0, 3).Draw(t, "step") {
			case 0, 1:
				d := decideIn(w, offerings, nil, nil, l)
				l.Release(w.Key)
				if len(d.Nodes) > 0 {
					l.Reserve(ledger.Reservation{Key: w.Key, Nodes: d.Nodes, Since: now.Add(time.Duration(i))})
				}
			case 2:
				l.Release(w.Key)
			case 3:
				if p, known := l.Get(w.Key); known {
					p.Admitted = true
					l.Reserve(p)
				}
			}
			if got := l.ReservedByOthers("a", ""); got > count {
				t.Fatalf("%d nodes are promised of %d", got, count)
			}
		}
		for _, key := range []string{"1", "2", "3", "4", "5"} {
			l.Release(key)
		}
		if totals := l.Totals(); len(totals) != 0 || len(l.Keys()) != 0 {
			t.Fatalf("everybody is gone and %v is promised", totals)
		}
	})
}
