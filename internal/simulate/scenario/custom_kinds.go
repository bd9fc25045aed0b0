package scenario

import (
	"math"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// customKind says where a custom resource keeps its pods.
type customKind struct {
	// simulatedAs is the kind of the workloads that stand for it.
	simulatedAs string
	// nameLabel is the label in which its pods have its name.
	nameLabel string
	// suspend is the path of the field that suspends it.
	suspend string
	podSets []podSetRule
}

// podSetRule finds sets of equal pods. A set is a part of the object, and the paths template and nameField start there.
type podSetRule struct {
	// A rule has one of three paths: at leads to one set, each to a list of sets, and byName to a map from names to sets.
	at, each, byName string
	// optional: the object may lack that path.
	optional bool
	// unless is the path of a map. If that has entries, the rule does not apply.
	unless string
	// name is the name of the set at the path at. nameField has the name of a set in a list.
	name, nameField string
	// template has the paths at which the template may be. The first that exists counts.
	template []string
	// labels are those by which the controller marks the pods of the set. The value setName stands for the name of the set.
	labels map[string]string
	// pods returns the number of pods, in each of the groups if the rule has any. nil stands for one pod.
	pods func(set value) int64
	// groups is the path of the number of groups, from the top of the object. Kueue places each group by itself.
	groups string
	// complete adds what the controller adds to the template. It may be nil.
	complete func(object, set value, w *workload)
}

const setName = "$name"

const (
	kindRayCluster = "RayCluster.ray.io"
	kindRayJob     = "RayJob.ray.io"
)

// customKinds are the custom resources whose pods are simulated.
var customKinds = map[string]customKind{
	"JobSet.jobset.x-k8s.io": {simulatedAs: kindJob, nameLabel: "jobset.sigs.k8s.io/jobset-name", suspend: "spec.suspend", podSets: []podSetRule{
		{each: "spec.replicatedJobs", nameField: "name", template: []string{"template.spec.template"}, pods: podsOfReplicatedJob,
			labels: map[string]string{"jobset.sigs.k8s.io/replicatedjob-name": setName}},
	}},
	kindRayCluster: {simulatedAs: kindStatefulSet, nameLabel: "ray.io/cluster", suspend: "spec.suspend", podSets: rayPodSets("spec")},
	kindRayJob: {simulatedAs: kindJob, suspend: "spec.suspend", podSets: append(rayPodSets("spec.rayClusterSpec"),
		podSetRule{at: "spec", name: "submitter", pods: podsOfSubmitter, complete: setSubmitter})},
	"LeaderWorkerSet.leaderworkerset.x-k8s.io": {simulatedAs: kindStatefulSet, nameLabel: "leaderworkerset.sigs.k8s.io/name", podSets: []podSetRule{
		{at: "spec.leaderWorkerTemplate", name: "leader", template: []string{"leaderTemplate", "workerTemplate"}, groups: "spec.replicas",
			labels: map[string]string{"leaderworkerset.sigs.k8s.io/worker-index": "0"}, complete: addClaimTemplates},
		{at: "spec.leaderWorkerTemplate", name: "worker", template: []string{"workerTemplate"}, groups: "spec.replicas",
			pods: func(set value) int64 { return max(set.at("size").count(1)-1, 0) }, complete: addClaimTemplates},
	}},
	"PyTorchJob.kubeflow.org": {simulatedAs: kindJob, nameLabel: "training.kubeflow.org/job-name", suspend: "spec.runPolicy.suspend",
		podSets: []podSetRule{
			{byName: "spec.pytorchReplicaSpecs", template: []string{"template"}, pods: func(set value) int64 { return set.at("replicas").count(1) },
				labels: map[string]string{"training.kubeflow.org/replica-type": setName}},
		}},
}

func podsOfReplicatedJob(set value) int64 {
	parallelism := set.at("template.spec.parallelism").count(1)
	return set.at("replicas").count(1) * min(parallelism, set.at("template.spec.completions").count(parallelism))
}

// rayPodSets returns the rules for the spec of a RayCluster at a path.
func rayPodSets(cluster string) []podSetRule {
	const existingCluster = "spec.clusterSelector"
	addSidecars := func(object, _ value, w *workload) { addRaySidecars(object, object.at(cluster), &w.Template.Spec) }
	return []podSetRule{
		{at: cluster + ".headGroupSpec", unless: existingCluster, name: "head", template: []string{"template"}, complete: addSidecars,
			labels: map[string]string{"ray.io/node-type": "head"}},
		{each: cluster + ".workerGroupSpecs", optional: true, unless: existingCluster, nameField: "groupName", template: []string{"template"},
			pods: podsOfRayWorkers, labels: map[string]string{"ray.io/node-type": "worker", "ray.io/group": setName}},
	}
}

func podsOfRayWorkers(set value) int64 {
	if set.at("suspend").isTrue() {
		return 0
	}
	replicas := max(set.at("replicas").count(0), set.at("minReplicas").count(0))
	return min(replicas, set.at("maxReplicas").count(math.MaxInt32)) * set.at("numOfHosts").count(1)
}

// raySubmitter is the container that KubeRay creates to submit a job.
func raySubmitter() corev1.Container { return requesting("ray-job-submitter", "500m", "200Mi") }

func requesting(name, cpu, memory string) corev1.Container {
	requests := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu), corev1.ResourceMemory: resource.MustParse(memory)}
	return corev1.Container{Name: name, Resources: corev1.ResourceRequirements{Requests: requests}}
}

func hasRayAutoscaler(object value) bool {
	return object.at("spec.enableInTreeAutoscaling").isTrue() || object.at("spec.rayClusterSpec.enableInTreeAutoscaling").isTrue()
}

func addRaySidecars(object, cluster value, head *corev1.PodSpec) {
	if hasRayAutoscaler(object) {
		autoscaler := requesting("autoscaler", "500m", "512Mi")
		if own := cluster.at("autoscalerOptions.resources"); own.exists() {
			autoscaler.Resources = corev1.ResourceRequirements{}
			own.decode(&autoscaler.Resources)
		}
		head.Containers = append(head.Containers, autoscaler)
	}
	if object.at("spec.submissionMode").text() == "SidecarMode" {
		head.Containers = append(head.Containers, raySubmitter())
	}
}

func podsOfSubmitter(spec value) int64 {
	if mode := spec.at("submissionMode").text(); mode != "" && mode != "K8sJobMode" {
		return 0
	}
	return 1
}

func setSubmitter(_, spec value, w *workload) {
	if own := spec.at("submitterPodTemplate"); own.exists() {
		own.decode(&w.Template)
		return
	}
	w.Template.Spec.Containers = []corev1.Container{raySubmitter()}
}

func addClaimTemplates(_, set value, w *workload) {
	set.at("volumeClaimTemplates").decode(&w.VolumeClaimTemplates)
}
