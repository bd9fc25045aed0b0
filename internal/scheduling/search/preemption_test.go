package search

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// preempt fills the nodes, and lets a pod preempt. The first victimNodes have a pod with a lower priority, and the first of them has the
// lowest. It returns the nominated node, the number of dry runs, and the nodes on which a dry run has found victims.
func (s *side) preempt(nodes, victimNodes int) (nominated string, dryRuns int, candidates sets.Set[string]) {
	s.addNodes(nodes)
	for i := range nodes {
		priority := int32(100)
		if i < victimNodes {
			priority = min(int32(i), 50)
		}
		s.addPod(builders.Pod("ns", fmt.Sprint("running-", i)).UID(fmt.Sprint(i)).Requests("cpu", "4").Priority(priority).Node(nodeName(i)).Obj())
	}
	pod := smallPod("urgent").Label(labelOwn, "true").Priority(100).Obj()
	s.must(s.storeOf(pod).Add(pod))
	failed := s.try(pod)
	result, _ := s.framework.RunPostFilterPlugins(s.ctx, failed.state, pod, failed.statuses)
	return result.NominatedNodeName, s.own.copies, s.own.filtered
}

func TestPreemptionTriesOnlyNodesWithALowerPod(t *testing.T) {
	for _, victimNodes := range []int{0, 1, 7} {
		w := newTwins(t, withOwnPlugin)
		want, kubeRuns, _ := w.kube.preempt(40, victimNodes)
		got, runs, _ := w.drover.preempt(40, victimNodes)
		if got != want || runs != victimNodes || kubeRuns != 40 {
			t.Errorf("%d nodes with victims: got %q after %d dry runs; kube-scheduler has %q after %d", victimNodes, got, runs, want, kubeRuns)
		}
	}
}

// kube-scheduler compares 10% of the nodes, and at least 100.
func TestPreemptionComparesAsManyCandidatesAsKubeScheduler(t *testing.T) {
	w := newTwins(t, withOwnPlugin)
	_, _, want := w.kube.preempt(1500, 300)
	_, _, got := w.drover.preempt(1500, 300)
	// Each further goroutine may finish one more dry run.
	if want.Len() != 150 || got.Len() < 150 || got.Len() == 300 {
		t.Errorf("preemption has compared %d nodes, and kube-scheduler %d; want 150", got.Len(), want.Len())
	}
}
