package exclusions

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	fwk "k8s.io/kube-scheduler/framework"
	schedulerconfig "k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/names"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// crowded has a pod of web in zone a, and none in b and c.
func crowded() options {
	var o options
	for _, z := range []string{"a", "b", "c"} {
		node := builders.Node(z).Obj()
		node.Labels = map[string]string{zone: z}
		o.nodes = append(o.nodes, node)
	}
	o.pods = []*corev1.Pod{web("running")}
	o.pods[0].Spec.NodeName = "a"
	return o
}

var selectsWeb = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}

func avoidsWeb(terms int) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		anti := &corev1.PodAntiAffinity{}
		for i := range terms {
			term := corev1.PodAffinityTerm{TopologyKey: fmt.Sprint("key", i), LabelSelector: selectsWeb}
			if i == 0 {
				term.TopologyKey = zone
			}
			anti.RequiredDuringSchedulingIgnoredDuringExecution = append(anti.RequiredDuringSchedulingIgnoredDuringExecution, term)
		}
		p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: anti}
	}
}

func TestAnswers(t *testing.T) {
	always := func(s *fwk.Status) rule { return func(*corev1.Pod, *corev1.Node) *fwk.Status { return s.Clone() } }
	unknownNode := always(fwk.NewStatus(fwk.UnschedulableAndUnresolvable, "no report of the node"))
	panics := func(*corev1.Pod, *corev1.Node) *fwk.Status { panic("no such node") }
	inB := func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{zone: "b"} }
	added := map[string]runtime.Object{names.NodeAffinity: &schedulerconfig.NodeAffinityArgs{AddedAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: zone, Operator: corev1.NodeSelectorOpNotIn, Values: []string{"c"}}},
		}}},
	}}}
	spread := []corev1.TopologySpreadConstraint{{TopologyKey: zone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
	for _, c := range []struct {
		name    string
		rules   []rule
		args    map[string]runtime.Object
		pod     func(*corev1.Pod)
		want    []podneeds.Exclusion
		warning string
	}{
		{name: "a filter rejects a zone", rules: []rule{rejects(zone, "a")}, want: inZones("a")},
		{name: "two filters", rules: []rule{rejects(zone, "a"), rejects(zone, "c")}, want: inZones("a", "c")},
		{name: "a filter rejects an offering", rules: []rule{rejects(instanceType, "small")}, want: []podneeds.Exclusion{{Offerings: []string{"small"}}}},
		{name: "a filter rejects every template", rules: []rule{unknownNode}, warning: "Rule0: no report of the node"},
		{name: "and does not hide another one", rules: []rule{unknownNode, rejects(zone, "a")}, want: inZones("a"), warning: "Rule0: no report"},
		{name: "a filter rejects all that the pod selects", rules: []rule{rejects(zone, "b")}, pod: inB, warning: "Rule0: not b"},
		{name: "two filters reject all together", rules: []rule{rejects(instanceType, "small"), rejects(instanceType, "large")},
			warning: "Rule0: not small; Rule1: not large"},
		{name: "a filter panics", rules: []rule{panics, rejects(zone, "a")}, want: inZones("a")},
		{name: "a filter fails", rules: []rule{always(fwk.AsStatus(errors.New("not found"))), rejects(zone, "a")}, want: inZones("a")},
		{name: "addedAffinity", args: added, want: inZones("c")},
		{name: "default constraints", want: inZones("a"), args: map[string]runtime.Object{
			names.PodTopologySpread: &schedulerconfig.PodTopologySpreadArgs{DefaultingType: schedulerconfig.ListDefaulting, DefaultConstraints: spread}}},
		{name: "more terms than a profile has", pod: avoidsWeb(40), want: inZones("a")},
		{name: "an affinity that depends on the labels of namespaces", want: inZones("b", "c"), pod: func(p *corev1.Pod) {
			p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
				TopologyKey: zone, LabelSelector: selectsWeb, NamespaceSelector: selectsWeb}}}}
		}},
		{name: "the pod's node selector is in its profile", rules: []rule{rejects(zone, "a")}, pod: inB, want: inZones("a")},
		{name: "and so is its anti-affinity", rules: []rule{rejects(zone, "c")}, pod: avoidsWeb(1), want: inZones("c")},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := crowded()
			o.rules = c.rules
			o.args = c.args
			o.objects = []runtime.Object{&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"},
				Spec: corev1.ServiceSpec{Selector: selectsWeb.MatchLabels}},
				&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "ns", Labels: selectsWeb.MatchLabels}}}
			pod := web("p")
			if c.pod != nil {
				c.pod(pod)
			}
			got, _ := newRig(t, o).fail(pod)
			if diff := cmp.Diff(c.want, got.Exclusions); diff != "" {
				t.Errorf("exclusions (-want +got):\n%s", diff)
			}
			if (got.Warning == "") != (c.warning == "") || !strings.Contains(got.Warning, c.warning) {
				t.Errorf("warning %q, want %q", got.Warning, c.warning)
			}
		})
	}
}

func TestNothingIsAskedForRulesOfTheProfile(t *testing.T) {
	r := newRig(t, crowded())
	spread := web("spread")
	apart := web("apart")
	selects := web("selects")
	spread.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{
		{TopologyKey: zone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: selectsWeb}}
	avoidsWeb(2)(apart)
	selects.Spec.NodeSelector = map[string]string{zone: "b"}
	for _, c := range []struct {
		pod  *corev1.Pod
		runs int
	}{{web("plain"), 0}, {spread, 0}, {apart, 0}, {selects, 6}, {selects, 6}} { // one search for an addedAffinity
		r.wait(2 * maxAge)
		if answer, changed := r.fail(c.pod); r.runs != c.runs || changed > 0 || answer == nil || answer.Exclusions != nil {
			t.Errorf("%s: %d runs of filters, %d changes, answer %+v", c.pod.Name, r.runs, changed, answer)
		}
	}
}

func TestPodsOfOneTemplateShareAnAnswer(t *testing.T) {
	r := newRig(t, options{rules: []rule{func(pod *corev1.Pod, node *corev1.Node) *fwk.Status {
		return rejects(zone, pod.Annotations["avoid"])(pod, node)
	}}})
	member := func(i int, avoid string) *corev1.Pod {
		pod := web(fmt.Sprint(avoid, i))
		token := fmt.Sprint(tokenVolume, i)
		pod.Annotations = map[string]string{"avoid": avoid}
		pod.Spec.Hostname = pod.Name
		pod.Labels[appsv1.StatefulSetPodNameLabel] = pod.Name
		pod.Labels[appsv1.PodIndexLabel] = fmt.Sprint(i)
		pod.Spec.Volumes = []corev1.Volume{{Name: token}}
		pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: token}}
		return pod
	}
	for i := range 100 {
		for _, avoid := range []string{"a", "b"} {
			if got, _ := r.fail(member(i, avoid)); !cmp.Equal(got.Exclusions, inZones(avoid)) {
				t.Fatalf("pod %d that avoids %s: %+v", i, avoid, got)
			}
		}
	}
	if r.runs != 2*6 {
		t.Errorf("%d runs of filters for two kinds of pods and six templates", r.runs)
	}
	if got := r.runner.Answer(member(100, "b")); !cmp.Equal(got.Exclusions, inZones("b")) {
		t.Errorf("a pod that was not tried has %+v", got)
	}
}

func TestOnlyTheClaimsOfAStatefulSetAreLeftOutOfTheKey(t *testing.T) {
	with := func(name, claim string) *corev1.Pod {
		pod := web(name)
		pod.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim}}}}
		return pod
	}
	first := with("db-0", "data-db-0")
	if templateOf(first) != templateOf(with("db-1", "data-db-1")) || templateOf(first) == templateOf(with("db-1", "other")) {
		t.Error("want the same key for claims from a template, and another one for another claim")
	}
	if got := first.Spec.Volumes[0].PersistentVolumeClaim.ClaimName; got != "data-db-0" {
		t.Errorf("the pod's claim was changed to %q", got)
	}
}

func TestPodsOfOneTemplateWithDifferentProfilesShareNoAnswer(t *testing.T) {
	r := newRig(t, options{rules: []rule{rejects(zone, "a")}})
	r.runner.describe = func(pod *corev1.Pod) podneeds.Profile { // like the zone of a volume
		return podneeds.ProfileOfPod(pod).WithRequirements(capacity.Requirement{Key: zone, Operator: capacity.OperatorIn, Values: []string{pod.Name}})
	}
	for _, name := range []string{"a", "b"} {
		if got, _ := r.fail(web(name)); (got.Warning != "") != (name == "a") {
			t.Errorf("the pod in zone %s has %+v", name, got)
		}
	}
}

func TestAllPodsShareOneBudget(t *testing.T) {
	const perNode = 10 * time.Millisecond
	var r *rig
	r = newRig(t, options{rules: []rule{func(pod *corev1.Pod, node *corev1.Node) *fwk.Status {
		r.wait(perNode)
		return rejects(zone, "a")(pod, node)
	}}})
	for i := range 500 {
		job := web(fmt.Sprint("job-", i))
		job.Labels["job"] = job.Name
		if got, _ := r.fail(job); !cmp.Equal(got.Exclusions, inZones("a")) {
			t.Fatalf("%s has %+v", job.Name, got)
		}
	}
	if spent := time.Duration(r.runs) * perNode; spent > retryPeriod/timeShare+2*6*perNode {
		t.Errorf("the filters took %s", spent)
	}
	other := builders.Pod("ns", "other").UID("other").Requests("cpu", "2").Obj()
	if got, _ := r.fail(other); got == nil || got.Exclusions != nil {
		t.Errorf("a pod of another profile has %+v, want an empty answer", got)
	}
	r.wait(retryPeriod)
	due := r.runner.Due(func(*corev1.Pod) bool { return true })
	if due["other"] == nil {
		t.Fatal("the pod without an answer is not tried again")
	}
	for range 100 { // renewals do not use up the budget
		r.runner.OfferingsChanged()
		r.fail(due["job-0"])
	}
	if got, _ := r.fail(other); !cmp.Equal(got.Exclusions, inZones("a")) {
		t.Errorf("later it has %+v", got)
	}
}

func TestAnswersAreRenewed(t *testing.T) {
	closed := "a"
	r := newRig(t, options{rules: []rule{func(pod *corev1.Pod, node *corev1.Node) *fwk.Status { return rejects(zone, closed)(pod, node) }}})
	pending := func(*corev1.Pod) bool { return true }
	expect := func(when string, want []podneeds.Exclusion, wantChanged int) {
		t.Helper()
		if got, changed := r.fail(web("p")); !cmp.Equal(got.Exclusions, want) || changed != wantChanged {
			t.Errorf("%s: %+v and %d changes, want %+v and %d", when, got, changed, want, wantChanged)
		}
	}
	expectDue := func(when string, want int) {
		t.Helper()
		if got := len(r.runner.Due(pending)); got != want {
			t.Errorf("%s: %d pods are due, want %d", when, got, want)
		}
	}
	offered := r.offered
	r.offered = nil
	r.fail(web("q"))
	if got, _ := r.fail(web("p")); got != nil {
		t.Errorf("%+v without offerings", got)
	}
	r.offered = offered
	r.runner.OfferingsChanged()
	expectDue("with the first offerings", 2)
	expect("with the first offerings", inZones("a"), 2)
	expectDue("with a new answer", 0)

	closed = "d"
	expect("at once", inZones("a"), 0)
	r.wait(maxAge)
	expect("later", nil, 2)
	r.wait(retryPeriod)
	expectDue("without exclusions", 0)
	expect("with the same answer", nil, 0)

	r.offered = append(r.offered, offering("new", "4", "c", "d").Obj())
	r.runner.OfferingsChanged()
	expect("with another offering", inZones("d"), 2)
	r.wait(retryPeriod)
	expectDue("with old exclusions", 2)
	expectDue("a second time", 0)

	r.runner.Due(func(*corev1.Pod) bool { return false })
	if n := len(r.runner.byKey) + len(r.runner.byPod) + len(r.runner.byProfile); n > 0 {
		t.Errorf("%d entries are left without pending pods", n)
	}
}
