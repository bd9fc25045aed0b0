package kubectl

import (
	"strings"
	"testing"
)

func TestAMissingStorageClassIsNamed(t *testing.T) {
	const missing = `its StorageClass "gp9" does not exist`
	pod := strings.Replace(yamlPod("p", "", "", "", "volumes: [{name: d, persistentVolumeClaim: {claimName: data}}]"),
		`{type: Ready, status: "True"}`, `{type: PodScheduled, status: "False", reason: Unschedulable}`, 1)
	claim := yamlObject("v1", "PersistentVolumeClaim", "namespace: shop, name: data", "spec: {storageClassName: gp9}")
	class := yamlObject("storage.k8s.io/v1", "StorageClass", "name: gp9", "volumeBindingMode: Immediate")
	without := clusterOf(t, yamlNode("a", ""), pod, claim)
	with := clusterOf(t, yamlNode("a", ""), pod, claim, class)
	unread := clusterOf(t, yamlNode("a", ""), pod, claim)
	unread.forbid("StorageClass")
	for _, args := range [][]string{{"why", "p", "-n=shop"}, {"status"}, {"plan"}} {
		wantLines(t, without.run(args...), missing, "not does not wait for a node")
		wantLines(t, with.run(args...), "does not wait for a node", "not "+missing)
		wantLines(t, unread.run(args...), "not "+missing)
	}
}
