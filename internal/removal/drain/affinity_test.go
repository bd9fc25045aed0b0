package drain_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestAPodThatIsRecreatedLateDoesNotRelyOnAJobForItsPlace(t *testing.T) {
	play := func(kind string, selectedKinds ...string) func(*world) {
		return func(w *world) {
			serving(w, member("follower", kind, "db").PodAffinity(corev1.LabelTopologyZone, "app", "leader"))
			for _, node := range w.nodes {
				node.Labels[corev1.LabelTopologyZone] = "z"
			}
			for _, selected := range selectedKinds {
				w.add(member(selected, selected, "leader").Label("app", "leader").Node("x"))
			}
			w.send(atDeadline("r", "a"))
			w.wait(time.Second)
			w.only("cordon", "Kept")
		}
	}
	check(t, []rule{
		{"it stays", play("StatefulSet", "Job"), "0s Kept a: pod ns/follower has a required affinity to pods that run to completion..."},
		{"unless it also selects a service", play("StatefulSet", "Job", "ReplicaSet"), "0s cordon a follower"},
		{"a ReplicaSet creates the successor at once", play("ReplicaSet", "Job"), "0s cordon a follower"},
	})
}
