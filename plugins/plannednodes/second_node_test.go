package plannednodes

import (
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func (l lister) List() ([]fwk.NodeInfo, error) { return slices.Collect(maps.Values(l.w.infos)), nil }

func webReplica(name string) *builders.PodBuilder {
	return cpuPod(name, "1").Owner("ReplicaSet", "web")
}

func TestAReplicaPrefersASecondNode(t *testing.T) {
	for name, c := range map[string]struct {
		pod        *builders.PodBuilder
		replicasOn []string
		avoidsA    bool
	}{
		"its service runs on one node": {pod: webReplica("p"), replicasOn: []string{"a", "a"}, avoidsA: true},
		"its service has two nodes":    {pod: webReplica("p"), replicasOn: []string{"a", "c"}},
		"it is of another service":     {pod: servicePod("p", "1"), replicasOn: []string{"a"}},
		"it has its own spread":        {pod: webReplica("p").Spread(corev1.LabelTopologyZone, 1, corev1.ScheduleAnyway), replicasOn: []string{"a"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			for _, node := range []string{"a", "b", "c"} {
				w.node(node, "8")
			}
			for _, node := range c.replicasOn {
				w.infos[node].(*framework.NodeInfo).AddPod(webReplica("running").Node(node).Obj())
			}
			state := framework.NewCycleState()
			w.plugin.PreScore(t.Context(), state, c.pod.Obj(), nil)
			a, _ := w.plugin.Score(t.Context(), state, c.pod.Obj(), w.infos["a"])
			b, _ := w.plugin.Score(t.Context(), state, c.pod.Obj(), w.infos["b"])
			if (a < b) != c.avoidsA {
				t.Errorf("node a has %d, and node b %d; want less for a: %t", a, b, c.avoidsA)
			}
		})
	}
}

func TestAPlanDoesNotLeadAReplicaToTheSteeredNodeOfItsService(t *testing.T) {
	w := newWorld()
	pod := webReplica("p")
	w.node("other", "8")
	w.announce("planned", pod, 1)
	w.node("planned", "8")
	w.infos["planned"].(*framework.NodeInfo).AddPod(webReplica("running").Node("planned").Obj())
	node := w.infos["planned"].Node().DeepCopy()
	node.Spec.Taints = []corev1.Taint{{Key: fleetv1alpha1.TaintSteering, Effect: corev1.TaintEffectPreferNoSchedule}}
	w.setNode(node)
	w.create(pod)
	expect(t, w, "p", "other")
}
