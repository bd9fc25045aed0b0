package kubectl

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// replicasAfter returns plan.Cluster.Replicas for the machines that a step leaves. before is the input of that step. A replica of a removed
// machine moves to a machine that has got pods of its need, and has no replica of its service.
func replicasAfter(before *plan.Cluster, machines []plan.Machine) map[string]podneeds.Replicas {
	after := make(map[string]podneeds.Replicas, len(machines))
	// gainers has, by need, a machine's ID for each pod that the machine has got.
	gainers := map[string][]string{}
	for _, m := range machines {
		after[m.ID] = podneeds.Replicas{}
		maps.Copy(after[m.ID], before.Replicas[m.ID])
		for need, pods := range m.Assignment.Pods {
			for range pods - before.PodsByNode[m.ID][need] {
				gainers[need] = append(gainers[need], m.ID)
			}
		}
	}
	for _, removed := range slices.Sorted(maps.Keys(before.Replicas)) {
		if after[removed] != nil {
			continue
		}
		for _, service := range slices.Sorted(maps.Keys(before.Replicas[removed])) {
			need := before.Replicas[removed][service]
			i := slices.IndexFunc(gainers[need], func(id string) bool { return after[id][service] == "" })
			if i >= 0 {
				after[gainers[need][i]][service] = need
				gainers[need] = slices.Delete(gainers[need], i, i+1)
			}
		}
	}
	return after
}
