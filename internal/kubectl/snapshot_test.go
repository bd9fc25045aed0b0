package kubectl

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/demand/read"
)

// yamlMachine is a node of Drover.
func yamlMachine(name string) string {
	return strings.Replace(yamlNode(name, ""), "labels: {", "labels: {fleet.lucy.sh/machine: "+name+", ", 1)
}

// yamlPodWithVolume is a pod on node a, with a claim and a volume of its name.
func yamlPodWithVolume(name, zone, mode string) string {
	return join(yamlPod(name, "a", "ReplicaSet", "", "volumes: [{name: v, persistentVolumeClaim: {claimName: "+name+"}}]"),
		yamlObject("v1", "PersistentVolumeClaim", "namespace: shop, name: "+name, "spec: {volumeName: "+name+", accessModes: ["+mode+"]}"),
		yamlObject("v1", "PersistentVolume", "name: "+name+", labels: {topology.kubernetes.io/zone: '"+zone+"'}",
			"spec: {claimRef: {namespace: shop, name: "+name+"}}\nstatus: {phase: Bound}"))
}

func TestStatusHasTheSameRowsAsTheManager(t *testing.T) {
	shrunk := strings.Replace(yamlPod("w", "a", "ReplicaSet", "generation: 2", ""), "status: {",
		"status: {containerStatuses: [{name: c, allocatedResources: {cpu: '1', memory: 1Gi}, resources: {requests: {cpu: '1', memory: 1Gi}}}], ", 1)
	deployment := yamlObject("apps/v1", "Deployment", "namespace: shop, name: w",
		"spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: '3', memory: 1Gi}}}]}}}")
	for name, test := range map[string]struct{ objects, wantCPUs string }{
		"a zonal volume gives a pod its own row":     {join(yamlPod("w", "a", "ReplicaSet", "", ""), yamlPodWithVolume("db", "us-east-1a", "ReadWriteOnce")), "1 1"},
		"a shrunk pod has the size of its successor": {join(shrunk, deployment), "3"},
	} {
		var status Status
		out := clusterOf(t, yamlMachine("a"), test.objects).run("status", "-o=json")
		if err := json.Unmarshal([]byte(out), &status); err != nil {
			t.Fatal(out)
		}
		var cpus []string
		for _, row := range status.Demand {
			cpus = append(cpus, row.Requests["cpu"])
		}
		if got := strings.Join(cpus, " "); got != test.wantCPUs {
			t.Errorf("%s: the rows request the CPUs %q, want %q", name, got, test.wantCPUs)
		}
	}
}

func objectsOf(t *testing.T, texts ...string) *objects {
	t.Helper()
	o, err := readObjects(t.Context(), clusterOf(t, texts...), planKinds())
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestTheSurveyOfAPlanCountsTheDevicesOfPods(t *testing.T) {
	o := objectsOf(t, yamlClasses(), gpuNode("a", "p5", "", gpus("H100", 1, "")), claimant("w", "a"), yamlClaim("w", anyGPU, allocated("a", "gpu-0", "w")))
	needs := managerRollup(o, read.Judge(o, "").Devices, func(string) bool { return false }).Snapshot().Needs
	if len(needs) != 1 || needs[0].Profile.Resources["nvidia.com/gpu"] == 0 {
		t.Errorf("got the needs %+v, want one with a GPU", needs)
	}
}

func TestAPlanOnNewNodesKnowsTheLabelsOfNamespaces(t *testing.T) {
	const avoidsTeam = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
		"[{topologyKey: kubernetes.io/hostname, labelSelector: {}, namespaceSelector: {matchLabels: {team: a}}}]}}"
	pending := func(name, spec string) string {
		pod, _, _ := strings.Cut(yamlPod(name, "", "ReplicaSet", "", spec), "status: {")
		return pod + "status: {phase: Pending}"
	}
	// Together, the pods are cheaper on one node.
	pods := strings.ReplaceAll(join(pending("w", ""), strings.Replace(pending("v", avoidsTeam), "shop", "other", 1)), `cpu: "1"`, "cpu: 100m")
	for team, want := range map[string]int{"a": 2, "b": 1} {
		p := clusterOf(t, pods, yamlObject("v1", "Namespace", "name: shop, labels: {team: "+team+"}", "")).plan(t)
		if p.Drover.Total.Nodes != want {
			t.Errorf("team %s: the plan has %d nodes, want %d", team, p.Drover.Total.Nodes, want)
		}
	}
}

func TestDemandNamesOnlyTheWorkloadsThatItCounts(t *testing.T) {
	untried := yamlPod("untried", "", "", "", "")
	requested, _, _ := strings.Cut(yamlPod("requested", "", "", "", ""), "status: {")
	requested += "status: {phase: Pending, conditions: [{type: PodScheduled, status: 'False', reason: Unschedulable}]}"
	request := yamlObject("fleet.lucy.sh/v1alpha1", "CapacityRequest",
		"namespace: shop, ownerReferences: [{apiVersion: v1, kind: Pod, name: requested, uid: requested}]", "spec: {resources: {requests: {cpu: '1', memory: 1Gi}}}")
	for name, test := range map[string]struct{ objects, want string }{
		"a pod on a static node":              {yamlPod("on-static", "static", "", "", ""), "shop/on-managed"},
		"no pod has a request":                {untried, "shop/on-managed"},
		"an equal pod has a request":          {join(untried, requested, request), "shop/on-managed shop/requested shop/untried"},
		"the request is in another namespace": {join(strings.Replace(untried, "shop", "other", 1), requested, request), "shop/on-managed shop/requested"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := clusterOf(t, yamlMachine("a"), yamlNode("static", ""), yamlPod("on-managed", "a", "", "", ""), test.objects)
			var status Status
			if err := json.Unmarshal([]byte(cluster.run("status", "-o=json")), &status); err != nil {
				t.Fatal(err)
			}
			if len(status.Demand) != 1 {
				t.Fatalf("demand %+v, want one row", status.Demand)
			}
			row := status.Demand[0]
			if strings.Join(row.Workloads, " ") != test.want || int(row.Pods) != len(row.Workloads) {
				t.Errorf("row %+v, want one pod of each of %s", row, test.want)
			}
		})
	}
}
