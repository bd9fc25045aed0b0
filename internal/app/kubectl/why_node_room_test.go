package kubectl

import "testing"

func TestWhySaysIfOnlyNodesOfOthersHaveRoom(t *testing.T) {
	const line = "They need nodes that Drover does not manage"
	pods := join(yamlPod("w", "a", "ReplicaSet", "", ""), yamlPod("w2", "b", "ReplicaSet", "", ""))
	for name, tc := range map[string]struct {
		other string
		want  []string
	}{
		"a node of others": {yamlNode("b", ""), []string{line, "drain it with kubectl"}},
		"a machine":        {yamlBigMachine("b"), []string{"Its pods would fit", "not " + line}},
	} {
		t.Run(name, func(t *testing.T) {
			wantLines(t, clusterOf(t, yamlBigMachine("a"), tc.other, pods).run("why", "node/a"), tc.want...)
		})
	}
}
