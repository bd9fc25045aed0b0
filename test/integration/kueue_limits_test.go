package integration

import (
	"testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// TestKueueCountsALimitLikeStock has two offerings with ample stock, which share a limit of two machines.
func TestKueueCountsALimitLikeStock(t *testing.T) {
	limit := func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.Limits = []configv1alpha1.Limit{{Machines: 2}}
	}
	n := startSharedClusterWith(t, fleetOptions{autoscaler: limit}).newTenant(t, "limits")
	n.offer(gpuOffering("cheap", 20, stocks{"a": 100}), gpuOffering("dear", 30, stocks{"a": 100}))
	n.addQueue("queue", n.newDefaultCheck(), preempting)

	n.addJob("too-many", 3)
	n.awaitWaiting("too-many")
	n.untilMessage("too-many", "machines can be launched for only 2 pods (limit: machines 2)")
	n.endJobs([]string{"too-many"})

	n.followStock("queue")
	n.awaitLowered("queue", 2)
	n.addJob("low", 2)
	n.awaitRunning("low")
	n.addJob("high", 2, urgentWorkload)
	n.awaitAdmissions("low", "high")
}
