package drain_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal/drain"
)

func TestANodeCanBeKeptUntilItIsReportedAsDrained(t *testing.T) {
	protect := func(w *world, key string) {
		w.skip()
		metav1.SetMetaDataAnnotation(&w.nodes["a"].ObjectMeta, key, "true")
		w.step()
	}
	drainEmptyNode := func(w *world) {
		w.node("a", 4)
		w.send(reclaim("r", surplus, 1, "a"))
	}
	check(t, []rule{
		{"a protection ends a drain that evicts pods", func(w *world) {
			w.errs["try a"] = errBudget
			draining(w, surplus)
			protect(w, podneeds.AnnotationNoScaleDown)
		}, "0s uncordon a; 0s Kept a: the node carries cluster-autoscaler..."},
		{"and the drain of an empty node", func(w *world) {
			drainEmptyNode(w)
			protect(w, eviction.AnnotationDoNotDisrupt)
		}, "0s uncordon a; 0s Kept a: the node carries karpenter.sh..."},
		{"but not a forced drain", func(w *world) {
			draining(w, forced)
			protect(w, podneeds.AnnotationNoScaleDown)
			w.wait(time.Minute)
		}, "2s confirm a; 2s Drained a"},
		{"a drained node is not opened for a protection", func(w *world) {
			drainEmptyNode(w)
			w.wait(time.Minute)
			protect(w, podneeds.AnnotationNoScaleDown)
		}, ""},
		{"nor for a pending pod after a restart", func(w *world) {
			drainEmptyNode(w)
			w.wait(time.Minute)
			w.skip()
			w.drainer = nil
			w.add(replica("new").Unschedulable("no room"))
			w.step()
			w.wait(time.Minute)
		}, ""},
		{"a node that has changed since the step is not reported", func(w *world) {
			drainEmptyNode(w)
			w.skip()
			w.errs["confirm a"] = errConflict
			w.wait(3 * time.Second)
		}, "2s confirm a; 3s confirm a"},
	})
}

func TestTheMarkOfADrainedNodeIsForOneDrain(t *testing.T) {
	node := builders.Node("a").Obj()
	drain.MarkCordoned(node, "r", start)
	node.Spec.Unschedulable = false // kubectl uncordon
	drain.MarkDrained(node)
	if !drain.Drained(node) || !node.Spec.Unschedulable {
		t.Errorf("the drained node is %+v with %v, want it cordoned again", node.Spec, node.Annotations)
	}

	again := node.DeepCopy()
	again.Spec.Taints = nil // an earlier manager has withdrawn the drain
	drain.MarkCordoned(again, "r", start)
	if drain.Drained(again) {
		t.Error("a new drain begins as drained")
	}

	drain.MarkUncordoned(node)
	if node.Spec.Unschedulable || len(node.Annotations) > 0 {
		t.Errorf("the uncordoned node is %+v with %v", node.Spec, node.Annotations)
	}
}
