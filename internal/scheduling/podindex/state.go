package podindex

import (
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	fwk "k8s.io/kube-scheduler/framework"
)

const stateKey fwk.StateKey = "PodIndex"

type cycleState struct{ cluster *Cluster }

// Clone leaves the index out. Copies of the state are for trials with other pods, and for other goroutines.
func (cycleState) Clone() fwk.StateData { return cycleState{} }

// Of returns the index of a scheduling cycle. It is nil if the cycle has none, and has to read the whole snapshot.
func Of(state fwk.CycleState) *Cluster {
	data, err := state.Read(stateKey)
	if err != nil {
		return nil
	}
	return data.(cycleState).cluster
}

// NodesWithPodsOf returns up to limit nodes with a pod of the controller that is not terminating. Without an index, it returns all nodes,
// so the caller still has to check each.
func NodesWithPodsOf(state fwk.CycleState, all fwk.NodeInfoLister, namespace string, controller types.UID, limit int) ([]fwk.NodeInfo, error) {
	c := Of(state)
	if c == nil {
		return all.List()
	}
	nodes := sets.New[fwk.NodeInfo]()
	for p := range c.podsWith(bucket{namespace: namespace, key: controllerKey, value: string(controller)}) {
		if p.info.GetPod().DeletionTimestamp == nil {
			nodes.Insert(p.node.Info)
		}
		if nodes.Len() == limit {
			break
		}
	}
	return nodes.UnsortedList(), nil
}
