package kubectl

import (
	"strings"
	"testing"
)

func TestWhyNamesWhatKeepsANodeFromItsRepair(t *testing.T) {
	local := join(yamlObject("v1", "PersistentVolumeClaim", "namespace: shop, name: data", "spec: {volumeName: v}"),
		yamlObject("v1", "PersistentVolume", "name: v", `spec: {claimRef: {namespace: shop, name: data},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [a]}]}]}}}`))
	ready := yamlBigMachine("a")
	dead := strings.Replace(ready, `"True"`, `"Unknown"`, 1)
	protectedPod := yamlPod("w", "a", "ReplicaSet", `annotations: {karpenter.sh/do-not-disrupt: "true"}`, "")
	for want, objects := range map[string][]string{
		"It has the local volume of the claim shop/data.":                     {ready, local},
		"is not repaired: that would destroy the data of the claim shop/data": {dead, local},
		"is not repaired: an annotation protects the pod shop/w":              {dead, protectedPod},
		"The autoscaler replaces a node that is not Ready":                    {dead},
	} {
		wantLines(t, clusterOf(t, objects...).run("why", "node/a"), want)
	}
}
