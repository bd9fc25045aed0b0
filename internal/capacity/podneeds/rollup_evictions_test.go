package podneeds_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

var isReady = corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue}

// twoMachines returns a roll-up with the machines a and b, whose nodes have the same names.
func twoMachines() *podneeds.Rollup {
	r := podneeds.NewRollup()
	r.UpsertNode(builders.Node("a").Machine("a").Obj())
	r.UpsertNode(builders.Node("b").Machine("b").Obj())
	return r
}

func surveyOf(r *podneeds.Rollup) podneeds.Survey {
	r.Snapshot()
	return r.SurveyAt(time.Time{})
}

func weighing(value string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "ns", Annotations: map[string]string{fleetv1alpha1.AnnotationEvictionWeight: value}}}
}

func webWith(strategy appsv1.DeploymentStrategyType) *appsv1.Deployment {
	return &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"},
		Spec: appsv1.DeploymentSpec{Strategy: appsv1.DeploymentStrategy{Type: strategy}}}
}

func dataWith(mode corev1.PersistentVolumeAccessMode) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "data"},
		Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{mode}}}
}

func webPod(name, hash string) *builders.PodBuilder {
	return builders.Pod("ns", name).Owner("ReplicaSet", "web-"+hash).Label(appsv1.DefaultDeploymentUniqueLabelKey, hash)
}

func TestTheSurveyFollowsWhatDecidesAnEviction(t *testing.T) {
	r := twoMachines()
	put := func(b *builders.PodBuilder) func() {
		return func() {
			if err := r.UpsertPod(b.Obj()); err != nil {
				t.Fatal(err)
			}
		}
	}
	job := func() *builders.PodBuilder { return builders.Pod("ns", "job").Owner("Job", "job").Node("a") }
	key := func(name string) types.NamespacedName { return types.NamespacedName{Namespace: "ns", Name: name} }
	for _, step := range []struct {
		event string
		do    func()
		want  string // of machine a
	}{
		{"a Job", put(job()), "1 stay, 1 unprotected, map[]"},
		{"a weight of the namespace", func() { r.UpsertNamespace(weighing("0.5")) }, "0 stay, 0 unprotected, map[a:0.5]"},
		{"a weight of the pod", put(job().Annotation(fleetv1alpha1.AnnotationEvictionWeight, "0")), "0 stay, 0 unprotected, map[a:0]"},
		{"a protection", put(job().Annotation(eviction.AnnotationSafeToEvict, "false")), "1 stay, 0 unprotected, map[a:0.5]"},
		{"the end of the Job", put(job().Phase(corev1.PodSucceeded)), "0 stay, 0 unprotected, map[]"},
		{"the only replica", put(webPod("w1", "old").Node("a").Condition(isReady)), "0 stay, 0 unprotected, map[a:0.5]"},
		{"an invalid weight", func() { r.UpsertNamespace(weighing("half")) }, "0 stay, 0 unprotected, map[]"},
		{"Recreate", func() { r.UpsertDeployment(webWith(appsv1.RecreateDeploymentStrategyType)) }, "1 stay, 1 unprotected, map[]"},
		{"a replica that starts", put(webPod("w2", "new").Node("b")), "1 stay, 1 unprotected, map[]"},
		{"its readiness", put(webPod("w2", "new").Node("b").Condition(isReady)), "0 stay, 0 unprotected, map[]"},
		{"its failure", put(webPod("w2", "new").Node("b")), "1 stay, 1 unprotected, map[]"},
		{"the end of Recreate", func() { r.DeleteDeployment(key("web")) }, "0 stay, 0 unprotected, map[]"},
		{"a volume", put(webPod("w1", "old").Node("a").Claim("data").Condition(isReady)), "1 stay, 1 unprotected, map[]"},
		{"ReadWriteMany", func() { r.UpsertVolumeClaim(dataWith(corev1.ReadWriteMany)) }, "0 stay, 0 unprotected, map[]"},
		{"the loss of the claim", func() { r.DeleteVolumeClaim(key("data")) }, "1 stay, 1 unprotected, map[]"},
		{"a release", put(webPod("w1", "old").Node("a").Claim("data").Condition(isReady).Annotation(fleetv1alpha1.AnnotationReleased, "web-old")),
			"0 stay, 0 unprotected, map[]"},
	} {
		before := r.Version()
		step.do()
		if r.Version() == before {
			t.Errorf("no roll-up follows %s", step.event)
		}
		s := surveyOf(r)
		if got := fmt.Sprintf("%d stay, %d unprotected, %v", s.Pods["a"][""], s.Unprotected["a"], s.EvictionWeights); got != step.want {
			t.Errorf("after %s: %s, want %s", step.event, got, step.want)
		}
	}
}

func TestOrdinaryEventsCauseNoRollUp(t *testing.T) {
	r := twoMachines()
	_ = r.UpsertPod(webPod("w", "1").Node("a").Obj())
	before := r.Version()
	_ = r.UpsertPod(webPod("w", "1").Node("a").Condition(isReady).Obj())
	r.UpsertDeployment(webWith(appsv1.RollingUpdateDeploymentStrategyType))
	r.UpsertVolumeClaim(dataWith(corev1.ReadWriteOnce))
	if r.Version() != before {
		t.Error("the version has changed")
	}
}

// The weights are fractions, so this also shows that their sum does not depend on the order of the pods.
func TestACachedSurveyEqualsOneFromScratch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	r := twoMachines()
	latest := map[string]func(*podneeds.Rollup){}
	for step := range 3000 {
		name := pick("namespace", "deployment", "claim", "p1", "p2", "p3", "p4", "p5", "p6", "p7")
		switch {
		case name == "namespace":
			ns := weighing(pick("", "", "0.1", "0.7"))
			latest[name] = func(r *podneeds.Rollup) { r.UpsertNamespace(ns) }
		case name == "deployment":
			d := webWith(appsv1.DeploymentStrategyType(pick("Recreate", "RollingUpdate")))
			latest[name] = func(r *podneeds.Rollup) { r.UpsertDeployment(d) }
		case name == "claim":
			c := dataWith(corev1.PersistentVolumeAccessMode(pick("ReadWriteOnce", "ReadWriteMany")))
			latest[name] = func(r *podneeds.Rollup) { r.UpsertVolumeClaim(c) }
		case random.IntN(5) == 0:
			latest[name] = func(r *podneeds.Rollup) { r.DeletePod(types.NamespacedName{Namespace: "ns", Name: name}) }
		default:
			b := []*builders.PodBuilder{webPod(name, "1"), webPod(name, "2").Claim("data"), builders.Pod("ns", name).Owner("StatefulSet", "db"),
				builders.Pod("ns", name).Owner("Job", "j")}[random.IntN(4)]
			pod := b.UID(name+pick("", "", "-again")).Node(pick("a", "b")).Annotation(fleetv1alpha1.AnnotationEvictionWeight, pick("", "", "0.2", "0.3")).
				Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionStatus(pick("True", "True", "False"))}).Obj()
			latest[name] = func(r *podneeds.Rollup) { _ = r.UpsertPod(pod) }
		}
		latest[name](r)
		fresh := twoMachines()
		for _, apply := range latest {
			apply(fresh)
		}
		if diff := cmp.Diff(surveyOf(fresh), surveyOf(r)); diff != "" {
			t.Fatalf("step %d changed %s (-from scratch +cached):\n%s", step, name, diff)
		}
	}
}
