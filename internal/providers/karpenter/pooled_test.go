package karpenter

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// working are the facts while nothing fails.
var working = nodepoollease.Facts{After: time.Minute, Serving: true, Steady: true}

// stateOf returns a NodePool with a limit of 8 cores, and one offering with 4.
func stateOf(t *testing.T, capacityType string, stock int32, usedCores int) *poolState {
	pool := object(t, `{metadata: {name: p}, spec: {limits: {cpu: 8}, template: {spec: {nodeClassRef: {group: g, kind: K, name: c}}}},
		status: {resources: {cpu: "%d"}}}`, usedCores)
	parsed, err := nodepool.Parse(pool)
	must(t, err)
	return &poolState{poolView: poolView{object: pool, parsed: parsed}, types: &classTypes{}, offerings: parsed.Offerings([]provider.Offering{{Offering: capacity.Offering{
		Name: "m", Labels: map[string]string{labelCapacityType: capacityType, labelReservation: "cr-1"}, Capacity: capacity.Resources{"cpu": 4000},
		Domains: []capacity.Domain{{Name: "a", Available: stock}}}}})}
}

func expectStock(t *testing.T, when string, s *poolState, after time.Duration, count census, want string) {
	t.Helper()
	s.update(noon.Add(after), count, working, "")
	var got []string
	for _, o := range s.offered() {
		got = append(got, fmt.Sprint(map[bool]string{true: "Drover ", false: "Karpenter "}[o.LaunchedBy == ""], o.Domains[0].Available))
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("%s: the stock is %q, want %q", when, got, want)
	}
}

func TestOnlyOneSideLaunchesForANodePool(t *testing.T) {
	s := stateOf(t, "spot", 9, 0)
	expectStock(t, "at first", s, 0, census{}, "Karpenter 9")
	s.wanted = true
	expectStock(t, "before it is blocked", s, time.Hour, census{}, "Drover 0, Karpenter 9")
	must(t, block(s.object, noon))
	expectStock(t, "while Karpenter may still plan", s, time.Second, census{}, "Drover 0, Karpenter 9")
	expectStock(t, "while Karpenter launches", s, handover, census{unadopted: true}, "Drover 0, Karpenter 9")
	expectStock(t, "after the handover", s, handover, census{}, "Drover 9")
	s.types.problem = "not Ready"
	expectStock(t, "with a broken node class", s, 2*handover, census{}, "Drover 0")
	s.types.problem = ""
	must(t, unblock(s.object))
	expectStock(t, "after kubectl replace", s, time.Hour, census{}, "Drover 0, Karpenter 9")
	s.wanted = false
	expectStock(t, "when it is given back", s, time.Hour, census{}, "Karpenter 9")
}

func TestPodsAreNotLeftToANodePoolAtItsLimit(t *testing.T) {
	expectStock(t, "with room", stateOf(t, "spot", 9, 4), 0, census{}, "Karpenter 9")
	expectStock(t, "while the last node starts", stateOf(t, "spot", 9, 8), 0, census{starting: true}, "Karpenter 9")
	expectStock(t, "without room", stateOf(t, "spot", 9, 6), 0, census{}, "")
}

func TestKarpenterIsLaunchingUntilShortlyAfterItsLastNodeStarts(t *testing.T) {
	s := stateOf(t, "spot", 9, 0)
	for i, step := range []struct{ starting, want bool }{{false, false}, {true, true}, {false, true}, {false, false}} {
		s.update(noon.Add(time.Duration(i)*launchGap/2), census{starting: step.starting}, working, "")
		if got := s.offered()[0].Launching; got != step.want {
			t.Errorf("step %d: Launching is %v", i, got)
		}
	}
}

func TestAFullReservationKeepsItsSizeWhenAMachineEnds(t *testing.T) {
	s := stateOf(t, "reserved", 0, 0)
	s.wanted = true
	must(t, block(s.object, noon))
	expectStock(t, "when full", s, time.Hour, census{reserved: map[string]int32{"cr-1": 2}}, "Drover 2")
	expectStock(t, "with one less", s, time.Hour, census{reserved: map[string]int32{"cr-1": 1}}, "Drover 2")
}

func TestAMachineIsOutdatedBeforeItExpires(t *testing.T) {
	for _, c := range []struct {
		life  string
		hours time.Duration
		want  bool
	}{{"Never", 9999, false}, {"720h", 695, false}, {"720h", 696, true}, {"10h", 8, false}, {"10h", 9, true}} {
		claim := object(t, "{metadata: {creationTimestamp: %q}, spec: {expireAfter: %s}}", noon.Format(time.RFC3339), c.life)
		if got := outdated(claim, noon.Add(c.hours*time.Hour)); (got != "") != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestANodeIsGivenBackAsTheUserHadIt(t *testing.T) {
	const (
		protected = `{metadata: {labels: {a: b}, annotations: {karpenter.sh/do-not-disrupt: "true"}}, spec: {unschedulable: true}}`
		plain     = `{metadata: {labels: {a: b}, annotations: {c: d}}, spec: {taints: [{key: gpu, effect: NoSchedule}]}}`
		draining  = `{metadata: {labels: {a: b, fleet.lucy.sh/machine: m}, annotations: {c: d, fleet.lucy.sh/cordoned-by-reclaim: r}},
			spec: {unschedulable: true, taints: [{key: gpu, effect: NoSchedule}, {key: fleet.lucy.sh/reclaiming}, {key: fleet.lucy.sh/retiring}]}}`
	)
	for before, after := range map[string]string{protected: protected, plain: plain, draining: plain} {
		node := object(t, "%s", before)
		mark(node)
		mark(node)
		must(t, unmarkNode(node))
		if diff := cmp.Diff(object(t, "%s", after), node); diff != "" {
			t.Errorf("-want +got:\n%s", diff)
		}
	}
}

// The NodeClaim has no owner, as after kubectl delete --cascade=orphan. Karpenter still counts it for a NodePool with that name.
func TestAStuckClaimDoesNotCountAsStarting(t *testing.T) {
	all := byName{"a": object(t, "{metadata: {creationTimestamp: %q, labels: {%s: p}, annotations: {%s: h}}}", noon.Format(time.RFC3339), labelNodePool, annotationPoolHash)}
	for age, want := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
		if got := countClaims(all, noon.Add(age))["p"].starting; got != want {
			t.Errorf("after %s: starting is %v", age, got)
		}
	}
}

func TestAlternativesKeepTheChosenTenancy(t *testing.T) {
	const tenancy = groupAWS + "/instance-tenancy"
	k, err := onAWS(t, "name: other, instanceType: m6.large, labels: {"+tenancy+": default}")
	must(t, err)
	k.current.Load().byName["other"].Choices = []capacity.Requirement{{Key: tenancy, Operator: capacity.OperatorExists}}
	request := provider.Request{Labels: map[string]string{tenancy: "dedicated"}, Alternatives: []string{"other"}}
	spec := map[string]any{}
	must(t, k.create(t.Context(), request, k.config.NodeClass, metav1.ObjectMeta{Name: "m", Labels: map[string]string{}}, spec))
	if got := fmt.Sprint(spec["requirements"]); !strings.Contains(got, "values:[dedicated]") {
		t.Errorf("the requirements are %s", got)
	}
}

func TestNoClaimIsMadeFromAnEarlierVersionOfItsNodePool(t *testing.T) {
	file, err := onAWS(t, "name: one, instanceType: a")
	must(t, err)
	k := &pooled{claims: file.claims}
	view := stateOf(t, "spot", 9, 0).poolView
	latest := view.object.DeepCopy()
	latest.SetGeneration(2)
	_, err = k.client.Resource(nodePools).Create(t.Context(), latest, metav1.CreateOptions{})
	must(t, err)
	create := func(known *unstructured.Unstructured) error {
		k.pools.Store(&map[string]poolView{"p": {known, view.parsed, true}})
		return k.Create(t.Context(), provider.Request{Offering: "one", Labels: map[string]string{labelNodePool: "p"}},
			metav1.ObjectMeta{Name: "m", Labels: map[string]string{}, Annotations: map[string]string{}})
	}
	if err := create(view.object); err == nil || apierrors.IsBadRequest(err) {
		t.Errorf("got %v, want an error after which the launch is repeated", err)
	}
	must(t, create(latest))
}

func TestAlternativesCountForMinValues(t *testing.T) {
	k, err := onAWS(t, "name: a, labels: {family: m5}", "name: b, labels: {family: m5}", "name: c, labels: {family: c5}", "name: d")
	must(t, err)
	all := k.current.Load()
	all.byName["a"].MinValues = map[string]int32{"family": 2}
	for alternative, misses := range map[string]bool{"b": true, "c": false, "d": true} {
		if got := missedMinValues(all.byName["a"], []string{alternative}, all); (got != "") != misses {
			t.Errorf("with %s: got %q", alternative, got)
		}
	}
}
