package drain_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal"
)

// bindLocalVolume gives the claim ns/data a volume on the node.
func (w *world) bindLocalVolume(node string) {
	volume := &corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{
		ClaimRef: &corev1.ObjectReference{Namespace: "ns", Name: "data"},
		NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{node}}},
		}}}},
	}}
	w.cluster.Volumes = func() []*corev1.PersistentVolume { return []*corev1.PersistentVolume{volume} }
	w.cluster.Claim = func(string, string) *corev1.PersistentVolumeClaim { return &corev1.PersistentVolumeClaim{} }
}

const keptByClaim = "Kept a: it has the local volume of the claim ns/data"

func TestOnlyAnInterruptionDrainsANodeWithALocalVolume(t *testing.T) {
	for cause, want := range map[capacity.RemovalCause]string{
		capacity.RemovalSurplus: keptByClaim, capacity.RemovalConsolidated: keptByClaim, capacity.RemovalReplaced: keptByClaim,
		capacity.RemovalRenewed: keptByClaim, capacity.RemovalPreempted: keptByClaim, capacity.RemovalInterrupted: "Drained a",
	} {
		w := newWorld(t)
		w.node("a", 1)
		w.bindLocalVolume("a")
		w.send(reclaim("r", removal.Removal{Cause: cause}, 1, "a"))
		w.wait(time.Minute)
		if got := w.reported["a"]; got != want {
			t.Errorf("%s: the last report is %q, want %q", cause, got, want)
		}
	}
}

func TestAClaimThatIsBoundAfterTheCordonEndsTheDrain(t *testing.T) {
	bindAfter := func(delay time.Duration) func(*world) {
		return func(w *world) {
			w.node("a", 1)
			w.send(reclaim("r", surplus, 1, "a"))
			w.wait(delay)
			w.skip()
			w.bindLocalVolume("a")
			w.step()
		}
	}
	check(t, []rule{
		{"before its end", bindAfter(0), "0s uncordon a; 0s " + keptByClaim},
		{"after its end", bindAfter(time.Minute), "1m0s uncordon a; 1m0s " + keptByClaim},
	})
}
