package drain_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal"
	"github.com/drover-sh/drover/internal/removal/drain"
)

var replaced = removal.Removal{Cause: capacity.RemovalReplaced}

func ready(b *builders.PodBuilder) *builders.PodBuilder {
	return b.Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
}

func member(name, kind, owner string) *builders.PodBuilder {
	return ready(builders.Pod("ns", name).Requests("cpu", "1").Owner(kind, owner))
}

// revised is a Ready pod of the Deployment api.
func revised(name, hash string) *builders.PodBuilder {
	return member(name, "ReplicaSet", "api-"+hash).Label(appsv1.DefaultDeploymentUniqueLabelKey, hash)
}

// serving adds the nodes a, b and x, and these pods on a.
func serving(w *world, pods ...*builders.PodBuilder) {
	w.node("a", 4)
	w.node("b", 4)
	w.node("x", 8)
	for _, pod := range pods {
		w.add(pod.Node("a"))
	}
}

// releasing drains node a, until its only replica a1 is released.
func releasing(w *world, why removal.Removal) {
	serving(w, ready(replica("a1")))
	w.send(reclaim("r", why, 1, "a"))
	w.skip()
}

func TestTheLastReadyPodWaitsForItsSuccessor(t *testing.T) {
	check(t, []rule{
		{"of the replicas on one node, one waits, and with it the other pods", func(w *world) {
			serving(w, ready(replica("a1")), ready(replica("a2")), builders.Pod("ns", "other").Owner("ReplicaSet", "other"))
			w.slow["evict a"] = true
			w.send(reclaim("r", surplus, 1, "a"))
			w.add(replica("new").Node("x"))
			w.finish()
			w.wait(17 * time.Second)
			w.add(ready(replica("new")).Node("x"))
			w.wait(3 * time.Second)
		}, `0s cordon a a1; 0s Draining a; 0s try a a1 a2 other; 0s evict a a1;
			20s try a a2 other; 20s evict a a2 other; 20s confirm a; 20s Drained a`},
		{"two drains do not rely on each other's pod, even if the view lags", func(w *world) {
			serving(w, ready(replica("a1")))
			w.add(ready(replica("b1")).Node("b"))
			w.lags = true
			w.send(reclaim("r", surplus, 2, "a", "b"))
			w.wait(4 * time.Second)
		}, "0s cordon a a1; 0s cordon b b1; 0s Draining a; 0s Draining b; 0s try a a1; 0s try b b1; 0s evict a a1"},
		{"an eviction that has failed may still take effect", func(w *world) {
			serving(w, ready(replica("a1")))
			w.add(ready(replica("b1")).Node("b"))
			w.errs["evict a"] = errServer
			w.send(reclaim("r", surplus, 1, "a"))
			w.skip()
			w.send(reclaim("s", surplus, 1, "b"))
			w.wait(time.Minute)
		}, "0s uncordon a; 0s cordon b b1; 0s Draining b; 1m0s try b b1; 1m0s evict b b1; 1m0s confirm b; 1m0s Drained b"},
		{"a pod on an interrupted node does not take over", func(w *world) {
			serving(w, ready(replica("a1")))
			w.add(ready(replica("b1")).Node("b"))
			w.errs["try b"] = errBudget
			w.send(reclaim("r", surplus, 1, "a"), reclaim("s", notified, 1, "b"))
		}, "0s cordon a a1; 0s cordon b b1; 0s Draining a; 0s Draining b; 0s try b b1"},
		{"a pod of another revision takes over", func(w *world) {
			serving(w, revised("a1", "old"))
			w.add(revised("x1", "new").Node("x"))
			w.send(reclaim("r", surplus, 1, "a"))
		}, "0s cordon a a1; 0s Draining a; 0s try a a1; 0s evict a a1"},
		{"a pod of another workload does not", func(w *world) {
			serving(w, revised("a1", "old"))
			w.add(ready(replica("x1")).Node("x"))
			w.send(reclaim("r", surplus, 1, "a"))
		}, "0s cordon a a1; 0s Draining a; 0s try a a1; 0s release a a1"},
		{"a pod of a StatefulSet waits while its sibling terminates, also if the node has to go", func(w *world) {
			serving(w, member("a1", "StatefulSet", "db"), member("a2", "StatefulSet", "db"))
			w.lingers = true
			w.send(reclaim("r", replaced, 1, "a"))
			w.wait(5 * time.Minute)
			delete(w.pods, "a1")
			w.wait(10 * time.Second)
			w.add(member("a1", "StatefulSet", "db").UID("second").Node("x"))
			w.wait(5 * time.Second)
		}, "0s cordon a a1; 0s Draining a; 0s try a a1 a2; 0s evict a a1; 5m15s try a a2; 5m15s evict a a2"},
		{"the pods that a successor has to be near move first", func(w *world) {
			serving(w, ready(replica("a1")).PodAffinity(corev1.LabelHostname, "app", "cache"), member("cache", "ReplicaSet", "cache").Label("app", "cache"))
			w.nodes["x"].Labels[corev1.LabelHostname] = "x"
			w.add(member("cache2", "ReplicaSet", "cache").Label("app", "cache").Node("x"))
			w.send(reclaim("r", surplus, 1, "a"))
		}, "0s cordon a a1; 0s Draining a; 0s try a a1 cache; 0s release a a1; 0s try a a1 cache; 0s evict a cache"},
		{"an interruption does not wait", func(w *world) {
			serving(w, ready(replica("a1")))
			w.send(reclaim("r", notified, 1, "a"))
		}, "0s cordon a a1; 0s Draining a; 0s try a a1; 0s evict a a1"},
	})
}

func TestAPodOnAFailingOrEndingNodeDoesNotTakeOver(t *testing.T) {
	for name, harm := range map[string]func(*world){
		"terminating":   func(w *world) { w.feed.Terminating = map[string]bool{"b": true} },
		"being deleted": func(w *world) { w.nodes["b"].DeletionTimestamp = &metav1.Time{Time: w.now} },
		"not Ready":     func(w *world) { w.nodes["b"].Status.Conditions = nil },
		"gone":          func(w *world) { delete(w.nodes, "b") },
	} {
		story := func(kind string) func(*world) {
			return func(w *world) {
				serving(w, member("a1", kind, "web"))
				w.add(member("b1", kind, "web").Node("b"))
				harm(w)
				w.send(reclaim("r", surplus, 1, "a"))
				w.wait(10 * time.Second)
				delete(w.pods, "b1")
				w.add(member("x1", kind, "web").Node("x"))
				w.wait(5 * time.Second)
			}
		}
		check(t, []rule{
			{name, story("ReplicaSet"), "0s cordon a a1; 0s Draining a; 15s try a a1; 15s evict a a1; 15s confirm a; 15s Drained a"},
			{name + ", with a StatefulSet", story("StatefulSet"), "0s Kept a: pod ns/a1 is the last Ready pod...; " +
				"15s cordon a a1; 15s Draining a; 15s try a a1; 15s evict a a1"},
		})
	}
}

func TestAnOnlyReplicaIsReleased(t *testing.T) {
	check(t, []rule{
		{"and evicted when its successor is Ready, also after a restart", func(w *world) {
			releasing(w, surplus)
			w.add(replica("new").Node("x"))
			w.wait(time.Minute)
			w.drainer = nil
			w.step()
			w.add(ready(replica("new")).Node("x"))
			w.wait(5 * time.Second)
		}, "1m5s try a a1; 1m5s evict a a1; 1m5s confirm a; 1m5s Drained a"},
		{"but not if a budget forbids its eviction", func(w *world) {
			w.errs["try a"] = errBudget
			releasing(w, surplus)
			w.wait(5 * time.Second)
		}, "5s try a a1"},
		{"or the drain is given up, if that is forbidden", func(w *world) {
			serving(w, ready(replica("a1")))
			w.errs["release a"] = errPolicy
			w.send(reclaim("r", surplus, 1, "a"))
		}, "0s cordon a a1; 0s Draining a; 0s try a a1; 0s release a a1; 0s uncordon a; 0s Kept a: pods \"a1\" is forbidden..."},
		{"and restored when the drain is withdrawn, until that succeeds", func(w *world) {
			releasing(w, surplus)
			w.errs["restore a"] = errServer
			w.send()
			clear(w.errs)
			w.wait(time.Hour)
		}, "0s uncordon a; 0s restore a a1; 5s restore a a1"},
		{"but not restored while its eviction may take effect", func(w *world) {
			releasing(w, surplus)
			w.slow["evict a"] = true
			w.errs["evict a"] = errServer
			w.add(ready(replica("new")).Node("x"))
			w.wait(5 * time.Second)
			w.send()
			w.wait(10 * time.Second)
			w.finish()
			w.wait(2 * time.Minute)
		}, "5s try a a1; 5s evict a a1; 5s uncordon a; 1m15s restore a a1"},
		{"and restored by a new Drainer, although the node has lost its taint", func(w *world) {
			releasing(w, surplus)
			drain.MarkUncordoned(w.nodes["a"])
			w.drainer = nil
			w.send()
		}, "0s restore a a1"},
		{"and restored if its successor never becomes Ready", func(w *world) {
			releasing(w, replaced)
			w.add(replica("new").Node("x"))
			w.wait(61 * time.Minute)
		}, `1h0m0s uncordon a; 1h0m0s Kept a: pod ns/a1 is the last Ready pod of its workload, and no replacement pod became Ready within 1h0m0s;
			1h0m0s restore a a1`},
		{"and restored sooner if its successor gets no node", func(w *world) {
			releasing(w, replaced)
			w.add(replica("new"))
			w.wait(16 * time.Minute)
		}, `15m0s uncordon a; 15m0s Kept a: pod ns/a1 is the last Ready pod of its workload, and no replacement pod became Ready within 15m0s;
			15m0s restore a a1`},
		{"and restored if no successor is created", func(w *world) {
			releasing(w, surplus)
			w.wait(2 * time.Minute)
		}, "30s restore a a1; 1m0s uncordon a; 1m0s Kept a: pod ns/a1 is the last Ready pod of its workload, and its ReplicaSet has created no..."},
		{"and the drain goes on if its ReplicaSet, scaled to zero, then deletes it", func(w *world) {
			releasing(w, surplus)
			w.wait(31 * time.Second)
			delete(w.pods, "a1")
			w.step()
		}, "30s restore a a1; 31s confirm a; 31s Drained a"},
		{"and evicted if its ReplicaSet is deleted", func(w *world) {
			releasing(w, surplus)
			w.pods["a1"].OwnerReferences = w.pods["a1"].OwnerReferences[1:]
			w.send()
		}, "0s uncordon a; 0s discard a a1"},
		{"and a pod with a copy of the annotation only loses that", func(w *world) {
			serving(w, builders.Pod("ns", "copy").Annotation(fleetv1alpha1.AnnotationReleased, "web"))
			w.send()
		}, "0s restore a copy"},
	})
}

func TestASpreadEndsTheWaitForASuccessorOnlyNearTheDeadline(t *testing.T) {
	const (
		zone = corev1.LabelTopologyZone
		host = corev1.LabelHostname
	)
	const givenUp = "15m0s uncordon a; 15m0s Kept a: pod ns/a1 is the last Ready pod of its workload, and no replacement pod became Ready within 15m0s; " +
		"15m0s restore a a1"
	pending := func(w *world, key, reason string) {
		serving(w, ready(replica("a1")).Spread(key, 1, corev1.DoNotSchedule))
		w.nodes["a"].Labels[key] = "one"
		w.nodes["x"].Labels[key] = "one"
		w.send(reclaim("r", replaced, 1, "a"))
		w.skip()
		w.add(replica("new").Condition(corev1.PodCondition{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: reason}))
	}
	check(t, []rule{
		{"the successor finds no zone", func(w *world) {
			pending(w, zone, corev1.PodReasonUnschedulable)
			w.wait(16 * time.Minute)
		}, "13m0s try a a1; 13m0s evict a a1; 13m0s confirm a; 13m0s Drained a"},
		{"the deadline is short", func(w *world) {
			w.config.DrainDeadline.Duration = 4 * time.Minute
			pending(w, zone, corev1.PodReasonUnschedulable)
			w.wait(5 * time.Minute)
		}, "3m0s try a a1; 3m0s evict a a1; 3m0s confirm a; 3m0s Drained a"},
		{"the successor's node is slow to launch", func(w *world) {
			pending(w, zone, corev1.PodReasonUnschedulable)
			w.wait(10 * time.Minute)
			w.add(ready(replica("new")).Node("x"))
			w.wait(5 * time.Second)
		}, "10m5s try a a1; 10m5s evict a a1; 10m5s confirm a; 10m5s Drained a"},
		{"the successor has a scheduling gate", func(w *world) {
			pending(w, zone, corev1.PodReasonSchedulingGated)
			w.wait(16 * time.Minute)
		}, givenUp},
		{"the spread is over host names", func(w *world) {
			pending(w, host, corev1.PodReasonUnschedulable)
			w.wait(16 * time.Minute)
		}, givenUp},
	})
}

func TestPodsThatStayUnlessTheNodeHasToGo(t *testing.T) {
	const last = "pod ns/a1 is the last Ready pod of its workload, and no replacement pod can start first: "
	recreate := eviction.Cluster{Deployment: func(string, string) *appsv1.Deployment {
		return &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Strategy: appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType}}}
	}}
	const late = "0s cordon a a1; 0s Draining a; 30s try a a1; 30s evict a a1; 30s confirm a; 30s Drained a"
	for name, c := range map[string]struct {
		pods              []*builders.PodBuilder
		surplus, replaced string
	}{
		"a StatefulSet": {[]*builders.PodBuilder{member("a1", "StatefulSet", "db")}, last + "its controller is a StatefulSet", late},
		"Recreate":      {[]*builders.PodBuilder{revised("a1", "hash")}, last + "its Deployment has the strategy Recreate", late},
		"replicas that share a volume": {[]*builders.PodBuilder{ready(replica("a1")).Claim("data"), ready(replica("a2")).Claim("data")},
			last + "only one node can use its volume data",
			"0s cordon a a1; 0s Draining a; 30s try a a1 a2; 30s evict a a1 a2; 30s confirm a; 30s Drained a"},
		"a Job": {[]*builders.PodBuilder{member("a1", "Job", "j")}, "pod ns/a1 runs to completion...",
			"0s cordon a a1; 0s Draining a; 0s try a a1; 0s evict a a1; 2s confirm a; 2s Drained a"},
	} {
		story := func(why removal.Removal) func(*world) {
			return func(w *world) {
				serving(w, c.pods...)
				w.cluster = recreate
				w.send(reclaim("r", why, 1, "a"))
				w.wait(time.Minute)
			}
		}
		check(t, []rule{{name + " stays", story(surplus), "0s Kept a: " + c.surplus}, {name + " is replaced", story(replaced), c.replaced}})
	}
	check(t, []rule{
		{"a Job that is bound after the cordon ends the drain", func(w *world) {
			serving(w)
			w.send(reclaim("r", surplus, 1, "a"))
			w.skip()
			w.add(member("a1", "Job", "j").Node("a"))
			w.step()
		}, "0s uncordon a; 0s Kept a: pod ns/a1 runs to completion..."},
		{"so does a StatefulSet that loses its other pod", func(w *world) {
			serving(w, member("a1", "StatefulSet", "db"))
			w.add(member("x1", "StatefulSet", "db").Node("x"))
			w.slow["try a"] = true
			w.send(reclaim("r", surplus, 1, "a"))
			w.skip()
			delete(w.pods, "x1")
			w.finish()
			w.wait(time.Minute)
		}, "30s uncordon a; 30s Kept a: " + last + "..."},
	})
}

func TestAnEvictionNamesThePodsThatItReliesOn(t *testing.T) {
	w := newWorld(t)
	withBudget(w)
	serving(w, ready(replica("a0")), ready(replica("a1")), ready(replica("a2")))
	w.send(reclaim("r", surplus, 1, "a"))
	w.add(ready(replica("x1")).Node("x"))
	w.slow["evict a"] = true
	w.step()
	if a := w.running[0]; len(a.Pods) != 2 || len(a.Witnesses) != 1 || a.Witnesses[0].Name != "x1" {
		t.Errorf("%d pods are evicted with the witnesses %v, want 2 and x1", len(a.Pods), a.Witnesses)
	}
}

func TestAReleaseKeepsTheWorkloadAndCanBeUndone(t *testing.T) {
	for holder, setOwner := range map[string]*metav1.OwnerReference{
		"Deployment": {APIVersion: "apps/v1", Kind: "Deployment", Name: "api", UID: "1"},
		"Node":       nil,
	} {
		before := revised("a1", "hash").Annotation("of", "a user").Obj()
		pod := before.DeepCopy()
		drain.MarkReleased(pod, setOwner, builders.Node("a").Obj())
		if got := metav1.GetControllerOf(pod).Kind; got != holder || !drain.Released(pod) || eviction.WorkloadOf(pod) != eviction.WorkloadOf(before) {
			t.Errorf("the controller is a %s and the workload %v, want a %s and %v", got, eviction.WorkloadOf(pod), holder, eviction.WorkloadOf(before))
		}
		drain.MarkRestored(pod)
		if diff := cmp.Diff(before, pod); diff != "" {
			t.Errorf("%s (-before +restored):\n%s", holder, diff)
		}
	}
}
