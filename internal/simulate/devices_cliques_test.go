package simulate

import (
	"strings"
	"testing"
	"time"
)

// A node without the clique's label shows at once that it has too few devices, as no pod there waits for that label.
func TestAGangInOneCliqueDelaysNoOtherPods(t *testing.T) {
	const inOneClique = "nodeSelector: {node.kubernetes.io/instance-type: linked}, affinity: {podAffinity: " +
		"{requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: nvidia.com/gpu.clique, labelSelector: {matchLabels: {app: w1}}}]}},"
	oneBroken := gpuPool("H100", 7, "") + ", " + gpuPool("H100", 1, "taints: [{key: broken, effect: NoSchedule}]")
	others := claimant{at: 10 * time.Minute, replicas: 8, requests: anyGPU, spec: "nodeSelector: {node.kubernetes.io/instance-type: broken},"}
	longestWait := func(claimants ...claimant) string {
		g := gpuCluster{types: []gpuType{{"broken", 30, eightGPUs, oneBroken}, {"linked", 30, eightGPUs, gpuPool("H100", 8, "")}},
			claimants: claimants, scheduler: schedulerDrover}
		file := strings.ReplaceAll(g.file(), "{offering: linked,", "{offering: linked, labels: {nvidia.com/gpu.clique: c},")
		r, err := Run(t.Context(), parse(t, file))
		if err != nil {
			t.Fatal(err)
		}
		if r.Pending > 0 {
			t.Fatalf("%d pods are pending: %v", r.Pending, r.PendingReasons)
		}
		return r.TimeToBound.Max
	}
	alone := longestWait(others)
	if beside := longestWait(others, claimant{replicas: 2, requests: anyGPU, spec: inOneClique}); beside != alone {
		t.Errorf("the last pod waits for %s beside the gang, and for %s without it", beside, alone)
	}
}
