package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/base/inputs"
)

const gpus = "containers: [{name: c, resources: {limits: {nvidia.com/gpu: 8}}}], "

func jobSet(metadata, rest string) string {
	job := "{name: workers, replicas: 2, template: {spec: {parallelism: 3, completions: 2, " + templateWith(gpus) + "}}}"
	return manifest("jobset.x-k8s.io/v1alpha2", "JobSet", "train"+metadata, "spec: {replicatedJobs: ["+job+"], "+rest+"}")
}

func raySpec(workers string) string {
	return "headGroupSpec: {" + templateWith(small) + "}, workerGroupSpecs: [{groupName: GPU_a, " + templateWith(gpus) + ", " + workers + "}]"
}

func leaderWorkerSet(spec, group string) string {
	return manifest("leaderworkerset.x-k8s.io/v1", "LeaderWorkerSet", "serve", "spec: {leaderWorkerTemplate: {"+group+"}, "+spec+"}")
}

func pyTorchJob(roles, rest string) string {
	return manifest("kubeflow.org/v1", "PyTorchJob", "torch", "spec: {pytorchReplicaSpecs: {"+roles+"}}, "+rest)
}

var (
	workerTemplate = "workerTemplate: {spec: {" + gpus + "}}"
	torchRoles     = "Master: {" + templateWith(gpus) + "}, Worker: {replicas: 3, " + templateWith(gpus) + "}"
)

func TestEachPodOfACustomResourceCountsOnce(t *testing.T) {
	web := controller("Deployment", "web", "", small)
	cluster := func(metadata, workers string) string {
		return manifest("ray.io/v1", "RayCluster", "ray"+metadata, "spec: {"+raySpec(workers)+"}")
	}
	rayJob := func(spec, status string) string {
		return manifest("ray.io/v1", "RayJob", "job", "spec: {rayClusterSpec: {"+raySpec("replicas: 2")+"}, "+spec+"}, status: {"+status+"}")
	}
	ofRayJob := cluster(ownedBy("ray.io/v1", "RayJob", "job"), "replicas: 2")
	rayPod := boundPod("p, labels: {ray.io/cluster: ray}"+ownedBy("ray.io/v1", "RayCluster", "ray"), "")
	childJob := manifest("batch/v1", "Job", "j"+ownedBy("jobset.x-k8s.io/v1alpha2", "JobSet", "train"), "spec: {"+templateWith(gpus)+"}")
	jobPod := boundPod("p, labels: {jobset.sigs.k8s.io/jobset-name: train}"+ownedBy("batch/v1", "Job", "j"), "")
	serve := leaderWorkerSet("replicas: 2", "size: 3, "+workerTemplate)
	serveParts := controller("StatefulSet", "serve"+ownedBy("leaderworkerset.x-k8s.io/v1", "LeaderWorkerSet", "serve"), "", gpus) +
		boundPod("serve-0"+ownedBy("apps/v1", "StatefulSet", "serve"), "") +
		controller("StatefulSet", "serve-0"+ownedBy("v1", "Pod", "serve-0"), "", gpus) + boundPod("serve-0-1"+ownedBy("apps/v1", "StatefulSet", "serve-0"), "")
	hpa := manifest("autoscaling/v1", "HorizontalPodAutoscaler", "h",
		"spec: {scaleTargetRef: {apiVersion: leaderworkerset.x-k8s.io/v1, kind: LeaderWorkerSet, name: serve}, minReplicas: 3, maxReplicas: 4}")
	inRacks := "size: 3, workerTemplate: {metadata: {annotations: {kueue.x-k8s.io/podset-required-topology: rack}}, spec: {" + gpus + "}}"
	for _, c := range []struct{ name, input, want string }{
		{"a JobSet", jobSet("", ""), "4 train-workers"},
		{"a JobSet with its Job and pod", jobSet("", "") + childJob + jobPod, "4 train-workers"},
		{"a JobSet with a pod, but no Job", jobSet("", "") + jobPod, "4 train-workers"},
		{"a suspended JobSet", web + jobSet("", "suspend: true"), "1 web"},
		{"a JobSet in a queue", jobSet(", labels: {kueue.x-k8s.io/queue-name: q}", "suspend: true"), "4 train-workers"},
		{"a RayCluster with a pod", cluster("", "replicas: 2, numOfHosts: 4") + rayPod, "1 ray-head, 8 ray-gpu-a"},
		{"minReplicas", cluster("", "minReplicas: 3"), "1 ray-head, 3 ray-gpu-a"},
		{"maxReplicas", cluster("", "replicas: 9, maxReplicas: 3"), "1 ray-head, 3 ray-gpu-a"},
		{"a suspended group", cluster("", "replicas: 9, suspend: true"), "1 ray-head"},
		{"a RayJob with its cluster", rayJob("", "") + ofRayJob + rayPod, "1 job-head, 2 job-gpu-a, 1 job-submitter"},
		{"a RayJob with a pod, but no cluster", rayJob("submissionMode: HTTPMode", "rayClusterName: ray") + rayPod, "1 job-head, 2 job-gpu-a"},
		{"the cluster of a finished RayJob", rayJob("", "jobDeploymentStatus: Complete") + ofRayJob + rayPod, "1 ray-head, 2 ray-gpu-a"},
		{"a LeaderWorkerSet with its parts", serve + serveParts, "2 serve-leader, 4 serve-worker"},
		{"only a leader", leaderWorkerSet("", workerTemplate), "1 serve-leader"},
		{"an HPA scales groups", serve + hpa, "3 serve-leader, 6 serve-worker"},
		{"each group has its own rack", leaderWorkerSet("replicas: 2", inRacks), "1 serve-0-leader, 1 serve-1-leader, 2 serve-0-worker, 2 serve-1-worker"},
		{"a PyTorchJob", pyTorchJob(torchRoles, "") + boundPod("p"+ownedBy("kubeflow.org/v1", "PyTorchJob", "torch"), ""), "1 torch-master, 3 torch-worker"},
		{"a role in lower case", pyTorchJob("worker: {replicas: 2, "+templateWith(gpus)+"}", ""), "2 torch-worker"},
		{"a RayJob on an existing cluster", manifest("ray.io/v1", "RayJob", "job", "spec: {clusterSelector: {ray.io/cluster: ray}}"), "1 job-submitter"},
		{"a RayJob that selects a cluster and describes one", rayJob("clusterSelector: {ray.io/cluster: ray}", ""), "1 job-submitter"},
		{"a finished PyTorchJob", web + pyTorchJob(torchRoles, "status: {conditions: [{type: Succeeded, status: 'True'}]}"), "1 web"},
	} {
		in, err := (&inputFlags{files: []string{"-"}}).load(inputs.Reader{Stdin: strings.NewReader(c.input)})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		var created []string
		for _, e := range in.scenario.Events {
			created = append(created, fmt.Sprintf("%d %s", e.Create.Replicas, e.Create.Name))
		}
		if got := strings.Join(created, ", "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestCustomResourcesGetNodesOrAMessage(t *testing.T) {
	const four = `{"pending":0,`
	ray := manifest("ray.io/v1", "RayCluster", "ray", "spec: {"+raySpec("replicas: 4")+"}")
	for _, input := range []string{jobSet("", ""), ray, leaderWorkerSet("replicas: 2", "size: 2, "+workerTemplate), pyTorchJob(torchRoles, "")} {
		out, remarks := simulated(t, input, "-o", "json")
		checkContains(t, out+remarks, four, `"nodes":4,`)
	}
	admitted := boundPod("p, labels: {training.kubeflow.org/replica-type: worker}"+ownedBy("kubeflow.org/v1", "PyTorchJob", "torch"), "")
	for input, want := range map[string]string{
		pyTorchJob("Worker: {replicas: two, "+templateWith(gpus)+"}", ""):                        `spec.pytorchReplicaSpecs.Worker.replicas: Invalid value: "two"`,
		pyTorchJob("Worker: {replicas: -1, "+templateWith(gpus)+"}", ""):                         "Worker.replicas: Invalid value: -1",
		pyTorchJob("Worker: {replicas: 1}", ""):                                                  "spec.pytorchReplicaSpecs.Worker.template: Required value",
		pyTorchJob("", ""):                                                                       "it has no pod template",
		strings.Replace(ray, "headGroupSpec", "headGroup", 1):                                    `unknown field "spec.headGroup"`,
		manifest("ray.io/v1", "RayCluster", "ray", "spec: {}"):                                   "spec.headGroupSpec: Required value",
		strings.Replace(ray, "workerGroupSpecs", "workerGroupSpec", 1):                           `unknown field "spec.workerGroupSpec"`,
		strings.Replace(ray, "replicas", "replica", 1):                                           `unknown field "spec.workerGroupSpecs[0].replica"`,
		strings.Replace(ray, "replicas: 4", "replicas: 5", 1):                                    "has 5 of GPU_a",
		strings.Replace(ray, "headGroupSpec", "enableInTreeAutoscaling: true, headGroupSpec", 1): "Ray's autoscaler sees no load",
		pyTorchJob(torchRoles, "") + admitted:                                                    "Requests are from the newest pod",
		strings.Replace(jobSet("", ""), "gpu: 8", "gpu: x", 1):                                   `replicatedJobs[0].template.spec.template.spec.containers[0].resources.limits`,
		strings.Replace(jobSet("", ""), "limits", "limit", 1):                                    `template.spec.containers[0].resources.limit"`,
		strings.Replace(jobSet("", ""), "replicas: 2", "dependsOn: []", 1):                       "dependsOn is ignored",
		leaderWorkerSet("replicas: 2000000000", "size: 9, "+workerTemplate):                      "more than 150000 pods",
		strings.Replace(ray, "spec: {", "spec: {enableInTreeAutoscaling: true, ", 1):             "name: autoscaler",
	} {
		out, remarks := simulated(t, input, "-o", "scenario")
		checkContains(t, out+remarks, want)
	}
}
