package podneeds_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestUntriedNodesAreThoseThatNoMessageCounts(t *testing.T) {
	const full, tainted = "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are available: 1 No preemption victims found for incoming pod.",
		"0/1 nodes are available: 1 node(s) had untolerated taint(s)."
	for name, test := range map[string]struct {
		messages []string
		want     int32
	}{
		"no pod is pending":                {nil, 0},
		"two nodes were added":             {[]string{full, full}, 2},
		"the cluster had no nodes":         {[]string{"no nodes available to schedule pods"}, 3},
		"one pod was tried":                {[]string{full, "0/3 nodes are available: 3 Too many pods."}, 0},
		"nodes were removed":               {[]string{"0/5 nodes are available: 5 Too many pods."}, 0},
		"a pod need not be tried again":    {[]string{full, tainted}, 0},
		"another scheduler writes its own": {[]string{"no room"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := podneeds.NewRollup()
			for i, message := range test.messages {
				meta := metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("web-", i), UID: types.UID(fmt.Sprint(i))}
				pod := &corev1.Pod{ObjectMeta: meta, Status: corev1.PodStatus{Conditions: []corev1.PodCondition{
					{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: message}}}}
				meta.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID}}
				request := &fleetv1alpha1.CapacityRequest{ObjectMeta: meta}
				if err := r.UpsertPod(pod); err != nil {
					t.Fatal(err)
				}
				if err := r.UpsertRequest(request); err != nil {
					t.Fatal(err)
				}
			}
			before := r.Version()
			for _, name := range []string{"a", "b", "c", "c", "d"} {
				r.UpsertNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}})
			}
			r.DeleteNode("d")
			if got := r.Snapshot().UntriedNodes; got != test.want || (got > 0 && r.Version() == before) {
				t.Errorf("%d untried nodes, want %d; the version went from %d to %d", got, test.want, before, r.Version())
			}
			for i := range test.messages {
				r.DeletePod(types.NamespacedName{Namespace: "shop", Name: fmt.Sprint("web-", i)})
			}
			if got := r.Snapshot().UntriedNodes; got != 0 {
				t.Errorf("%d untried nodes without pods", got)
			}
		})
	}
}
