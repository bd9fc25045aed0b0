package plannednodes

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func expect(t *testing.T, w *world, pairs ...string) {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := w.where(pairs[i]); got != pairs[i+1] {
			t.Errorf("pod %s: %s, want %s", pairs[i], got, pairs[i+1])
		}
	}
}

// Machines have the names of their nodes. Pods "elsewhere" have another scheduler and stay pending.
func TestPods(t *testing.T) {
	small := cpuPod("small", "1")
	large := cpuPod("large", "8")
	elsewhere := cpuPod("elsewhere", "7")
	for _, c := range []struct {
		name string
		play func(t *testing.T, w *world)
	}{
		{"go to the nodes that were launched for them, after one failed attempt each", func(t *testing.T, w *world) {
			w.create(small, large)
			w.announce("a", large, 1)
			w.announce("b", small, 1)
			w.node("a", "8")
			expect(t, w, "small", "held", "large", "a")
			w.node("b", "1")
			expect(t, w, "small", "b")
			if n := w.failures(); n != 2 {
				t.Errorf("%d failed attempts", n)
			}
		}},
		{"go to their place if they come after the node", func(t *testing.T, w *world) {
			w.announce("a", large, 1)
			w.announce("b", small, 1)
			w.node("a", "9")
			w.node("b", "2")
			w.create(small, large)
			expect(t, w, "small", "b", "large", "a")
		}},
		{"go to their place if they are evicted long after the node became ready", func(t *testing.T, w *world) {
			w.announce("a", large, 1)
			w.announce("b", small, 1)
			w.node("a", "8")
			w.node("b", "1")
			w.wait(5 * reservation)
			w.create(small)
			expect(t, w, "small", "b")
		}},
		{"go to their places if they are evicted one by one", func(t *testing.T, w *world) {
			w.node("a", "8")
			w.announce("b", small, 2)
			w.node("b", "2")
			w.create(small)
			w.wait(5 * reservation)
			w.create(cpuPod("later", "1"))
			w.create(cpuPod("further", "1"))
			expect(t, w, "small", "b", "later", "b", "further", "a")
		}},
		{"do not follow an old plan that was made for pending pods", func(t *testing.T, w *world) {
			w.create(small)
			w.announce("b", small, 2)
			w.node("b", "2")
			w.node("a", "8")
			w.wait(2 * reservation)
			w.create(cpuPod("later", "1"))
			expect(t, w, "small", "b", "later", "a")
		}},
		{"ignore a plan that has waited too long for them", func(t *testing.T, w *world) {
			w.node("a", "8")
			w.announce("b", small, 1)
			w.node("b", "1")
			w.wait(maxExtension + reservation)
			w.create(small)
			expect(t, w, "small", "a")
		}},
		{"do not use resources that are reserved for others", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "8")
			w.create(cpuPod("s1", "1"), cpuPod("s2", "1"))
			expect(t, w, "s1", "a", "s2", "pending")
		}},
		{"do not take the place of a pod that its spread keeps from it for now", func(t *testing.T, w *world) {
			spread := cpuPod("spread", "8").Spread(corev1.LabelTopologyZone, 1, corev1.DoNotSchedule)
			w.refuses.Insert("spread/a")
			w.create(spread, small)
			w.announce("a", spread, 1)
			w.node("a", "8")
			w.wait(reservation / 2)
			if w.count("a") > 0 {
				t.Errorf("the small pod is %s", w.where("small"))
			}
			w.wait(reservation)
			expect(t, w, "small", "a")
		}},
		{"of a PodGroup keep their places, but are not retried for them until the group fits", func(t *testing.T, w *world) {
			plans := w.plugin.plans
			plans.groupCyclesEnabled = true
			first := cpuPod("first", "8").SchedulingGroup("g")
			second := cpuPod("second", "8").SchedulingGroup("g")
			w.ignore(first)
			w.ignore(second)
			w.announce("a", first, 1)
			w.announce("b", first, 1)
			w.node("a", "8")
			noNode := func(string, capacity.Resources) (*corev1.Node, bool) { return nil, false }
			plans.startAttempt(first.Obj().UID, noNode)
			plans.assume(first.Obj().UID, "a")
			plans.startAttempt(second.Obj().UID, noNode)
			plans.unassume(first.Obj().UID, time.Time{})
			if retried := plans.release(w.clock.Now()); len(retried) > 0 {
				t.Errorf("%s is activated at once", retried[0].Name)
			}
			w.create(small)
			expect(t, w, "small", "pending")
			for _, m := range plans.machines {
				m.ready = true
			}
			n := plans.pods[second.Obj().UID].need
			if once, again := plans.groupActivations(n), plans.groupActivations(n); once != 1 || again != 0 {
				t.Errorf("%d and then %d activations with all nodes, want 1 and 0", once, again)
			}
		}},
		{"use resources that are reserved for lower priorities", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "8")
			w.create(cpuPod("high", "8").Priority(1))
			expect(t, w, "high", "a")
		}},
		{"do not wait for their node if they can use one for lower priorities", func(t *testing.T, w *world) {
			high := cpuPod("high", "7").Priority(1)
			w.ignore(elsewhere)
			w.create(high)
			w.announce("mine", high, 1)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			w.wait(2 * probePeriod)
			expect(t, w, "high", "a")
		}},
		{"use the resources when the reservation expires", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			for i := range 7 {
				w.create(cpuPod(fmt.Sprint("s", i), "1"))
			}
			w.wait(reservation - time.Second)
			if n := w.count("a"); n != 0 {
				t.Errorf("%d pods on a before", n)
			}
			w.wait(time.Second + probePeriod)
			if n := w.count("a"); n != 7 {
				t.Errorf("%d pods on a", n)
			}
		}},
		{"leave the resources to the planned pods after a stall", func(t *testing.T, w *world) {
			planned := cpuPod("the-planned", "7")
			w.create(planned)
			w.announce("a", planned, 1)
			w.stalled = true
			w.node("a", "7")
			w.create(small)
			w.wait(3 * reservation)
			w.stalled = false
			w.run()
			expect(t, w, "the-planned", "a")
			expect(t, w, "small", "pending")
		}},
		{"use the resources when no planned pod is pending", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			w.create(small)
			w.wait(3 * probePeriod)
			expect(t, w, "small", "pending")
			w.plugin.deletePod(elsewhere.Obj())
			w.wait(2 * probePeriod)
			expect(t, w, "small", "a")
		}},
		{"use the resources when the planned pod is scheduled elsewhere", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			w.create(small)
			w.wait(3 * probePeriod)
			expect(t, w, "small", "pending")
			w.ignore(cpuPod("elsewhere", "7").Node("b"))
			w.wait(2 * probePeriod)
			expect(t, w, "small", "a")
		}},
		{"use free resources though the first activated pod is deleted", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			w.create(cpuPod("s1", "1"), cpuPod("s2", "1"))
			w.wait(3 * probePeriod)
			w.plugin.deleteNode(builders.Node("a").Obj())
			first := w.plugin.plans.release(w.clock.Now())
			if len(first) != 1 {
				t.Fatalf("%d pods are to try it", len(first))
			}
			w.delete(first[0].Name)
			w.wait(2 * probePeriod)
			if n := w.count("a"); n != 1 {
				t.Errorf("%d pods on a", n)
			}
		}},
		{"are not all tried for nodes that are too small, and use unplanned resources", func(t *testing.T, w *world) {
			for i := range 50 {
				w.create(cpuPod(fmt.Sprint("large", i), "8"))
			}
			before := w.failures()
			for i := range 10 {
				w.node(fmt.Sprint("tiny", i), "1")
			}
			w.wait(3 * probePeriod)
			if n := w.failures() - before; n > 30 {
				t.Errorf("%d more attempts for 10 nodes that are too small, want a few", n)
			}
			w.node("big", "80")
			w.wait(20 * probePeriod)
			if n := w.count("big"); n != 10 {
				t.Errorf("%d pods on a node with room for 10", n)
			}
		}},
		{"use resources that become free during an attempt", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "8")
			w.create(cpuPod("running", "1"))
			w.wait(3 * probePeriod)
			w.add(small)
			// The scheduler's snapshot still has the deleted pod.
			w.plugin.deletePod(w.pods["running"].pod)
			w.plugin.plans.release(w.clock.Now())
			w.schedule(w.pods["small"])
			w.leave(w.pods["running"])
			w.wait(2 * probePeriod)
			expect(t, w, "small", "a")
		}},
		{"use the resources though there is an event of the expired plan", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			w.wait(reservation)
			w.announce("a", elsewhere, 1)
			w.create(small)
			expect(t, w, "small", "a")
		}},
		{"use the resources if the plan has more pods than exist", func(t *testing.T, w *world) {
			w.ignore(cpuPod("elsewhere", "2"))
			w.announce("a", cpuPod("", "2"), 2)
			w.node("a", "4")
			w.create(cpuPod("s1", "1"), cpuPod("s2", "1"), cpuPod("s3", "1"))
			if n := w.count("a"); n != 2 {
				t.Errorf("%d pods on a", n)
			}
		}},
		{"use free resources though the pods were updated at that time", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			w.create(small)
			w.wait(3 * probePeriod)
			w.plugin.deleteNode(builders.Node("a").Obj())
			changed := w.pods["small"].pod.DeepCopy()
			changed.Generation++
			w.plugin.setPod(w.pods["small"].pod, changed)
			w.wait(2 * probePeriod)
			expect(t, w, "small", "a")
		}},
		{"use the resources when the plan changes", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			w.create(small)
			w.announce("a")
			w.wait(2 * probePeriod)
			expect(t, w, "small", "a")
		}},
		{"wait for the next node of their need when one is full", func(t *testing.T, w *world) {
			w.create(cpuPod("s1", "1"), cpuPod("s2", "1"), cpuPod("s3", "1"))
			w.announce("a", small, 1)
			w.announce("b", small, 2)
			w.node("a", "9")
			w.wait(probePeriod / 2)
			if n := w.count("a"); n != 1 {
				t.Errorf("%d pods on a, want the planned one", n)
			}
			w.node("b", "2")
			if n := w.count("a") + w.count("b"); n != 3 {
				t.Errorf("%d pods have a node", n)
			}
		}},
		{"are retried when their machine fails", func(t *testing.T, w *world) {
			w.create(small)
			w.announce("a", small, 1)
			w.requeue()
			expect(t, w, "small", "held")
			w.fail("a")
			expect(t, w, "small", "pending")
		}},
		{"are retried when their UpcomingNode is deleted", func(t *testing.T, w *world) {
			w.create(small)
			w.announce("a", small, 1)
			w.requeue()
			w.plugin.DeleteMachine("a")
			w.run()
			expect(t, w, "small", "pending")
		}},
		{"are retried when their machine is late", func(t *testing.T, w *world) {
			w.create(small)
			w.announce("a", small, 1)
			w.wait(2 * probePeriod)
			w.requeue()
			w.wait(reservation - 2*probePeriod)
			expect(t, w, "small", "held")
			w.wait(time.Second)
			expect(t, w, "small", "pending")
			w.node("a", "1")
			expect(t, w, "small", "a")
		}},
		{"that are kept out of the queue use resources that become free elsewhere", func(t *testing.T, w *world) {
			w.node("old", "2")
			w.create(cpuPod("running", "2"))
			w.create(cpuPod("s1", "1"), cpuPod("s2", "1"), cpuPod("s3", "1"))
			w.announce("a", small, 3)
			w.requeue()
			expect(t, w, "s1", "held", "s2", "held", "s3", "held")
			w.delete("running")
			w.wait(2 * probePeriod)
			if n := w.count("old"); n != 2 {
				t.Errorf("%d pods took the room for two", n)
			}
			if n := w.failures(); n > 4 {
				t.Errorf("%d failed attempts", n)
			}
		}},
		{"are scheduled anywhere if they do not fit on their node", func(t *testing.T, w *world) {
			w.refuses.Insert("small/a")
			w.announce("a", small, 1)
			w.node("a", "1")
			w.node("b", "1")
			w.create(small)
			w.wait(probePeriod)
			expect(t, w, "small", "b")
		}},
		{"are scheduled anywhere if they do not fit on their node, though another one is upcoming", func(t *testing.T, w *world) {
			w.refuses.Insert("small/a")
			w.announce("a", small, 1)
			w.announce("b", small, 1)
			w.node("a", "1")
			w.node("c", "1")
			w.add(small)
			w.schedule(w.pods["small"])
			w.requeue()
			expect(t, w, "small", "pending")
			w.run()
			expect(t, w, "small", "c")
		}},
		{"are scheduled anywhere if they do not fit on their node, and another pod gets the place", func(t *testing.T, w *world) {
			w.refuses.Insert("s1/a")
			w.announce("a", small, 1)
			w.node("a", "1")
			w.node("b", "1")
			w.add(cpuPod("s1", "1"), cpuPod("s2", "1"))
			w.schedule(w.pods["s1"])
			w.schedule(w.pods["s2"])
			w.wait(probePeriod)
			expect(t, w, "s1", "b", "s2", "a")
		}},
		{"are scheduled anywhere if their node is smaller than planned", func(t *testing.T, w *world) {
			w.create(large)
			w.announce("a", large, 1)
			w.node("a", "7")
			w.node("b", "8")
			expect(t, w, "large", "b")
			w.create(small)
			expect(t, w, "small", "a")
		}},
		{"use the resources of a node that is smaller than planned", func(t *testing.T, w *world) {
			w.create(large)
			w.announce("a", large, 1)
			w.node("a", "7")
			w.create(small)
			expect(t, w, "large", "pending", "small", "a")
		}},
		{"are not restricted to a node before it is ready in the scheduler's snapshot", func(t *testing.T, w *world) {
			w.create(cpuPod("s1", "1"), cpuPod("s2", "1"), cpuPod("s3", "1"))
			w.announce("a", small, 3)
			starting := builders.Node("a").Label(fleetv1alpha1.LabelProvisioned, "a").Allocatable("cpu", "3", "pods", "110")
			w.setNode(starting.Taint(corev1.TaintNodeNotReady, "", corev1.TaintEffectNoSchedule).Obj())
			expect(t, w, "s1", "held", "s2", "held", "s3", "held")
			ready := starting.Obj()
			ready.Spec.Taints = nil
			w.plugin.setNode(w.infos["a"].Node(), ready)
			first := w.plugin.plans.release(w.clock.Now())
			if len(first) != 1 {
				t.Fatalf("%d pods are to find out", len(first))
			}
			w.plugin.activate(first...)
			w.schedule(w.pods[first[0].Name])
			w.setNode(ready)
			expect(t, w, "s1", "a", "s2", "a", "s3", "a")
		}},
		{"of a group are not kept out of the queue", func(t *testing.T, w *world) {
			member := cpuPod("member", "1").PodGroup("g")
			w.create(member)
			w.announce("a", member, 1)
			w.requeue()
			expect(t, w, "member", "pending")
		}},
		{"are not kept out of the queue during preemption for them", func(t *testing.T, w *world) {
			w.create(small)
			w.announce("a", small, 1)
			w.pods["small"].pod.Status.NominatedNodeName = "b"
			w.requeue()
			expect(t, w, "small", "pending")
		}},
		{"are retried if they were kept out of the queue before they were nominated", func(t *testing.T, w *world) {
			w.announce("a", small, 30)
			for i := range 30 {
				w.create(cpuPod(fmt.Sprint("s", i), "1"))
				w.refuses.Insert(fmt.Sprintf("s%d/b", i))
			}
			w.wait(2 * probePeriod)
			w.requeue()
			expect(t, w, "s7", "held")
			w.refuses.Delete("s7/b") // only this pod fits
			nominated := cpuPod("s7", "1").Nominated("b").Obj()
			w.plugin.setPod(w.pods["s7"].pod, nominated)
			w.pods["s7"].pod = nominated
			w.node("b", "1")
			w.wait(2 * probePeriod)
			expect(t, w, "s7", "b")
		}},
		{"are activated again if another plugin kept them out of the queue", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			w.create(small)
			w.gated.Insert("small")
			w.fail("a")
			w.wait(2 * probePeriod)
			expect(t, w, "small", "pending")
			w.gated.Delete("small")
			w.wait(releaseTimeout)
			expect(t, w, "small", "a")
		}},
		{"are retried though their events were late", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			w.late = true
			w.create(small)
			w.fail("a")
			w.wait(2 * probePeriod)
			expect(t, w, "small", "a")
		}},
		{"do not block others while another plugin keeps them out of the queue", func(t *testing.T, w *world) {
			w.create(cpuPod("s1", "1"))
			w.announce("a", small, 1)
			w.requeue()
			w.gated.Insert("s1")
			w.node("a", "1")
			w.create(cpuPod("s2", "1"))
			w.wait(releaseTimeout)
			expect(t, w, "s1", "held", "s2", "a")
		}},
		{"of a DaemonSet use reserved resources", func(t *testing.T, w *world) {
			w.ignore(elsewhere)
			w.announce("a", elsewhere, 1)
			w.node("a", "7")
			w.create(cpuPod("daemon", "1").Daemon("d"))
			expect(t, w, "daemon", "a")
		}},
	} {
		t.Run(c.name, func(t *testing.T) { c.play(t, newWorld()) })
	}
}

// waitingPods returns a world in which each pod has its own need, and waits for a machine.
func waitingPods(n int) *world {
	w := newWorld()
	for i := range n {
		pod := cpuPod(fmt.Sprint("pod-", i), fmt.Sprint(i+1))
		w.create(pod)
		w.announce(fmt.Sprint("machine-", i), pod, 1)
	}
	w.node("other", "100m")
	return w
}

// churn frees resources in each releasePeriod, while the scheduler tries one pod in every so many of them. It returns in how many
// periods the queue was empty.
func (w *world) churn(periods, periodsPerPod int) (idle int) {
	for period := range periods {
		w.clock.Step(releasePeriod)
		w.plugin.plans.clusterChanged()
		w.requeue()
		w.plugin.Release()
		if next := w.next(); next == nil {
			idle++
		} else if period%periodsPerPod == 0 {
			w.schedule(next)
		}
	}
	return idle
}

func TestASlowSchedulerGetsToTheEndOfItsQueue(t *testing.T) {
	for _, pods := range []int{6, 30} {
		w := waitingPods(pods)
		w.churn(8, 2) // the first retry begins
		before := w.failures()
		if idle := w.churn(5*pods, 2); idle < 4 || w.failures()-before < pods {
			t.Errorf("%d pods: the queue was empty in %d periods, and there were %d retries; want pauses, and a retry of each pod",
				pods, idle, w.failures()-before)
		}
	}
}

func TestAPodThatAnotherPluginHoldsDelaysNoRetry(t *testing.T) {
	retries := func(gated ...string) int {
		w := waitingPods(2)
		w.gated.Insert(gated...)
		w.churn(40, 1)
		return w.pods["pod-0"].failures
	}
	if with, without := retries("pod-1"), retries(); with < without {
		t.Errorf("a pod was tried %d times beside a gated pod, and %d times otherwise", with, without)
	}
}

func TestAPlanOutlastsFailedBindings(t *testing.T) {
	w := newWorld()
	planned := cpuPod("the-planned", "7")
	w.announce("a", planned, 1)
	w.node("a", "7")
	w.plugin.setPod(nil, planned.Obj())
	w.create(cpuPod("small", "1"))
	for range 6 {
		w.plugin.Reserve(t.Context(), nil, planned.Obj(), "a")
		w.plugin.Unreserve(t.Context(), nil, planned.Obj(), "a")
		w.wait(reservation / 2)
	}
	if w.count("a") > 0 {
		t.Fatal("another pod has taken the planned resources")
	}
	w.wait(maxStall)
	expect(t, w, "small", "a")
}

// The pod may have changed between Reserve and Unreserve.
func TestUnreserveAfterAResize(t *testing.T) {
	w := newWorld()
	small := cpuPod("small", "1")
	w.announce("a", small, 1)
	w.node("a", "1")
	w.plugin.setPod(nil, small.Obj())
	w.plugin.Reserve(t.Context(), nil, small.Obj(), "a")
	resized := cpuPod("small", "2").Obj()
	resized.Generation++
	w.plugin.setPod(small.Obj(), resized)
	w.plugin.Unreserve(t.Context(), nil, resized, "a")
	if open, _ := w.plugin.plans.countPlaces(needID{profile: needOf(small.Obj())}, w.clock.Now()); open != 1 {
		t.Errorf("%d open places", open)
	}
}

func TestDeletedPodFreesItsPlace(t *testing.T) {
	w := newWorld()
	small := cpuPod("small", "1").Obj()
	w.announce("a", cpuPod("", "1"), 1)
	w.node("a", "1")
	w.plugin.setPod(nil, small)
	w.plugin.Reserve(t.Context(), nil, small, "a")
	w.plugin.deletePod(small)
	w.plugin.Unreserve(t.Context(), nil, small, "a")
	if open, _ := w.plugin.plans.countPlaces(needID{profile: needOf(small)}, w.clock.Now()); open != 1 {
		t.Errorf("%d open places", open)
	}
}

func TestNodeTakesPods(t *testing.T) {
	node := func() *builders.NodeBuilder { return builders.Node("n").Allocatable("cpu", "4", "nvidia.com/gpu", "8") }
	announced := builders.UpcomingNode("m").Resources("cpu", "4", "nvidia.com/gpu", "8").
		Taint("gpu", "true", corev1.TaintEffectNoSchedule).Obj()
	for _, c := range []struct {
		name string
		node *builders.NodeBuilder
		want bool
	}{
		{"as in the UpcomingNode", node().Taint("gpu", "true", corev1.TaintEffectNoSchedule), true},
		{"with a taint PreferNoSchedule", node().Taint("x", "", corev1.TaintEffectPreferNoSchedule), true},
		{"not ready", node().Taint(corev1.TaintNodeNotReady, "", corev1.TaintEffectNoSchedule), false},
		{"cordoned", node().Unschedulable(), false},
		{"before its device plugin reports", builders.Node("n").Allocatable("cpu", "4"), false},
	} {
		if got := isReadyForPods(c.node.Obj(), announced); got != c.want {
			t.Errorf("a node %s: %v, want %v", c.name, got, c.want)
		}
	}
}
