package admission

import (
	"fmt"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/assess"
)

// smallPodsOf returns a workload of a job named train, whose three pods would fit on one node.
func smallPodsOf(kind string, rule func(*kueue.Workload)) *kueue.Workload {
	wl := changed(reservedFor("w", 3, 0), requesting(corev1.ResourceCPU, "1"), rule)
	wl.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: "train", UID: "job-uid", Controller: new(true)}}
	return wl
}

func selecting(key, value string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{key: value}}
}

func onePerNode(key, value string) func(*kueue.Workload) {
	return func(wl *kueue.Workload) {
		podSpec(wl).Affinity = builders.Pod("", "").PodAntiAffinity(corev1.LabelHostname, key, value).Obj().Spec.Affinity
	}
}

func spreadBy(key string, minDomains int32) func(*kueue.Workload) {
	return func(wl *kueue.Workload) {
		podSpec(wl).TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{
			TopologyKey: key, MaxSkew: 1, MinDomains: &minDomains, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: selecting("job-name", "train"),
		}}
	}
}

func TestRulesByLabelsThatOnlyThePodsHaveAreChecked(t *testing.T) {
	for name, c := range map[string]struct {
		kind, key, value string
		nodes            int
	}{
		"job-name":                {"Job", "job-name", "train", 3},
		"the UID of a Job":        {"Job", batchv1.ControllerUidLabel, "job-uid", 3},
		"the name of another Job": {"Job", "job-name", "other", 1},
		"the name of a JobSet":    {"JobSet", "jobset.sigs.k8s.io/jobset-name", "train", 3},
		"the name of a pod set":   {"PyTorchJob", "training.kubeflow.org/replica-type", "Main", 3},
		"another application":     {"JobSet", "app", "web", 1},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 9)
			l.submit(smallPodsOf(c.kind, onePerNode(c.key, c.value)))
			l.expect("w", kueue.CheckStateReady, fmt.Sprint(c.nodes, " × gpu-h100"))
		})
	}
	t.Run("a label of plain pods", func(t *testing.T) {
		l := newTimeline(t, defaultSpec, exact, 9)
		wl, _ := l.groupOfPods("w")
		l.submit(changed(wl, requesting(corev1.ResourceCPU, "1"), onePerNode("app", "w")))
		l.expect("w", kueue.CheckStateReady, "3 × gpu-h100")
	})
}

func TestAJobWithARequiredSpreadPassesOnlyWhenReadyNodesAllowIt(t *testing.T) {
	const zone = corev1.LabelTopologyZone
	full := func(jobName string) *corev1.Pod {
		return builders.Pod("w", "full").Requests("cpu", "96").Label("job-name", jobName).Node("n1").Obj()
	}
	for name, c := range map[string]struct {
		rule  func(*kueue.Workload)
		zones []string
		pod   *corev1.Pod
		ready bool
	}{
		"only stock":                         {rule: spreadBy(zone, 1)},
		"one zone is enough":                 {rule: spreadBy(zone, 1), zones: []string{"a"}, ready: true},
		"too few zones":                      {rule: spreadBy(zone, 3), zones: []string{"a", "b"}},
		"enough zones":                       {rule: spreadBy(zone, 3), zones: []string{"a", "b", "c"}, ready: true},
		"a zone is full":                     {rule: spreadBy(zone, 1), zones: []string{"a", "b", "c"}, pod: full("other")},
		"it is full of a pod that is spread": {rule: spreadBy(zone, 1), zones: []string{"a", "b", "c"}, pod: full("train"), ready: true},
		"too few nodes":                      {rule: spreadBy(corev1.LabelHostname, 3), zones: []string{"a", "a"}},
		"the nodes lack the label":           {rule: spreadBy("rack", 1), zones: []string{"a"}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 9)
			for _, name := range c.zones {
				l.ready(1, zone, name)
			}
			if c.pod != nil {
				l.create(c.pod)
			}
			l.submit(smallPodsOf("Job", c.rule))
			if c.ready {
				l.is("w", assess.ReasonNodesReady, 0, keepsQuota)
			} else {
				l.is("w", assess.ReasonProvisioning, 3, keepsQuota)
			}
		})
	}
}

func TestTheClassChecksRulesByJobName(t *testing.T) {
	for name, rule := range map[string]func(*kueue.Workload){
		"anti-affinity": onePerNode("job-name", "train"),
		"spread":        spreadBy(corev1.LabelHostname, 3),
	} {
		t.Run(name, func(t *testing.T) {
			r, pr, wl := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 3})
			job := smallPodsOf("Job", rule)
			r.change(t, wl, func() {
				wl.OwnerReferences = job.OwnerReferences
				wl.Spec.PodSets = job.Spec.PodSets
			})
			template := podTemplate(*podSpec(job))
			template.Name = "ppt-pr-main"
			if err := r.Client.Update(t.Context(), template); err != nil {
				t.Fatal(err)
			}
			r.addNodes(t, "r", 0, 2)
			r.pass(t)
			r.acknowledge(t)
			r.expectProvisioned(t, pr, metav1.ConditionFalse)
			r.addNodes(t, "r", 2, 3)
			r.expectProvisioned(t, pr, metav1.ConditionTrue)
		})
	}
}
