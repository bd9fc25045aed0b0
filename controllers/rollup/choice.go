package rollup

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/removal/drain"
)

type (
	// Resident is a pod that needs a place on another node if its node is drained.
	Resident = drain.Resident
	// Host is a node with the pods that a drain evicts.
	Host = drain.Host
	// Kept is a node that cannot be drained, with the reason.
	Kept = drain.Kept
	// Cluster is the rest of the cluster that a choice depends on.
	Cluster = drain.Cluster
)

// HostOf describes a node and its pods for Choose.
func HostOf(node *corev1.Node, pods []*corev1.Pod, in fit.Cluster, now time.Time) *Host {
	return drain.HostOf(node, pods, in, now)
}

// ResidentOf describes a pod for Choose.
func ResidentOf(pod *corev1.Pod, in fit.Cluster, now time.Time) Resident {
	return drain.ResidentOf(pod, in, now)
}

// Choose returns up to count of the candidates to be drained, and those that were examined and cannot be. It does not change the Hosts.
func Choose(count int, candidates []*Host, cluster Cluster) (chosen []*Host, kept []Kept) {
	return drain.Choose(count, candidates, cluster)
}

// Begin returns the cordoned hosts whose drains can start, so that at most slots are running, and those that return to service.
func Begin(slots, running int, cordoned []*Host, cluster Cluster) (chosen []*Host, kept []Kept) {
	return drain.Begin(slots, running, cordoned, cluster)
}

// Needed returns the hosts under reclaim that pending pods need, as they fit on no other.
func Needed(cluster Cluster) []Kept { return drain.Needed(cluster) }
