package podneeds_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestStanding(t *testing.T) {
	r := podneeds.NewRollup()
	r.UpsertNode(builders.Node("one").Machine("m-1").Obj())
	r.UpsertNode(builders.Node("empty").Machine("m-2").Obj())
	r.UpsertNode(builders.Node("static").Obj())
	web := func(name, node string) *builders.PodBuilder {
		return builders.Pod("ns", name).Requests("cpu", "1").Owner("ReplicaSet", "web").Node(node)
	}
	invalid := web("invalid", "one") // it runs there anyway
	for i := range 100 {
		invalid.Tolerates(fmt.Sprint("taint-", i), corev1.TaintEffectNoSchedule)
	}
	if err := r.UpsertPod(invalid.Obj()); err == nil {
		t.Fatal("a pod with 100 tolerations is valid")
	}
	for _, pod := range []*builders.PodBuilder{
		web("a", "one"), web("b", "one"), web("c", "static"), web("d", ""),
		builders.Pod("ns", "agent").Daemon("agent").Node("one"),
		builders.Pod("ns", "bare").Requests("cpu", "1").Node("one"), // nothing would start it again
	} {
		if err := r.UpsertPod(pod.Obj()); err != nil {
			t.Fatal(err)
		}
	}
	id := r.Snapshot().Needs[0].ID
	got := r.SurveyAt(time.Time{}).Pods
	want := map[string]map[string]int32{"m-1": {id: 3, "": 2}, "m-2": {}}
	if !maps.EqualFunc(got, want, func(a, b map[string]int32) bool { return maps.Equal(a, b) }) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// The survey has to agree with the manager's drains, or nodes are launched for pods that are never evicted.
func TestProtectedPodsMustNotMove(t *testing.T) {
	start := time.Unix(1000, 0)
	for _, test := range []struct {
		rule      string
		pod, node map[string]string
		after     time.Duration
		stay      int32
	}{
		{rule: "not without an annotation"},
		{rule: "within the time of do-not-disrupt", pod: map[string]string{eviction.AnnotationDoNotDisrupt: "1h"}, after: 59 * time.Minute, stay: 1},
		{rule: "not after it", pod: map[string]string{eviction.AnnotationDoNotDisrupt: "1h"}, after: time.Hour},
		{rule: "on a node with do-not-disrupt", node: map[string]string{eviction.AnnotationDoNotDisrupt: "true"}, stay: 1},
		{rule: "on a node with scale-down-disabled", node: map[string]string{podneeds.AnnotationNoScaleDown: "true"}, stay: 1},
	} {
		r := podneeds.NewRollup()
		r.UpsertNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "one", Annotations: test.node,
			Labels: map[string]string{fleetv1alpha1.LabelProvisioned: "m", fleetv1alpha1.LabelMachine: "m"}}})
		pod := builders.Pod("ns", "a").Requests("cpu", "1").Owner("ReplicaSet", "web").Node("one").Obj()
		pod.Annotations = test.pod
		pod.Status.StartTime = &metav1.Time{Time: start}
		if err := r.UpsertPod(pod); err != nil {
			t.Fatal(err)
		}
		r.Snapshot()
		if got := r.SurveyAt(start.Add(test.after)).Pods["m"][""]; got != test.stay {
			t.Errorf("%s: %d pods must not move, want %d", test.rule, got, test.stay)
		}
	}
}

func TestPodsWhoseBudgetNeverAllowsEvictionMustNotMove(t *testing.T) {
	app := func(name string) *metav1.LabelSelector {
		return &metav1.LabelSelector{MatchLabels: map[string]string{"app": name}}
	}
	budget := func(namespace string, selector *metav1.LabelSelector, desired, expected int32) *policyv1.PodDisruptionBudget {
		b := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "budget"}}
		b.Spec.Selector = selector
		b.Status.DesiredHealthy = desired
		b.Status.ExpectedPods = expected
		return b
	}
	all := &metav1.LabelSelector{}
	r := podneeds.NewRollup()
	r.UpsertNode(builders.Node("n").Machine("m").Obj())
	for _, name := range []string{"db", "web", "web-2"} {
		pod := builders.Pod("ns", name).Label("app", name).Requests("cpu", "1").Owner("ReplicaSet", name).Node("n")
		if err := r.UpsertPod(pod.Obj()); err != nil {
			t.Fatal(err)
		}
	}
	for _, test := range []struct {
		rule   string
		budget *policyv1.PodDisruptionBudget
		stay   int32
	}{
		{"all of its pods have to be healthy", budget("ns", app("db"), 1, 1), 1},
		{"it requires more pods than there are", budget("ns", all, 5, 3), 3},
		{"one may be evicted when all are healthy", budget("ns", all, 2, 3), 0},
		{"it requires all pods again", budget("ns", all, 3, 3), 3},
		{"it selects by expressions", budget("ns", &metav1.LabelSelector{
			MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "app", Operator: metav1.LabelSelectorOpNotIn, Values: []string{"db"}}}}, 2, 2), 2},
		{"its status is not set yet", budget("ns", all, 0, 0), 0},
		{"of another namespace", budget("other", all, 3, 3), 0},
		{"it selects nothing", budget("ns", nil, 3, 3), 0},
		{"its selector is invalid", budget("ns", &metav1.LabelSelector{
			MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "app", Operator: "x"}}}, 3, 3), 0},
	} {
		r.UpsertBudget(test.budget)
		if got := r.SurveyAt(time.Time{}).Pods["m"][""]; got != test.stay {
			t.Errorf("%s: %d pods stay, want %d", test.rule, got, test.stay)
		}
	}
	r.UpsertBudget(budget("ns", all, 3, 3))
	r.DeleteBudget(types.NamespacedName{Namespace: "ns", Name: "budget"})
	if got := r.SurveyAt(time.Time{}).Pods["m"][""]; got != 0 {
		t.Errorf("%d pods stay for a budget that is gone", got)
	}
}

func TestATerminatingPodCountsUntilItsStatefulSetCanReplaceIt(t *testing.T) {
	for _, test := range []struct {
		owner, node string
		needs       int
	}{
		{"StatefulSet", "reclaimed", 1},
		{"ReplicaSet", "reclaimed", 0},
		{"StatefulSet", "other", 1},
	} {
		r := podneeds.NewRollup()
		r.UpsertNode(builders.Node("reclaimed").Machine("m-1").Taint(fleetv1alpha1.TaintReclaiming, "r-1", corev1.TaintEffectNoSchedule).Obj())
		r.UpsertNode(builders.Node("other").Machine("m-2").Obj())
		pod := builders.Pod("ns", "db-0").Requests("cpu", "1").Owner(test.owner, "db").Node(test.node).Terminating(time.Unix(1, 0))
		if err := r.UpsertPod(pod.Obj()); err != nil {
			t.Fatal(err)
		}
		if got := len(r.Snapshot().Needs); got != test.needs {
			t.Errorf("a terminating pod of a %s on node %s: %d needs, want %d", test.owner, test.node, got, test.needs)
		}
	}
}

func TestSpreadPodsOnStaticNodesAreListedWithoutPendingPods(t *testing.T) {
	r := podneeds.NewRollup()
	r.UpsertNode(builders.Node("static").Zone("a").Obj())
	r.UpsertNode(builders.Node("managed").Zone("b").Machine("m-1").Obj())
	for _, node := range []string{"managed", "static"} {
		pod := builders.Pod("ns", node).Label("app", "web").Requests("cpu", "1").Spread(corev1.LabelTopologyZone, 1, corev1.DoNotSchedule).Node(node)
		if err := r.UpsertPod(pod.Obj()); err != nil {
			t.Fatal(err)
		}
	}
	if got := r.Snapshot().Needs[0].Elsewhere[corev1.LabelTopologyZone]; !maps.Equal(got, map[string]int32{"a": 1}) {
		t.Errorf("got %v, want one pod in zone a", got)
	}
	before := r.Version()
	r.DeletePod(types.NamespacedName{Namespace: "ns", Name: "static"})
	if r.Version() == before {
		t.Error("the version is the same without the pod on the static node")
	}
}

func TestTheSurveyHasTheOldestPodThatEndsByItself(t *testing.T) {
	r := podneeds.NewRollup()
	r.UpsertNode(builders.Node("jobs").Machine("m-jobs").Obj())
	r.UpsertNode(builders.Node("services").Machine("m-services").Obj())
	for started, b := range map[int64]*builders.PodBuilder{
		100: builders.Pod("ns", "web-1").Owner("ReplicaSet", "web").Node("jobs"),
		200: builders.Pod("ns", "web-2").Owner("ReplicaSet", "web").Node("services"),
		300: builders.Pod("ns", "done").Owner("Job", "done").Node("jobs").Phase(corev1.PodSucceeded),
		400: builders.Pod("ns", "protected").Owner("Job", "protected").Node("jobs").Annotation("karpenter.sh/do-not-disrupt", "true"),
		500: builders.Pod("ns", "plain").Owner("Job", "plain").Node("jobs"),
	} {
		pod := b.Started(time.Unix(started, 0)).Obj()
		pod.CreationTimestamp = metav1.Unix(1, 0) // the time in a queue does not count
		if err := r.UpsertPod(pod); err != nil {
			t.Fatal(err)
		}
	}
	check := func(started int64) {
		t.Helper()
		if got, want := r.SurveyAt(time.Unix(600, 0)).OldestJob, (map[string]int64{"m-jobs": started}); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	check(400)
	r.DeletePod(types.NamespacedName{Namespace: "ns", Name: "protected"})
	check(500)
}
