package drain_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal"
	"github.com/drover-sh/drover/internal/removal/drain"
)

var (
	surplus   = removal.Removal{Cause: capacity.RemovalSurplus}
	preempted = removal.Removal{Cause: capacity.RemovalPreempted}
	notified  = removal.Removal{Cause: capacity.RemovalInterrupted}
	forced    = removal.Removal{Cause: capacity.RemovalInterrupted, Forced: true}

	errBudget   = apierrors.NewTooManyRequests("a budget", 0)
	errPolicy   = apierrors.NewForbidden(corev1.Resource("pods"), "a1", errors.New("a policy"))
	errConflict = apierrors.NewConflict(corev1.Resource("nodes"), "a", errors.New("changed"))
	errServer   = apierrors.NewInternalError(errors.New("down"))
)

// rule is a story with the default configuration. want is its transcript, with the lines separated by semicolons. A line of want that ends
// with "..." is the start of the line.
type rule struct {
	name  string
	story func(w *world)
	want  string
}

func check(t *testing.T, rules []rule) {
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			w := newWorld(t)
			r.story(w)
			var want []string
			for line := range strings.SplitSeq(r.want, ";") {
				line = strings.TrimSpace(line)
				prefix, cut := strings.CutSuffix(line, "...")
				if i := len(want); cut && i < len(w.lines) && strings.HasPrefix(w.lines[i], prefix) {
					line = w.lines[i]
				}
				if line != "" {
					want = append(want, line)
				}
			}
			if diff := cmp.Diff(want, w.lines); diff != "" {
				t.Errorf("transcript (-want +got):\n%s", diff)
			}
		})
	}
}

// draining starts the drain of node a, whose pod a1 fits on node x.
func draining(w *world, why removal.Removal) {
	w.node("a", 4, "a1")
	w.node("x", 1)
	w.send(reclaim("r", why, 1, "a"))
}

func TestADrain(t *testing.T) {
	check(t, []rule{
		{"an empty node is drained after SettleTime, which starts at a whole second", func(w *world) {
			w.node("a", 4)
			w.add(builders.Pod("ns", "agent").Daemon("agent").Node("a"))
			w.wait(300 * time.Millisecond)
			w.send(reclaim("r", surplus, 1, "a"))
			w.wait(time.Hour)
		}, "300ms cordon a; 300ms Draining a; 3s confirm a; 3s Drained a"},
		{"pods are evicted after a dry run, and the node is drained when they have terminated", func(w *world) {
			w.lingers = true
			draining(w, surplus)
			w.wait(30 * time.Second)
			delete(w.pods, "a1")
			w.step()
		}, "0s cordon a a1; 0s Draining a; 0s try a a1; 0s evict a a1; 30s confirm a; 30s Drained a"},
		{"the dry run before the cordon has one pod of each namespace", func(w *world) {
			w.node("a", 4, "a1", "a2")
			w.add(builders.Pod("other", "a0").Owner("ReplicaSet", "other").Node("a"))
			w.node("x", 4)
			w.slow["cordon a"] = true
			w.send(reclaim("r", surplus, 1, "a"))
		}, "0s cordon a a1 a0"},
		{"no pod is evicted while the dry run fails", func(w *world) {
			w.errs["try a"] = errBudget
			draining(w, surplus)
			w.wait(time.Second)
			w.errs["try a"] = errServer
			w.step()
			w.wait(5 * time.Second)
			clear(w.errs)
			w.wait(5 * time.Second)
		}, "0s cordon a a1; 0s Draining a; 0s try a a1; 5s try a a1; 10s try a a1; 10s evict a a1; 10s confirm a; 10s Drained a"},
		{"an eviction that is refused gets a new dry run", func(w *world) {
			w.errs["evict a"] = errBudget
			draining(w, surplus)
			w.skip()
			w.wait(5 * time.Second)
		}, "5s try a a1; 5s evict a a1"},
		{"a node is not drained while a read without the cache finds pods", func(w *world) {
			w.errs["confirm a"] = drain.ErrNotEmpty
			draining(w, surplus)
			w.skip()
			w.wait(2 * time.Second)
			clear(w.errs)
			w.wait(time.Minute)
		}, "2s confirm a; 3s confirm a; 3s Drained a"},
		{"a pod that is bound after the cordon is evicted, too", func(w *world) {
			w.node("a", 4)
			w.node("x", 1)
			w.send(reclaim("r", surplus, 1, "a"))
			w.wait(time.Second)
			w.skip()
			w.add(replica("late").Node("a"))
			w.step()
			w.wait(time.Minute)
		}, "1s try a late; 1s evict a late; 3s confirm a; 3s Drained a"},
		{"a new Drainer continues", func(w *world) {
			w.errs["try a"] = errBudget
			draining(w, surplus)
			w.wait(3 * time.Second)
			w.skip()
			w.drainer = nil
			w.errs = nil
			w.step()
			w.wait(time.Minute)
		}, "3s try a a1; 3s evict a a1; 5s confirm a; 5s Drained a"},
		{"slow evictions of one node do not delay another", func(w *world) {
			w.node("a", 4, "a1")
			w.node("b", 4, "b1")
			w.node("x", 4)
			w.slow["try a"] = true
			w.send(reclaim("r", surplus, 1, "a"))
			w.skip()
			w.send(reclaim("r", surplus, 2, "a", "b"))
			w.wait(time.Minute)
		}, "0s cordon b b1; 0s Draining b; 0s try b b1; 0s evict b b1; 2s confirm b; 2s Drained b"},
	})
}

func TestTheChoiceOfNodes(t *testing.T) {
	check(t, []rule{
		{"a node whose pods fit nowhere is kept, and is examined again after RetryPeriod", func(w *world) {
			w.node("a", 4, "a1")
			w.send(reclaim("r", surplus, 1, "a"))
			w.node("x", 4)
			w.wait(15 * time.Second)
		}, "0s Kept a: pod ns/a1 fits on no other node...; 15s cordon a a1; 15s Draining a; 15s try a a1; 15s evict a a1"},
		{"a candidate without a node counts and is kept, unless it is upcoming or terminating", func(w *world) {
			w.node("a", 4)
			w.node("b", 4)
			w.feed.Upcoming = map[string]bool{"new": true}
			w.feed.Terminating = map[string]bool{"old": true}
			w.send(reclaim("r", surplus, 3, "a", "b", "lost", "new", "old"))
		}, "0s Kept lost: the cluster has no node...; 0s cordon a; 0s Draining a"},
		{"two instructions do not get the same node", func(w *world) {
			w.node("a", 4)
			w.node("b", 4)
			w.send(reclaim("r", surplus, 1, "a", "b"), reclaim("s", surplus, 1, "a", "b"))
		}, "0s cordon a; 0s cordon b; 0s Draining a; 0s Draining b"},
		{"no other node is chosen while a cordon has no result", func(w *world) {
			w.node("a", 4)
			w.node("b", 4)
			w.slow["cordon b"] = true
			w.send(reclaim("r", surplus, 1, "b"))
			w.send(reclaim("r", surplus, 1, "a", "b"))
			w.wait(time.Second)
			w.finish()
		}, "0s cordon b; 1s Draining b"},
		{"a cordon that conflicts is decided again", func(w *world) {
			w.node("a", 4)
			w.node("b", 4)
			w.errs["cordon a"] = errConflict
			w.send(reclaim("r", surplus, 1, "a", "b"))
			clear(w.errs)
			w.wait(time.Second)
		}, "0s cordon a; 1s cordon a; 1s Draining a"},
		{"if a policy forbids the dry run, another node is chosen", func(w *world) {
			w.node("a", 4, "a1")
			w.node("b", 4, "b1")
			w.errs["cordon a"] = errPolicy
			w.send(reclaim("r", surplus, 1, "a", "b"))
			w.wait(5 * time.Second)
		}, `0s cordon a a1; 0s Kept a: pods "a1" is forbidden: a policy; 5s cordon b b1; 5s Draining b; 5s try b b1; 5s evict b b1`},
		{"room is kept for a pod that no scheduler has tried, for 15 seconds", func(w *world) {
			w.node("a", 4)
			w.add(replica("new"))
			w.send(reclaim("r", surplus, 1, "a"))
			w.wait(15 * time.Second)
		}, "0s Kept a: pod ns/new is pending...; 15s cordon a; 15s Draining a"},
		{"room is kept for an unschedulable pod, for two minutes", func(w *world) {
			w.node("a", 4)
			w.add(replica("new").Unschedulable("no room"))
			w.send(reclaim("r", surplus, 1, "a"))
			w.wait(2 * time.Minute)
		}, "0s Kept a: pod ns/new is pending...; 2m0s cordon a; 2m0s Draining a"},
		{"no room is kept for a gated pod", func(w *world) {
			w.node("a", 4)
			w.add(replica("new").Gate("queue"))
			w.send(reclaim("r", surplus, 1, "a"))
		}, "0s cordon a; 0s Draining a"},
	})
}

func TestTheStartOfDrains(t *testing.T) {
	two := func(w *world) {
		w.node("a", 4, "a1")
		w.node("b", 4, "b1")
		w.node("x", 2)
		w.send(reclaim("r", surplus, 2, "a", "b"))
	}
	check(t, []rule{
		{"all nodes are cordoned before the first eviction", func(w *world) {
			w.slow["cordon b"] = true
			two(w)
			w.wait(time.Second)
			w.finish()
		}, "0s cordon a a1; 0s cordon b b1; 0s Draining a; 1s Draining b; 1s try a a1; 1s try b b1; 1s evict a a1; 1s evict b b1"},
		{"a cordon that keeps failing does not stop the other drains", func(w *world) {
			w.errs["cordon b"] = errServer
			two(w)
		}, "0s cordon a a1; 0s cordon b b1; 0s Draining a; 0s cordon b b1; 0s try a a1; 0s evict a a1"},
		{"at most MaxConcurrentDrains run", func(w *world) {
			w.config.MaxConcurrentDrains = 1
			two(w)
			w.wait(2 * time.Second)
		}, `0s cordon a a1; 0s cordon b b1; 0s Draining a; 0s Draining b; 0s try a a1; 0s evict a a1;
			2s confirm a; 2s Drained a; 2s try b b1; 2s evict b b1`},
		{"the pods of a running drain keep their room, and the next drain waits until there is more", func(w *world) {
			w.node("b", 4, "b1")
			w.slow["try a"] = true
			draining(w, surplus)
			w.skip()
			w.send(reclaim("r", surplus, 2, "a", "b"))
			w.wait(20 * time.Second)
			w.node("y", 1)
			w.wait(10 * time.Second)
		}, "0s cordon b b1; 0s Draining b; 30s try b b1; 30s evict b b1"},
		{"a terminating pod of a StatefulSet keeps its room", func(w *world) {
			w.lingers = true
			w.node("a", 4)
			w.add(builders.Pod("ns", "db").Requests("cpu", "1").Owner("StatefulSet", "db").Node("a"))
			w.node("b", 4, "b1")
			w.node("x", 1)
			w.send(reclaim("r", surplus, 1, "a"))
			w.wait(time.Minute)
			w.skip()
			w.send(reclaim("r", surplus, 2, "a", "b"))
			w.wait(time.Minute)
		}, "1m0s cordon b b1; 1m0s Draining b"},
		{"a terminating pod of a ReplicaSet does not, as it has been replaced", func(w *world) {
			w.lingers = true
			w.node("b", 4, "b1")
			draining(w, surplus)
			w.wait(time.Minute)
			w.skip()
			w.send(reclaim("r", surplus, 2, "a", "b"))
		}, "1m0s cordon b b1; 1m0s Draining b; 1m0s try b b1; 1m0s evict b b1"},
		{"a node whose pods have lost their room since the choice returns to service", func(w *world) {
			w.slow["cordon a"] = true
			draining(w, surplus)
			w.add(replica("x1").Node("x"))
			w.finish()
		}, "0s cordon a a1; 0s uncordon a; 0s Kept a: pod ns/a1 fits on no other node..."},
	})
}

func TestADrainIsGivenUp(t *testing.T) {
	check(t, []rule{
		{"at its deadline, and the node is not chosen again for as long", func(w *world) {
			w.lingers = true
			w.slow["evict a"] = true
			draining(w, surplus)
			w.skip()
			w.wait(30 * time.Minute)
		}, `15m0s uncordon a; 15m0s Kept a: 1 pods did not leave within 15m0s, among them ns/a1...;
			30m0s cordon a a1; 30m0s Draining a; 30m0s try a a1; 30m0s evict a a1`},
		{"if a pod is protected after the choice", func(w *world) {
			w.errs["try a"] = errBudget
			draining(w, surplus)
			w.skip()
			w.add(replica("a1").Node("a").Annotation(eviction.AnnotationDoNotDisrupt, "true"))
			w.step()
			w.wait(time.Minute)
		}, "0s uncordon a; 0s Kept a: pod ns/a1 carries..."},
		{"if a policy forbids an eviction", func(w *world) {
			w.errs["try a"] = errPolicy
			draining(w, surplus)
			w.wait(time.Minute)
		}, `0s cordon a a1; 0s Draining a; 0s try a a1; 0s uncordon a; 0s Kept a: pods "a1" is forbidden: a policy`},
		{"if an evicted pod fits on no other node, even if the node is empty by then", func(w *world) {
			draining(w, surplus)
			w.skip()
			w.add(replica("large").Requests("cpu", "2").Unschedulable("no room"))
			w.step()
			w.wait(10 * time.Second)
		}, "1s uncordon a; 1s Kept a: pod ns/large is pending..."},
		{"for such a pod, although SettleTime ends before the next pass", func(w *world) {
			w.config.SettleTime.Duration = time.Millisecond
			draining(w, surplus)
			w.skip()
			w.add(replica("large").Requests("cpu", "2").Unschedulable("no room"))
			w.step()
			w.wait(10 * time.Second)
		}, "1s uncordon a; 1s Kept a: pod ns/large is pending..."},
		{"not after the node is reported as drained", func(w *world) {
			draining(w, surplus)
			w.wait(time.Minute)
			w.skip()
			w.add(replica("large").Requests("cpu", "2").Unschedulable("no room"))
			w.send(reclaim("r", surplus, 1, "a", "x"))
			w.wait(time.Minute)
		}, ""},
		{"and the node is reported as kept only when it is uncordoned", func(w *world) {
			w.errs["try a"] = errPolicy
			w.errs["uncordon a"] = errServer
			draining(w, surplus)
			w.skip()
			clear(w.errs)
			w.wait(time.Minute)
		}, "5s uncordon a; 5s Kept a..."},
	})
}

func TestAnInstructionIsWithdrawn(t *testing.T) {
	drained := func(w *world) {
		draining(w, surplus)
		w.wait(10 * time.Second)
		w.skip()
	}
	check(t, []rule{
		{"a node that is being drained is uncordoned at once", func(w *world) {
			draining(w, surplus)
			w.skip()
			w.send()
			w.wait(time.Hour)
		}, "0s uncordon a"},
		{"a dry run that ends afterwards leads to no eviction", func(w *world) {
			w.slow["try a"] = true
			draining(w, surplus)
			w.skip()
			w.send()
			w.finish()
		}, "0s uncordon a"},
		{"a drained node is held", func(w *world) {
			drained(w)
			w.send()
			w.wait(time.Hour)
		}, "1m10s uncordon a"},
		{"but not if its host has returned as a new machine", func(w *world) {
			drained(w)
			w.feed.Upcoming = map[string]bool{"a": true}
			w.send()
		}, "10s uncordon a"},
		{"an empty node is also held after a restart", func(w *world) {
			drained(w)
			w.drainer = nil
			w.send()
			w.wait(time.Hour)
		}, "1m10s uncordon a"},
		{"the node of a terminating machine stays cordoned", func(w *world) {
			drained(w)
			w.feed.Terminating = map[string]bool{"a": true}
			w.send()
			w.wait(time.Hour)
		}, ""},
		{"in part: the nodes with the most pods are uncordoned, and no drained one", func(w *world) {
			w.node("a", 4)
			w.node("b", 4, "b1")
			w.node("c", 4, "c1", "c2")
			w.node("x", 4)
			w.slow["try b"] = true
			w.slow["try c"] = true
			w.send(reclaim("r", surplus, 3, "a", "b", "c"))
			w.wait(10 * time.Second)
			w.skip()
			w.send(reclaim("r", surplus, 2, "a", "b", "c"))
			w.wait(time.Second)
			w.send(reclaim("r", surplus, 0, "a", "b", "c"))
		}, "10s uncordon c; 11s uncordon b"},
	})
}

func TestTheCauseSelectsTheBrakes(t *testing.T) {
	below := func(priority int32, i *drain.Instruction) *drain.Instruction {
		i.Below = ptr.To(priority)
		return i
	}
	check(t, []rule{
		{"a preemption needs no room, but spares pods of its priority", func(w *world) {
			w.node("a", 1, "a1")
			w.node("b", 1)
			w.add(replica("b1").Node("b").Priority(5))
			w.send(below(5, reclaim("r", preempted, 2, "a", "b")))
		}, "0s Kept b: pod ns/b1 has priority 5; 0s cordon a a1; 0s Draining a; 0s try a a1; 0s evict a a1"},
		{"an interruption waits for room until it is forced", func(w *world) {
			w.node("a", 4, "a1")
			w.send(reclaim("r", notified, 1, "a"))
			w.wait(time.Second)
			w.send(reclaim("r", forced, 1, "a"))
		}, "0s Kept a: pod ns/a1 fits on no other node...; 1s cordon a; 1s Draining a; 1s evict-each a a1"},
		{"a running drain that becomes forced evicts each pod", func(w *world) {
			w.errs["try a"] = errBudget
			draining(w, notified)
			w.skip()
			w.send(reclaim("r", forced, 1, "a"))
			w.wait(5 * time.Second)
		}, "5s evict-each a a1; 5s confirm a; 5s Drained a"},
		{"forced drains ignore protection and MaxConcurrentDrains", func(w *world) {
			w.config.MaxConcurrentDrains = 1
			w.node("a", 4, "a1")
			w.nodes["a"].Annotations = map[string]string{podneeds.AnnotationNoScaleDown: "true"}
			w.node("b", 4)
			w.add(builders.Pod("ns", "bare").Node("b"))
			w.send(reclaim("r", forced, 1, "a"), reclaim("s", forced, 1, "b"))
		}, "0s cordon a; 0s cordon b; 0s Draining a; 0s Draining b; 0s evict-each a a1; 0s evict-each b bare"},
		{"a forced drain has no deadline, and neither a policy nor a pending pod ends it", func(w *world) {
			w.config.DrainDeadline.Duration = time.Second
			w.errs["evict-each a"] = errPolicy
			draining(w, forced)
			w.skip()
			w.add(replica("large").Requests("cpu", "2").Unschedulable("no room"))
			w.send(reclaim("r", forced, 1, "a"), reclaim("s", surplus, 0))
			w.wait(10 * time.Second)
		}, "5s evict-each a a1; 10s evict-each a a1"},
		{"a node whose last drain was given up is drained if that is forced", func(w *world) {
			w.errs["try a"] = errPolicy
			draining(w, surplus)
			w.skip()
			w.send(reclaim("s", forced, 1, "a"))
		}, "0s cordon a; 0s Draining a; 0s evict-each a a1"},
	})
}

func TestANodeThatOthersCordonedStaysCordoned(t *testing.T) {
	for _, cordoned := range []bool{false, true} {
		node := builders.Node("a").Taint("gpu", "yes", corev1.TaintEffectNoSchedule).Obj()
		node.Spec.Unschedulable = cordoned
		drain.MarkCordoned(node, "r", start)
		if !node.Spec.Unschedulable || drain.ReclaimOf(node) != "r" {
			t.Errorf("the cordoned node is %+v", node.Spec)
		}
		drain.MarkUncordoned(node)
		if node.Spec.Unschedulable != cordoned || len(node.Spec.Taints) != 1 || drain.ReclaimOf(node) != "" || len(node.Annotations) > 0 {
			t.Errorf("cordoned before: %v; the uncordoned node is %+v with %v", cordoned, node.Spec, node.Annotations)
		}
	}
}

func TestStepsReadLittle(t *testing.T) {
	w := newWorld(t)
	for i := range 100 {
		w.node(fmt.Sprint("n", i), 1, fmt.Sprint("p", i))
	}
	w.add(replica("waits").Requests("cpu", "8").Unschedulable("no room"))
	reads := func(when string, passes, podLists int, steps func()) {
		t.Helper()
		w.passes = 0
		w.podLists = 0
		steps()
		if w.passes != passes || w.podLists > podLists {
			t.Errorf("%s: %d passes and %d lists of pods, want %d and at most %d", when, w.passes, w.podLists, passes, podLists)
		}
	}
	reads("without an instruction", 0, 0, func() { w.send() })
	if !w.next.IsZero() {
		t.Errorf("without an instruction, a step is requested at %s", w.next)
	}

	w.lingers = true
	draining(w, surplus)
	w.wait(10 * time.Second)
	reads("for 50 events during a drain", 0, 2*50, func() {
		for range 50 {
			w.send(reclaim("r", surplus, 1, "a"))
			w.wait(time.Second)
		}
	})
	reads("for 100 unschedulable pods in one second", 2, 1000, func() {
		for i := range 100 {
			w.add(replica(fmt.Sprint("new-", i)).Requests("cpu", "8").Unschedulable("no room"))
			w.step()
			w.wait(10 * time.Millisecond)
		}
	})
}

func TestAnUncordonThatHasFailedIsDecidedAgain(t *testing.T) {
	check(t, []rule{
		{"also if another pass comes before the end of the pause", func(w *world) {
			w.errs["try a"] = errBudget
			w.errs["uncordon a"] = errServer
			draining(w, surplus)
			w.send(reclaim("r", surplus, 0, "a"))
			w.wait(time.Second)
			w.send(reclaim("r", surplus, 0, "a"), reclaim("s", surplus, 0))
			delete(w.errs, "uncordon a")
			w.skip()
			w.wait(8 * time.Second)
		}, "5s uncordon a"},
	})
}

func TestAWorkloadGetsAdviceAtMostOnceAnHour(t *testing.T) {
	spreading := func(w *world, node string, pods int) {
		w.node(node, 4)
		for i := range pods {
			w.add(replica(fmt.Sprint(node, i)).Label("app", "web").Spread(corev1.LabelHostname, 1, corev1.DoNotSchedule).Node(node))
		}
	}
	onlyAdvice := func(w *world) {
		lines := w.lines
		w.skip()
		for _, line := range lines {
			if strings.Contains(line, " advise ") {
				w.lines = append(w.lines, line)
			}
		}
	}
	check(t, []rule{
		{"the drains of further nodes repeat it only after an hour", func(w *world) {
			for _, node := range []string{"a", "b", "c"} {
				spreading(w, node, 3)
				w.send(reclaim("r-"+node, forced, 1, node))
				w.wait(30 * time.Minute)
			}
			onlyAdvice(w)
		}, "0s advise web: 3 pods on a; 1h0m0s advise web: 3 pods on c"},
		{"evictions that are tried again do not repeat it", func(w *world) {
			spreading(w, "a", 3)
			w.errs["evict-each a"] = errBudget
			w.send(reclaim("r", forced, 1, "a"))
			w.wait(5 * time.Minute)
			onlyAdvice(w)
		}, "0s advise web: 3 pods on a"},
		{"a workload with one pod on each node gets none", func(w *world) {
			spreading(w, "a", 1)
			spreading(w, "b", 1)
			w.send(reclaim("r", forced, 2, "a", "b"))
			onlyAdvice(w)
		}, ""},
		{"a drain that ends at its dry run gives none", func(w *world) {
			spreading(w, "a", 2)
			w.node("x", 4)
			w.node("y", 4)
			w.errs["try a"] = errBudget
			w.send(reclaim("r", replaced, 1, "a"))
			if !strings.Contains(strings.Join(w.lines, ";"), "try a") {
				w.t.Errorf("there was no dry run: %q", w.lines)
			}
			onlyAdvice(w)
		}, ""},
	})
}
