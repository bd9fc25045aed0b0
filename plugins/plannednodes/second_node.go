package plannednodes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

// secondNodeScore is added for each node that would be the second one of a service without a rule. At the plugin's weight of 10 in the
// chart, it is as much as the bin packing score. Kubernetes' default spread alone is less, so a full node would get all replicas. The taint
// of a retiring node and the pod's own preferences both weigh more.
const secondNodeScore = 10

// onlyNodeKey is the key of onlyNodeState in CycleState.
const onlyNodeKey = Name + "/onlyNode"

// onlyNodeState is the name of the node that runs all other replicas of the pod.
type onlyNodeState string

// Clone implements fwk.StateData.
func (s onlyNodeState) Clone() fwk.StateData { return s }

// onlyNodeOf returns the node that runs all other replicas of a pod with the default spread. It is empty if they run on no node, or on several.
func (p *PlannedNodes) onlyNodeOf(state fwk.CycleState, pod *corev1.Pod) (name string) {
	owner := defaultSpreadOwner(pod)
	if owner == "" {
		return ""
	}
	const enough = 2
	nodes, err := podindex.NodesWithPodsOf(state, p.handle.SnapshotSharedLister().NodeInfos(), pod.Namespace, owner, enough)
	if err != nil {
		return ""
	}
	for _, nodeInfo := range nodes {
		if !runsReplicaOf(nodeInfo, owner) {
			continue
		}
		if name != "" {
			return ""
		}
		name = nodeInfo.Node().Name
	}
	return name
}

// runsReplicaOf reports whether the node has a pod of a controller that is not terminating.
func runsReplicaOf(nodeInfo fwk.NodeInfo, controller types.UID) bool {
	return slices.ContainsFunc(nodeInfo.GetPods(), func(podInfo fwk.PodInfo) bool {
		pod := podInfo.GetPod()
		owner := metav1.GetControllerOfNoCopy(pod)
		return owner != nil && owner.UID == controller && pod.DeletionTimestamp == nil
	})
}

// secondNodeScoreOf returns secondNodeScore if PreScore has found the only node of the pod's service, and this is another one.
func secondNodeScoreOf(state fwk.CycleState, nodeInfo fwk.NodeInfo) int64 {
	only, err := state.Read(onlyNodeKey)
	if err != nil || only == onlyNodeState(nodeInfo.Node().Name) {
		return 0
	}
	return secondNodeScore
}
