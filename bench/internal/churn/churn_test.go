package churn_test

import (
	"bytes"
	"math"
	"reflect"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/churn"
	"github.com/drover-sh/drover/bench/internal/services"
	"github.com/drover-sh/drover/internal/simulate"
)

var offerings = []configv1alpha1.Offering{{Name: "large", Cost: 6, Allocatable: map[string]string{"cpu": "16", "memory": "64Gi"},
	Domains: []configv1alpha1.OfferingDomain{{Name: "a", Stock: 100}}}}

func loadFile(t *testing.T, seed uint64, length time.Duration) []byte {
	t.Helper()
	load, err := churn.WithRules.Scenario(seed, length, offerings, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	file, err := yaml.Marshal(load)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestTheLoadIsAScenarioThatDependsOnlyOnItsSeed(t *testing.T) {
	for _, length := range []time.Duration{time.Minute, 20 * time.Minute} {
		file := loadFile(t, 1, length)
		if _, err := simulate.Parse(file); err != nil {
			t.Errorf("%s: %v", length, err)
		}
		if !bytes.Equal(file, loadFile(t, 1, length)) || bytes.Equal(file, loadFile(t, 2, length)) {
			t.Errorf("%s: want the same load for the same seed, and another for another", length)
		}
	}
}

func TestTheLoadRisesAndFalls(t *testing.T) {
	load, err := churn.Plain.Scenario(1, 20*time.Minute, offerings, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	replicas := map[string]int{}
	var first, peak, last int
	for _, e := range load.Events {
		switch {
		case e.Create != nil && e.Create.Kind == "":
			replicas[e.Create.Name] = e.Create.Replicas
			first += e.Create.Replicas
			last += e.Create.Replicas
		case e.Scale != nil:
			last += e.Scale.Replicas - replicas[e.Scale.Name]
			replicas[e.Scale.Name] = e.Scale.Replicas
		}
		peak = max(peak, last)
	}
	if first < 100 || 2*peak < 3*first || 2*peak < 3*last {
		t.Errorf("the services have %d, %d and %d pods, want at least 100, and half as many more at the peak", first, peak, last)
	}
}

func TestTheLoadsDifferOnlyInTheRulesThatTheServicesGetInTurn(t *testing.T) {
	want, err := churn.Plain.Scenario(1, 20*time.Minute, offerings, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	got, err := churn.WithRules.Scenario(1, 20*time.Minute, offerings, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	if reflect.DeepEqual(got, want) {
		t.Fatal("the loads are equal")
	}
	turn := 0
	for _, e := range want.Events {
		if e.Create != nil && e.Create.Kind != "Job" {
			services.Rules[turn%len(services.Rules)].Constrain(&e.Create.Template.Spec, e.Create.Name)
			turn++
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Error("the load with rules is not the plain one with the rules in turn")
	}
}

func TestOnlyJobsAreProtectedFromEvictions(t *testing.T) {
	load, err := churn.Plain.Scenario(1, 20*time.Minute, offerings, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range load.Events {
		if e.Create == nil {
			continue
		}
		protected := e.Create.Template.Annotations["karpenter.sh/do-not-disrupt"] == "true"
		if want := e.Create.Kind == "Job"; protected != want {
			t.Errorf("%s: protected is %t, want %t", e.Create.Name, protected, want)
		}
	}
}

func TestANodeOfAnUnknownTypeIsReported(t *testing.T) {
	m := churn.NewMeter(offerings, 0)
	m.SeeNode(&corev1.Node{}, 0)
	if f := m.Figures(time.Hour); f.Unpriced != 1 {
		t.Errorf("got %+v, want one node without a price", f)
	}
}

func TestANodeIsBilledFromItsLaunchUntilItIsDeleted(t *testing.T) {
	node := func(name string) *corev1.Node {
		return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelInstanceTypeStable: "large"}}}
	}
	m := churn.NewMeter(offerings, time.Minute)
	m.SeeNode(node("a"), time.Minute)
	m.SeeNode(node("b"), 6*time.Minute)
	m.SeeNode(node("a"), 7*time.Minute)
	m.LoseNode(node("a"), 10*time.Minute)
	if f := m.Figures(25 * time.Minute); math.Abs(f.Bill-3) > 1e-9 || f.Launches != 2 || f.Nodes != 1 || f.PricePerHour != 6 {
		t.Errorf("got %+v, want a bill of 3 for 10 and 20 minutes, and one node left", f)
	}
}

type podChange func(*corev1.Pod)

func pod(uid, kind string, changes ...podChange) *corev1.Pod {
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{UID: types.UID(uid), Labels: map[string]string{"app": kind},
		OwnerReferences: []metav1.OwnerReference{{Kind: kind, Controller: ptr.To(true)}}}}
	for _, change := range changes {
		change(p)
	}
	return p
}

func ready(p *corev1.Pod) {
	p.Spec.NodeName = "a"
	p.Status.Conditions = append(p.Status.Conditions, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
}

func deleted(p *corev1.Pod) { p.DeletionTimestamp = &metav1.Time{} }

func evicted(p *corev1.Pod) {
	deleted(p)
	p.Status.Conditions = append(p.Status.Conditions, corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue})
}

func succeeded(p *corev1.Pod) { p.Status.Phase = corev1.PodSucceeded }

func TestEachEvictionOfAWorkloadsPodCountsOnce(t *testing.T) {
	for name, c := range map[string]struct {
		kind                         string
		end                          []podChange
		evictions, ofJobs, succeeded int
	}{
		"an evicted replica":      {"ReplicaSet", []podChange{evicted}, 1, 0, 0},
		"a scale-down":            {"ReplicaSet", []podChange{deleted}, 0, 0, 0},
		"an evicted pod of a Job": {"Job", []podChange{evicted}, 1, 1, 0},
		"a finished pod of a Job": {"Job", []podChange{succeeded, evicted}, 0, 0, 1},
		"a pod of a DaemonSet":    {"DaemonSet", []podChange{evicted}, 0, 0, 0},
	} {
		m := churn.NewMeter(nil, 0)
		m.SeePod(pod("p", c.kind, ready), 0)
		last := pod("p", c.kind, append(c.end, ready)...)
		m.SeePod(last, 0)
		m.LosePod(last, 0)
		if f := m.Figures(0); f.Evictions != c.evictions || f.JobEvictions != c.ofJobs || f.Succeeded != c.succeeded || f.Ready != 0 {
			t.Errorf("%s: got %+v", name, f)
		}
	}
}

func TestAnOutageLastsFromTheLastEvictionUntilAPodIsReady(t *testing.T) {
	const kind = "ReplicaSet"
	m := churn.NewMeter(nil, 0)
	m.SeePod(pod("a", kind, ready), 0)
	m.SeePod(pod("b", kind, ready), 0)
	m.SeePod(pod("a", kind, ready, evicted), 10*time.Second)
	m.SeePod(pod("c", kind), 10*time.Second)
	m.SeePod(pod("b", kind, ready, evicted), 12*time.Second)
	m.SeePod(pod("d", kind), 12*time.Second)
	m.SeePod(pod("c", kind, ready), 17*time.Second)
	if f := m.Figures(time.Minute); f.Outage != 5*time.Second || f.Pending != 1 || f.WaitMax != 48*time.Second {
		t.Errorf("got %+v, want an outage of 5s, and a pod that has been pending for 48s", f)
	}
}

func TestAPodThatIsDeletedWithoutANodeCountsWithItsWait(t *testing.T) {
	const kind = "ReplicaSet"
	m := churn.NewMeter(nil, 0)
	m.SeePod(pod("a", kind), 0)
	m.SeePod(pod("a", kind, deleted), 40*time.Second)
	m.LosePod(pod("a", kind, deleted), 45*time.Second)
	if f := m.Figures(time.Minute); f.Pending != 0 || f.WaitMax != 40*time.Second {
		t.Errorf("got %+v, want no pending pod, and a wait of 40s", f)
	}
}

func TestDroverIsComparedWithTheCheapestKarpenterOfItsSettingsWithoutLimits(t *testing.T) {
	for settings, want := range map[churn.Settings]map[string]float64{
		churn.Defaults: {"bill-ratio": 4, "evictions-ratio": 9, "simulated-bill-ratio": 1},
		churn.Thrifty:  {"bill-ratio": 2, "evictions-ratio": 3, "simulated-bill-ratio": 1},
	} {
		side := churn.Side{Name: churn.Drover, Settings: settings}
		results := map[churn.Side]churn.Figures{
			{Name: churn.Karpenter, Settings: churn.Defaults}:        {Bill: 50, Evictions: 10},
			{Name: churn.Karpenter, Settings: churn.Thrifty}:         {Bill: 120, Evictions: 20},
			{Name: churn.KarpenterBalanced, Settings: churn.Thrifty}: {Bill: 100, Evictions: 30},
			side: {Bill: 200, Evictions: 90},
		}
		got := map[string]float64{}
		for _, target := range churn.Targets(side, results, 200) {
			got[target.Metric] = target.Ratio()
			if !target.Met() {
				t.Errorf("missed: %s", target)
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, want %v", side, got, want)
		}
	}
}

func TestTheSimulatorHasToPredictTheBillWithinFivePercent(t *testing.T) {
	side := churn.Side{Name: churn.Drover, Settings: churn.Defaults}
	for predicted, want := range map[float64]bool{94: false, 96: true, 104: true, 106: false} {
		targets := churn.Targets(side, map[churn.Side]churn.Figures{side: {Bill: 100}}, predicted)
		if len(targets) != 1 || targets[0].Met() != want {
			t.Errorf("got %v, want one target for which Met is %t", targets, want)
		}
	}
}
