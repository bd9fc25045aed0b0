package plannednodes

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/preemption"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestWhichPodsAreEquivalent(t *testing.T) {
	base := func(name string) *builders.PodBuilder {
		return cpuPod(name, "1").Owner("ReplicaSet", name).Label("app", "web").Label("tier", "front").Spread(corev1.LabelTopologyZone, 1, corev1.DoNotSchedule)
	}
	var e equivalence
	e.learnSelectors(cpuPod("database", "1").PodAntiAffinity(corev1.LabelHostname, "tier", "batch").Obj())
	for _, c := range []struct {
		name       string
		change     func(*corev1.Pod)
		equivalent bool
	}{
		{"name and owner", func(*corev1.Pod) {}, true},
		{"a label that no selector reads", func(p *corev1.Pod) { p.Labels["batch.kubernetes.io/job-completion-index"] = "7" }, true},
		{"what a container runs", func(p *corev1.Pod) {
			p.Spec.Hostname = "job-7"
			p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "INDEX", Value: "7"}}
			p.Spec.Volumes = []corev1.Volume{{Name: "kube-api-access-7", VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{}}}}
		}, true},
		{"a label that another pod avoids", func(p *corev1.Pod) { p.Labels["tier"] = "batch" }, false},
		{"a label that its own spread selects", func(p *corev1.Pod) { p.Labels["app"] = "other" }, false},
		{"the namespace", func(p *corev1.Pod) { p.Namespace = "other" }, false},
		{"the preemption policy", func(p *corev1.Pod) { p.Spec.PreemptionPolicy = ptr.To(corev1.PreemptNever) }, false},
		{"a claim", func(p *corev1.Pod) { p.Spec.Volumes = base("b").Claim("data").Obj().Spec.Volumes }, false},
		{"a feature of nodes", func(p *corev1.Pod) { p.Spec.HostUsers = ptr.To(false) }, false},
		{"being unmovable", func(p *corev1.Pod) { p.OwnerReferences = nil }, false},
		{"a nomination", func(p *corev1.Pod) { p.Status.NominatedNodeName = "a" }, false},
		{"the end of preemption", func(p *corev1.Pod) { p.Status = base("b").Unschedulable(preemption.RoomTakenMessage).Obj().Status }, false},
	} {
		first := base("a").Obj()
		second := base("b").Obj()
		for _, pod := range []*corev1.Pod{first, second} {
			pod.Spec.TopologySpreadConstraints[0].MatchLabelKeys = []string{"app"}
		}
		c.change(second)
		if got := e.keyOf(first) == e.keyOf(second); got != c.equivalent {
			t.Errorf("pods that differ in %s: equivalent: %v, want %v", c.name, got, c.equivalent)
		}
	}
}

func TestPodsWithEqualSpecsThatAreNotEquivalent(t *testing.T) {
	var e equivalence
	for _, c := range []struct {
		name       string
		ownerKind  string
		volumes    []corev1.Volume
		equivalent bool
	}{
		{"two Jobs", "Job", nil, true},
		{"two ReplicaSets, which default constraints spread separately", "ReplicaSet", nil, false},
		{"ephemeral volumes", "Job", []corev1.Volume{{VolumeSource: corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}}}, false},
	} {
		keyOf := func(name string) equivalenceKey {
			pod := cpuPod(name, "1").Owner(c.ownerKind, name).Obj()
			pod.Spec.Volumes = c.volumes
			return e.keyOf(pod)
		}
		if got := keyOf("a") == keyOf("b"); got != c.equivalent {
			t.Errorf("%s: equivalent: %v, want %v", c.name, got, c.equivalent)
		}
	}
}

// withLookalikes returns a world with ten pods of batch and a younger one of web. All have the same need, and node a will only accept web.
// Another pod fills the node.
func withLookalikes(web *builders.PodBuilder, prepare func(*world)) *world {
	w := newWorld()
	prepare(w)
	w.node("a", "2")
	w.create(cpuPod("running", "2"))
	for i := range 10 {
		name := fmt.Sprint("batch", i)
		w.refuses.Insert(name + "/a")
		w.create(cpuPod(name, "2").Label("app", "batch"))
	}
	w.create(web)
	w.wait(3 * probePeriod)
	return w
}

func TestAPodThatFitsDoesNotWaitBehindLookalikes(t *testing.T) {
	web := cpuPod("web", "2").Label("app", "web")
	database := cpuPod("database", "1").PodAntiAffinity(corev1.LabelHostname, "app", "batch").Node("b")
	for name, c := range map[string]struct{ before, after func(*world) }{
		"a pod avoids the others": {before: func(w *world) { w.ignore(database) }},
		"that pod comes later":    {after: func(w *world) { w.ignore(database) }},
		"all wait for a machine": {before: func(w *world) { w.ignore(database) }, after: func(w *world) {
			w.announce("slow", web, 11)
			w.requeue()
		}},
		"the scheduler has unknown filters": {before: func(w *world) { w.plugin.plans.equivalence.hasUnknownFilters = func() bool { return true } }},
	} {
		t.Run(name, func(t *testing.T) {
			if c.before == nil {
				c.before = func(*world) {}
			}
			w := withLookalikes(web, c.before)
			if c.after != nil {
				c.after(w)
			}
			w.delete("running")
			w.wait(probePeriod)
			expect(t, w, "web", "a")
		})
	}
}

func TestEveryHeldPodIsRetriedAfterMaxHold(t *testing.T) {
	w := withLookalikes(cpuPod("web", "2"), func(*world) {}) // the plugin cannot know why only web fits
	w.refuses.Insert("web/a")
	w.enqueue(w.pods["web"]) // before the others, as the last of equivalent pods is not held
	w.delete("running")
	w.wait(3 * probePeriod)
	expect(t, w, "web", "held")
	w.refuses.Delete("web/a")
	before := w.failures()
	w.wait(maxHold + time.Second)
	expect(t, w, "web", "a")
	if n := w.failures() - before; n > 30 {
		t.Errorf("%d failed attempts, want about one for each pod and the probes", n)
	}
}

func TestAPodThatWaitsForAMachineIsRetriedWithoutAnEvent(t *testing.T) {
	w := newWorld()
	w.plugin.plans.reservationTime = time.Hour
	small := cpuPod("small", "1")
	w.node("a", "1")
	w.refuses.Insert("small/a")
	w.create(small)
	w.announce("slow", small, 1)
	w.wait(3 * probePeriod)
	w.requeue()
	expect(t, w, "small", "held")
	w.refuses.Delete("small/a") // for example, a volume was created
	w.wait(maxProbePause)
	expect(t, w, "small", "a")
}

func TestPodsAreRetriedWhenABoundPodChangesItsLabels(t *testing.T) {
	w := newWorld()
	small := cpuPod("small", "1")
	w.node("a", "1")
	w.refuses.Insert("small/a")
	w.create(small)
	w.announce("slow", small, 1)
	w.wait(3 * probePeriod)
	w.requeue()
	w.refuses.Delete("small/a")
	w.plugin.setPod(cpuPod("other", "0").Node("a").Label("app", "x").Obj(), cpuPod("other", "0").Node("a").Obj())
	w.wait(probePeriod)
	expect(t, w, "small", "a")
}

// The next pod may preempt on another node.
func TestAPodThatPreemptsStandsForNoOther(t *testing.T) {
	w := newWorld()
	w.create(cpuPod("s1", "1"), cpuPod("s2", "1"))
	w.wait(3 * probePeriod)
	w.enqueue(w.pods["s2"])
	expect(t, w, "s2", "held")
	before := w.pods["s2"].failures
	w.plugin.setPod(w.pods["s1"].pod, cpuPod("s1", "1").Nominated("a").Obj())
	w.run()
	if w.pods["s2"].failures == before {
		t.Error("s2 was not tried")
	}
}

// waitForNewNode reports the request of a pod that waits for a new node until this time.
func (w *world) waitForNewNode(name string, until time.Time) {
	pod := w.pods[name].pod
	request := demand.RequestFor(pod, podneeds.ProfileOfPod(pod))
	request.Spec.PreemptAfter = &metav1.Time{Time: until}
	w.plugin.Requested(request)
}

// A pod only begins its own wait when it is tried.
func TestAPodThatWaitsForANewNodeStandsForNoPodThatDoesNot(t *testing.T) {
	w := newWorld()
	w.create(cpuPod("s1", "1"), cpuPod("s2", "1"))
	w.wait(3 * probePeriod)
	w.enqueue(w.pods["s2"])
	expect(t, w, "s2", "held")
	before := w.pods["s2"].failures
	w.waitForNewNode("s1", w.clock.Now().Add(time.Minute))
	w.run()
	if w.pods["s2"].failures == before {
		t.Error("s2 was not tried")
	}
}

func TestAPodIsNotHeldForItsMachineWhenItMayPreempt(t *testing.T) {
	w := newWorld()
	small := cpuPod("small", "1")
	w.create(small)
	until := w.clock.Now().Add(10 * time.Second)
	w.waitForNewNode("small", until)
	w.announce("slow", small, 1)
	w.wait(10 * time.Second)
	w.requeue()
	expect(t, w, "small", "held")
	w.waitForNewNode("small", until)
	w.enqueue(w.pods["small"])
	expect(t, w, "small", "pending")
}
