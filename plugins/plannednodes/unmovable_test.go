package plannednodes

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func jobPod(name, cpu string) *builders.PodBuilder { return cpuPod(name, cpu).Owner("Job", name) }

func servicePod(name, cpu string) *builders.PodBuilder {
	return cpuPod(name, cpu).Owner("ReplicaSet", name)
}

func (w *world) retiringNode(name, cpu string) {
	w.setNode(builders.Node(name).Allocatable("cpu", cpu, "pods", "110").
		Taint(fleetv1alpha1.TaintRetiring, "", corev1.TaintEffectPreferNoSchedule).Obj())
}

func TestOnlyAnUnmovablePodThatWouldWasteARetiringNodeWaits(t *testing.T) {
	for name, c := range map[string]struct {
		cores string
		pods  []*builders.PodBuilder
		want  string
	}{
		"a small job":               {"64", []*builders.PodBuilder{jobPod("p", "1")}, "pending"},
		"a service":                 {"64", []*builders.PodBuilder{servicePod("p", "1")}, "old"},
		"a job that may be evicted": {"64", []*builders.PodBuilder{jobPod("p", "1").Annotation(fleetv1alpha1.AnnotationEvictionWeight, "1")}, "old"},
		"a large job":               {"64", []*builders.PodBuilder{jobPod("p", "32")}, "old"},
		"beside another job":        {"64", []*builders.PodBuilder{jobPod("a", "12").Nominated("old"), jobPod("p", "1")}, "old"},
		"beside a tiny job":         {"64", []*builders.PodBuilder{jobPod("a", "1").Nominated("old"), jobPod("p", "1")}, "pending"},
		"of a StatefulSet":          {"64", []*builders.PodBuilder{cpuPod("p", "1").Owner("StatefulSet", "p")}, "pending"},
		"a small node":              {"8", []*builders.PodBuilder{jobPod("p", "1")}, "old"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.retiringNode("old", c.cores)
			w.create(c.pods...)
			expect(t, w, "p", c.want)
		})
	}
}

func TestTheWaitForABetterNodeEnds(t *testing.T) {
	job := jobPod("job", "1")
	for name, c := range map[string]struct {
		play func(w *world)
		want string
	}{
		"without an autoscaler":        {func(w *world) { w.wait(maxDeferral) }, "old"},
		"when the node stops retiring": {func(w *world) { w.node("old", "64"); w.wait(probePeriod) }, "old"},
		"on the node that is launched": {func(w *world) {
			w.announce("new", job, 1)
			w.wait(2 * maxDeferral)
			w.node("other", "500m")
			w.wait(2 * maxDeferral)
			w.node("new", "2")
		}, "new"},
		"when the launch fails":   {func(w *world) { w.announce("new", job, 1); w.wait(2 * maxDeferral); w.fail("new") }, "old"},
		"when the launch is late": {func(w *world) { w.announce("new", job, 1); w.wait(reservation + time.Second) }, "old"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.retiringNode("old", "64")
			w.create(job)
			expect(t, w, "job", "pending")
			c.play(w)
			expect(t, w, "job", c.want)
		})
	}
}

func TestAPodThatFitsOnARetiringNodePreemptsNothing(t *testing.T) {
	for _, fits := range []bool{true, false} {
		w := newWorld()
		pod := jobPod("job", "1").Obj()
		state := framework.NewCycleState()
		w.retiringNode("old", "64")
		w.node("busy", "4")
		w.plugin.setPod(nil, pod)
		w.plugin.PreFilter(t.Context(), state, pod, nil)
		if fits { // otherwise an earlier filter rejects the node
			if status := w.plugin.Filter(t.Context(), state, pod, w.infos["old"]); status.Code() != fwk.UnschedulableAndUnresolvable {
				t.Fatalf("the retiring node gets %v", status)
			}
		}
		dryRun := state.Clone()
		w.plugin.PreFilterExtensions().RemovePod(t.Context(), dryRun, pod, nil, w.infos["busy"])
		if preempts := w.plugin.Filter(t.Context(), dryRun, pod, w.infos["busy"]).IsSuccess(); preempts == fits {
			t.Errorf("the pod fits on the retiring node: %v; it may preempt: %v", fits, preempts)
		}
		if status := w.plugin.Filter(t.Context(), state, pod, w.infos["busy"]); !status.IsSuccess() {
			t.Errorf("without preemption, another node gets %v", status)
		}
	}
}

func TestPodsPreferNodesThatSuitThem(t *testing.T) {
	const gpu = "nvidia.com/gpu"
	node := func(cpu, gpus string, pods ...*builders.PodBuilder) fwk.NodeInfo {
		info := framework.NewNodeInfo()
		info.SetNode(builders.Node("n").Allocatable("cpu", cpu, gpu, gpus).Obj())
		for _, p := range pods {
			info.AddPod(p.Obj())
		}
		return info
	}
	withGPU := func(name string) *builders.PodBuilder { return servicePod(name, "1").Container(gpu, "1") }
	for name, c := range map[string]struct {
		pod           *builders.PodBuilder
		better, worse fwk.NodeInfo
	}{
		"jobs go together":             {jobPod("p", "4"), node("64", "0", jobPod("a", "1")), node("8", "0", servicePod("b", "4"))},
		"a job takes the smaller node": {jobPod("p", "4"), node("8", "0"), node("64", "0", cpuPod("d", "1").Daemon("d"))},
		"GPUs are packed":              {withGPU("p"), node("8", "2", withGPU("a")), node("8", "2", servicePod("b", "1"))},
		"free GPUs keep their cores":   {servicePod("p", "1"), node("8", "1", withGPU("a")), node("8", "2", withGPU("b"))},
	} {
		t.Run(name, func(t *testing.T) {
			p := newWorld().plugin
			pod := c.pod.Obj()
			state := framework.NewCycleState()
			p.setNode(nil, c.worse.Node())
			if status := p.PreScore(t.Context(), state, pod, []fwk.NodeInfo{c.better, c.worse}); !status.IsSuccess() {
				t.Fatal(status)
			}
			better, _ := p.Score(t.Context(), state, pod, c.better)
			if worse, _ := p.Score(t.Context(), state, pod, c.worse); better <= worse {
				t.Errorf("the better node has %d, and the worse one %d", better, worse)
			}
		})
	}
	if status := newWorld().plugin.PreScore(t.Context(), framework.NewCycleState(), servicePod("p", "1").Obj(), nil); !status.IsSkip() {
		t.Errorf("an ordinary pod in a cluster without GPUs gets %v, want Skip", status)
	}
}
