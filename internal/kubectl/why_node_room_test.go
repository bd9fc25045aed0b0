package kubectl

import "testing"

func TestWhyCountsTheRoomOfAllNodes(t *testing.T) {
	pods := join(yamlPod("w", "a", "ReplicaSet", "", ""), yamlPod("w2", "b", "Job", "", ""))
	for name, other := range map[string]string{"a static node": yamlNode("b", ""), "a machine": yamlBigMachine("b")} {
		t.Run(name, func(t *testing.T) {
			answer := clusterOf(t, yamlBigMachine("a"), other, pods).run("why", "node/a")
			wantLines(t, answer, "Its pods would fit", "when the autoscaler finds that moving them pays")
		})
	}
}

func TestWhyNamesTheSecondNodeOfAService(t *testing.T) {
	pods := join(yamlPod("w", "a", "ReplicaSet", "", ""), yamlPod("w2", "b", "ReplicaSet", "", ""))
	answer := clusterOf(t, yamlBigMachine("a"), yamlBigMachine("b"), pods).run("why", "node/a")
	wantLines(t, answer, "pod shop/w fits on no other node: 1 would leave its workload in fewer zones or on one node")
}
