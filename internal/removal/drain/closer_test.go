package drain_test

import (
	"errors"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// listed gives the world the node a, which the feed lists as closed. A Job uses one of its two cores.
func listed(w *world) {
	w.node("a", 2)
	w.add(member("build", "Job", "build").Annotation(eviction.AnnotationDoNotDisrupt, "true").Node("a"))
	w.feed.Closed = []string{"a"}
}

func TestAClosedNodeOpensForAPodThatGetsNoOther(t *testing.T) {
	machine := func(cores int64, launched bool) drain.Starting {
		return drain.Starting{ID: "new", Allocatable: capacity.Resources{"cpu": 1000 * cores}, Launched: launched}
	}
	waits := func(pod *builders.PodBuilder, machines ...drain.Starting) func(*world) {
		return func(w *world) {
			listed(w)
			w.feed.Starting = machines
			w.add(pod.Unschedulable("no room"))
			w.step()
			w.wait(time.Hour)
		}
	}
	large := func() *builders.PodBuilder { return builders.Pod("ns", "p").Requests("cpu", "2") }
	check(t, []rule{
		{"no machine is on its way", waits(replica("p")), "0s close a; 30s reopen a"},
		{"its machine is not launched", waits(replica("p"), machine(1, false)), "0s close a; 2m0s reopen a"},
		{"its machine gets no Node", waits(replica("p"), machine(1, true)), "0s close a; 10m0s reopen a"},
		{"the machine is for another pod", func(w *world) {
			w.add(replica("other").Unschedulable("no room"))
			waits(replica("p"), machine(1, true))(w)
		}, "0s close a; 30s reopen a"},
		{"it can preempt the Job", waits(large().Priority(1)), "0s close a; 30s reopen a"},
		{"one at a time", func(w *world) {
			listed(w)
			w.node("b", 2)
			w.feed.Closed = []string{"a", "b"}
			w.add(replica("p").Unschedulable("no room"))
			w.step()
			w.wait(time.Minute)
		}, "0s close a; 0s close b; 30s reopen a; 45s reopen b"},
		{"not if it would not fit", waits(large()), "0s close a"},
		{"and is closed again later", func(w *world) {
			waits(replica("p"))(w)
			delete(w.pods, "p")
			w.wait(time.Hour)
		}, "0s close a; 30s reopen a; 1h10m0s close a"},
		{"also after a failed write", func(w *world) {
			listed(w)
			w.add(replica("p").Unschedulable("no room"))
			w.errs["reopen a"] = errors.New("unavailable")
			w.step()
			w.wait(30 * time.Second)
			clear(w.errs)
			w.wait(time.Hour)
		}, "0s close a; 30s reopen a; 45s reopen a"},
	})
}

func TestAClosedNodeOpensWhileADaemonSetLacksItsPod(t *testing.T) {
	check(t, []rule{{"as in a rolling update", func(w *world) {
		listed(w)
		set := builders.DaemonSet("ns", "logs").Obj()
		pod := builders.Pod("ns", "logs").Daemon("logs").Node("a")
		set.UID = pod.Obj().OwnerReferences[0].UID
		w.cluster.DaemonSets = func() []*appsv1.DaemonSet { return []*appsv1.DaemonSet{set} }
		w.add(pod)
		w.step()
		delete(w.pods, "logs")
		w.wait(time.Minute)
		w.add(pod)
		w.wait(time.Minute)
	}, "0s close a; 15s reopen a; 1m15s close a"}})
}

func TestAProtectedNodeIsClosedOnlyWhileItStarts(t *testing.T) {
	protected := func(starting ...drain.Starting) func(*world) {
		return func(w *world) {
			w.node("a", 2)
			w.nodes["a"].Annotations = map[string]string{eviction.AnnotationDoNotDisrupt: "true"}
			w.feed.Closed = []string{"a"}
			w.feed.Starting = starting
			w.step()
			w.wait(time.Minute)
		}
	}
	check(t, []rule{
		{"it waits for its devices", protected(drain.Starting{ID: "a", Launched: true}), "0s close a"},
		{"it is in service", protected(drain.Starting{ID: "other", Launched: true}), ""},
	})
}

func TestANodeThatCc418e07HasCordonedIsOpened(t *testing.T) {
	for name, feed := range map[string]drain.Feed{"without a feed": {Unknown: true}, "by today's feed": {}, "by that release's feed": {Closed: []string{"a"}}} {
		w := newWorld(t)
		w.node("a", 2)
		w.add(replica("db").Annotation(eviction.AnnotationDoNotDisrupt, "true").Node("a"))
		w.nodes["a"].Spec.Unschedulable = true
		w.nodes["a"].Annotations = map[string]string{"fleet.lucy.sh/cordoned-by-reclaim": "closed"}
		w.feed = feed
		w.step()
		w.wait(time.Hour)
		if n := w.nodes["a"]; n.Spec.Unschedulable || len(n.Spec.Taints)+len(n.Annotations) > 0 {
			t.Errorf("%s: the node has %+v and %v", name, n.Spec, n.Annotations)
		}
	}
}
