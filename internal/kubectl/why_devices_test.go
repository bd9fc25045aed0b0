package kubectl

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestWhyAsksTheAllocatorForRoom(t *testing.T) {
	h100s := gpus("H100", 8, "")
	for _, c := range []struct {
		taken     int
		node, pod string
	}{
		{8, "At the moment, pod shop/n1-", "No ready node of Drover has room for it"},
		{0, "Its pods would fit on the other nodes", "Node o is ready, and has room for 8 such pods"},
	} {
		objects := []string{yamlClasses(), gpuNode("n1", "h", "", h100s), gpuNode("o", "h", "", h100s), holding("n1", 8, anyGPU)}
		if c.taken > 0 {
			objects = append(objects, holding("o", c.taken, classH100))
		}
		wantLines(t, clusterOf(t, objects...).run("why", "node/n1"), c.node)
		objects = append(objects, waitingPods("p", 1, anyGPU), requestOf(t, "p-0", anyGPU))
		wantLines(t, clusterOf(t, objects...).run("why", "pod/p-0", "-n=shop"), c.pod)
	}
}

func TestWhyPromisesNoRoomForClaimsThatItMayNotRead(t *testing.T) {
	c := clusterOf(t, yamlClasses(), gpuNode("n1", "h", "", gpus("H100", 8, "")), gpuNode("o", "cpu", "", ""), holding("n1", 2, anyGPU))
	c.forbid("ResourceClaim")
	wantLines(t, c.run("why", "node/n1"), "it is unknown whether other nodes have free devices", "not would fit")
}

func TestASharedClaimKeepsItsNode(t *testing.T) {
	const claim = "resourceClaims: [{name: d, resourceClaimName: model}]"
	c := clusterOf(t, yamlClasses(), gpuNode("n1", "h", "", gpus("H100", 8, "")), yamlClaim("model", anyGPU, allocated("n1", "gpu-0", "a")),
		yamlPod("a", "n1", "ReplicaSet", "", claim), yamlPod("b", "n1", "ReplicaSet", "", claim))
	const why = "shares the devices of the ResourceClaim shop/model with another pod"
	wantLines(t, c.run("why", "node/n1"), "Pod shop/a "+why, "ResourceClaimTemplate")
	wantLines(t, c.run("plan", priceFile(t, gpuType("h", 30, ""))), "Each of the pods shop/a, shop/b "+why, "for the same 30.00 an hour")
}

func TestWhyExplainsClaimsThatGetNoRequest(t *testing.T) {
	for request, want := range map[string][]string{
		selectedH100: {"no offering that the pod could use has devices that match", "A node of a has 8 devices of gpu.nvidia.com (productName A100).",
			"Change the pod's requests for devices (ResourceClaim p-0)"},
		brokenCEL: {"cannot be evaluated", "no such key: missing", "Correct the pod's requests for devices (ResourceClaim p-0)"},
	} {
		c := clusterOf(t, yamlClasses(), gpuOffering(t, "a", gpus("A100", 8, "")), waitingPods("p", 1, request))
		wantLines(t, c.run("why", "pod/p-0", "-n=shop"), want...)
	}
}

func TestWhyExplainsANodeThatIsLaunchedToLearnItsDevices(t *testing.T) {
	pending := join(yamlClasses(), gpuOffering(t, "h", ""), waitingPods("p", 1, selectedH100), requestOf(t, "p-0", selectedH100))
	upcoming := func(phase string) string {
		return yamlObject("fleet.lucy.sh/v1alpha1", "UpcomingNode", "namespace: fleet-system, name: h-n1",
			"spec: {labels: {node.kubernetes.io/instance-type: h}, plan: {learn-p-0: 1}}\nstatus: {phase: "+phase+"}")
	}
	const purpose = "It is launched to learn whether its devices match the ResourceClaims of shop/w."

	c := clusterOf(t, pending, upcoming("Launched"))
	wantLines(t, c.run("why", "pod/p-0", "-n=shop"), "One node is launched to learn whether its devices match", "h-n1 (h) is Launched.")
	wantLines(t, c.run("why", "node/h-n1"), purpose, "not with room for")

	c = clusterOf(t, pending, upcoming("Ready"), gpuNode("n1", "h", "", ""))
	wantLines(t, c.run("why", "node/n1"), purpose)

	c = clusterOf(t, pending, gpuNode("n1", "h", `annotations: {fleet.lucy.sh/stays: '[{"reason": "Learning"}]'}`, ""))
	wantLines(t, c.run("why", "node/n1"), "The autoscaler keeps it to learn its devices", "check that their DRA driver runs")
}

func TestStatusShowsTheDevicesOfOfferings(t *testing.T) {
	c := clusterOf(t, gpuOffering(t, "h", gpus("H100", 8, "")), gpuOffering(t, "m", partitions()), gpuOffering(t, "s", gpus("L4", 1, shareable)),
		gpuOffering(t, "u", ""))
	want := []string{"8 devices of gpu.nvidia.com (productName H100)", "9 devices of gpu.nvidia.com (profile 1g.10gb, 3g.40gb)",
		"1 device of gpu.nvidia.com (productName L4; shareable; memory 80Gi)"}
	wantLines(t, c.run("status"), append(want, "COST/H  DEVICES")...)
	wantLines(t, c.run("status", "-o=json"), want...)
}

func TestTheBoundIsAtMostTheCostOfTheNodesThatPodsNeed(t *testing.T) {
	const byCPU = 8 // 24 of 96 cores
	for _, c := range []struct {
		rule, pool, request string
		want                float64
	}{
		{"whole GPUs count", gpus("H100", 8, ""), selectedH100, 96},
		{"a class counts that the offering does not list", gpus("H100", 8, ""), classH100, 96},
		{"the devices may be more than the offering lists", gpus("H100", 24, ""), anyGPU, 32},
		{"shareable GPUs do not count", gpus("H100", 8, shareable), tenGi, byCPU},
		{"unknown GPUs may be shareable", "", tenGi, byCPU},
	} {
		cluster := clusterOf(t, yamlClasses(), gpuOffering(t, "h", c.pool), gpuNode("n1", "h", "", ""), holding("n1", 24, c.request))
		var s Status
		if out := cluster.run("status", "-o=json"); json.Unmarshal([]byte(out), &s) != nil {
			t.Fatal(out)
		}
		if s.Cost.BoundPerHour != c.want {
			t.Errorf("%s: the bound is %v, want %v", c.rule, s.Cost.BoundPerHour, c.want)
		}
	}
}

func TestWhyNamesTheTaintOfAnOfferingWithTheDevices(t *testing.T) {
	tainted := strings.Replace(gpuOffering(t, "h", gpus("H100", 8, "")), "nodeTemplate: {", "nodeTemplate: {taints: [{key: gpu, effect: NoSchedule}], ", 1)
	c := clusterOf(t, yamlClasses(), gpuOffering(t, "a", gpus("A100", 8, "")), tainted, waitingPods("p", 1, selectedH100))
	wantLines(t, c.run("why", "pod/p-0", "-n=shop"), "h has such devices, but the pod does not tolerate its taint gpu:NoSchedule")
	other := strings.Replace(gpuOffering(t, "a", gpus("A100", 8, "")), "nodeTemplate: {", "nodeTemplate: {taints: [{key: old, effect: NoSchedule}], ", 1)
	c = clusterOf(t, yamlClasses(), other, tainted, waitingPods("p", 1, selectedH100))
	wantLines(t, c.run("why", "pod/p-0", "-n=shop"), "h carries gpu:NoSchedule")
}

func TestWhyExplainsAnErrorOfTheScheduler(t *testing.T) {
	const failed = `conditions: [{type: PodScheduled, status: "False", reason: SchedulerError, message: "no such key: missing"}], phase: Pending`
	c := clusterOf(t, yamlClasses(), strings.Replace(waitingPods("p", 1, brokenCEL), "phase: Pending", failed, 1))
	wantLines(t, c.run("why", "pod/p-0", "-n=shop"), "A new node does not help", "A selector (ResourceClaim p-0) reads an attribute", "not nothing has asked")
}
