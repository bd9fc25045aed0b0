package admission

import (
	"testing"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

func acceptsFewer(minimum int32) func(*kueue.Workload) {
	return func(wl *kueue.Workload) { wl.Spec.PodSets[0].MinCount = &minimum }
}

func TestAPartlyAdmittedJobKeepsNoRoomForItsFinishedPods(t *testing.T) {
	sweep := changed(reservedFor("gang", 3, 0), acceptsFewer(2))
	l, pods := running(t, sweep)
	sweep = l.workload("gang")
	l.update(sweep, func() { sweep.Spec.PodSets[0].Count = 6 })
	l.remove(pods[0])
	l.remove(pods[1])
	l.changeStatus("gang", func(s *kueue.WorkloadStatus) { s.ReclaimablePods = []kueue.ReclaimablePod{{Name: "main", Count: 2}} })
	l.submit(reservedFor("next", 2, 0))
	l.expect("next", kueue.CheckStateReady, "Ready nodes have room for 2 pods")
}
