package kubectl

import "testing"

func TestWhyNamesTheWorkloadThatReservesAStaticNode(t *testing.T) {
	nightly := yamlObject("batch/v1", "CronJob", "namespace: shop, name: nightly",
		"spec: {jobTemplate: {spec: {template: {spec: {nodeSelector: {kubernetes.io/hostname: b}}}}}}")
	answer := clusterOf(t, yamlBigMachine("a"), yamlNode("b", ""), yamlPod("w", "a", "ReplicaSet", "", ""), nightly).run("why", "node/a")
	wantLines(t, answer, "Pod shop/w could move to the unmanaged node b", "CronJob shop/nightly", "kubectl taint node b")
}
