package rollup

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// Resident is a pod that needs a place on another node if its node is drained.
//
// Deprecated: No program of Drover uses it. It is an input of Choose, Begin and Needed.
type Resident = drain.Resident

// Host is a node, together with the pods that a drain of the node evicts.
//
// Deprecated: No program of Drover uses it. It is an input of Choose, Begin and Needed.
type Host = drain.Host

// Kept is a node that cannot be drained, together with the reason.
//
// Deprecated: No program of Drover uses it. It is a result of Choose, Begin and Needed.
type Kept = drain.Kept

// Cluster describes the rest of the cluster, which the choice of nodes depends on.
//
// Deprecated: No program of Drover uses it. It is an input of Choose, Begin and Needed.
type Cluster = drain.Cluster

// HostOf describes a node and its pods for Choose.
//
// Deprecated: No program of Drover calls it. The controllers that Setup adds read the nodes themselves.
func HostOf(node *corev1.Node, pods []*corev1.Pod, in fit.Cluster, now time.Time) *Host {
	return drain.HostOf(node, pods, in, now)
}

// ResidentOf describes a pod for Choose.
//
// Deprecated: No program of Drover calls it. The controllers that Setup adds read the pods themselves.
func ResidentOf(pod *corev1.Pod, in fit.Cluster, now time.Time) Resident {
	return drain.ResidentOf(pod, in, now)
}

// Choose returns up to count candidates to drain. It also returns the candidates that it has examined and that cannot be drained.
// It does not change the Hosts.
//
// Deprecated: No program of Drover calls it. The controllers that Setup adds choose the nodes, with internal/removal/drain.
func Choose(count int, candidates []*Host, cluster Cluster) (chosen []*Host, kept []Kept) {
	return drain.Choose(count, candidates, cluster)
}

// Begin returns the cordoned hosts whose drains can start, so that at most slots drains are running. It also returns the hosts that
// go back into service.
//
// Deprecated: No program of Drover calls it. The controllers that Setup adds start the drains, with internal/removal/drain.
func Begin(slots, running int, cordoned []*Host, cluster Cluster) (chosen []*Host, kept []Kept) {
	return drain.Begin(slots, running, cordoned, cluster)
}

// Needed returns the hosts that are being reclaimed, but that pending pods need because they fit on no other host.
//
// Deprecated: No program of Drover calls it. The controllers that Setup adds find these hosts, with internal/removal/drain.
func Needed(cluster Cluster) []Kept { return drain.Needed(cluster) }
