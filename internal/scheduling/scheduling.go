// Package scheduling has the parts that make drover-scheduler faster than kube-scheduler. They run Kubernetes' own plugins, on less input.
//
//   - Package podindex finds the pods that a spread constraint or an affinity can count, without a scan of the cluster.
//   - Package search replaces kube-scheduler's search for a node. Equal pods reuse the results for unchanged nodes.
//   - Package gangindex finds the members of a gang for the plugin Coscheduling.
//
// docs/design/fast-scheduling.md has the reasons. Start reading at search.Install.
package scheduling

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
)

// ArgsOf returns the args of a plugin in a profile. It returns nil if there are none.
func ArgsOf(profile *config.KubeSchedulerProfile, plugin string) runtime.Object {
	for _, c := range profile.PluginConfig {
		if c.Name == plugin {
			return c.Args
		}
	}
	return nil
}

// FeasibleNodesToFind returns after how many feasible nodes kube-scheduler ends its search. percentage is the setting
// percentageOfNodesToScore. With 0, it falls from 50 in small clusters to 5 in large ones.
func FeasibleNodesToFind(nodes, percentage int) int {
	if percentage == 0 {
		percentage = max(5, 50-nodes/125)
	}
	return min(nodes, max(100, nodes*percentage/100))
}
