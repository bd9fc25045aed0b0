// Package scheduling has the parts that make drover-scheduler faster than kube-scheduler. They run Kubernetes' own plugins, on less input.
//
//   - Package podindex finds the pods that a spread constraint or an affinity can count, without a scan of the cluster.
//   - Package search replaces kube-scheduler's search for a node. Equal pods reuse the results for unchanged nodes.
//   - Package gangindex finds the members of a gang for the plugin Coscheduling.
//
// Start reading at search.Install.
//
// # Why
//
// Between two pods, usually one node changes. Yet kube-scheduler spends most of its time on the others. Its settings can save much of that time for
// plain pods, but it then compares fewer nodes and packs worse. search/random_test.go gives the same clusters and events to both searches. It
// compares the feasible nodes, their scores, the chosen node, the reason for each rejected node, and the result of preemption.
//
// One thing differs. Above 100 nodes, both schedulers compare only a sample of the feasible nodes. kube-scheduler starts each sample where the last
// has ended, so services that create their pods in turns may never see a common node. Drover's samples overlap by about 40%, so such services use
// fewer nodes.
//
// These alternatives are worse:
//
//   - Ranking all nodes puts all replicas of a service on one node. A sample that counts the nodes which a spread rejects uses more nodes.
//   - A PreFilter plugin that narrows the nodes starts a preemption if its nodes fail, and cannot spare the scans of other plugins.
//   - Opportunistic batching needs consecutive pods with equal labels, and excludes pods with a spread or an affinity. The default spread
//     constraints turn it off.
//   - Following events, instead of comparing the generation of each node, would save a few nanoseconds for each node. A missed event would make the
//     index wrong.
//
// # Cost
//
// The search knows which in-tree plugins read only the pod and one node. Each update of Kubernetes has to check that list, and make test-next runs
// the random test with the next version. The results take up to 30 MB for each profile at 5,000 nodes. The search uses one goroutine, except for
// large spreads and unknown plugins. So it gains less on the clock than in CPU time if kube-scheduler has many cores.
//
// This work still grows with the cluster:
//
//   - For each pod, the search compares the generation of each node. It asks for the nominated pods of each node that it tries.
//   - The first selector with a new label key reads all pods. So does each selector that leaves more than 1,000 pods and a third of all, such as
//     one with only NotIn.
//   - The default spread reads all Services of the namespace. VNAffinity reads all nodes, and so does Coscheduling for a gang with minResources.
//   - Preemption makes a dry run on a tenth of the nodes, if they have victims.
//
// A plugin cannot replace an in-tree one. So the command adds IndexedPodTopologySpread and IndexedInterPodAffinity to each profile with a plugin of
// Drover, and they take over PreFilter and PreScore. A scheduler that only imports Drover's plugins has neither the index nor the search.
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
