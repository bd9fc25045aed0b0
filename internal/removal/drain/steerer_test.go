package drain_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/removal/drain"
)

// zonal returns a Ready pod with a spread that the scheduler may not keep.
func zonal(name, node string) *corev1.Pod {
	pod := deployed(name).Label("app", "web").Node(node).Obj()
	pod.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 2,
		WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}}
	return pod
}

// twoZones has a pod on the nodes a and b. Node a2 is in the zone of a.
func twoZones(w *world) {
	for _, name := range []string{"a", "a2", "b"} {
		w.node(name, 4)
		w.nodes[name].Labels[corev1.LabelTopologyZone] = name[:1]
	}
	w.add(replica("other").Node("a2"))
	w.pods["p"] = zonal("p", "a")
	w.pods["q"] = zonal("q", "b")
}

func TestASuccessorIsSteered(t *testing.T) {
	saving := reclaim("r", surplus, 1, "a")
	saving.Stated = true
	evicted := func(w *world) {
		twoZones(w)
		w.send(saving)
		w.wait(5 * time.Second)
	}
	check(t, []rule{
		{"from before the eviction until it has a node", func(w *world) {
			evicted(w)
			w.pods["next"] = zonal("next", "a2")
			w.wait(5 * time.Second)
		}, "0s cordon a p; 0s Draining a; 0s try a p; 0s steer b; 2s try a p; 2s evict a p; 2s confirm a; 2s Drained a; 6s unsteer b"},
		{"not for ever", func(w *world) {
			evicted(w)
			w.skip()
			w.wait(time.Hour)
		}, "32s unsteer b"},
		{"while it is pending, also after a restart", func(w *world) {
			evicted(w)
			w.pods["next"] = zonal("next", "")
			w.drainer = nil
			w.step()
			w.skip()
			w.wait(2 * time.Minute)
			w.pods["next"] = zonal("next", "a2")
			w.wait(5 * time.Second)
			w.lines = slices.DeleteFunc(w.lines, func(line string) bool { return !strings.Contains(line, "steer") })
		}, "2m6s unsteer b"},
		{"not by taints that an earlier manager has left", func(w *world) {
			twoZones(w)
			drain.MarkSteered(w.nodes["b"])
			w.step()
		}, "0s unsteer b"},
		{"or the pod stays, if the taint is refused", func(w *world) {
			w.errs["steer b"] = apierrors.NewForbidden(corev1.Resource("nodes"), "b", errors.New("by a policy"))
			evicted(w)
			w.wait(9 * time.Minute)
			w.skipDryRuns()
		}, "0s cordon a p; 0s Draining a; 0s steer b"},
		{"or the pod stays, if it tolerates the taint", func(w *world) {
			twoZones(w)
			w.pods["p"].Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectPreferNoSchedule}}
			w.send(saving)
			w.wait(15 * time.Minute)
			w.skipDryRuns()
		}, "0s cordon a p; 0s Draining a; 15m0s uncordon a; 15m0s Kept a: pod ns/p fits on no other node: the scheduler may choose one..."},
	})
}
