package schedulers

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	coredefaults "k8s.io/kubernetes/pkg/apis/core/v1"

	"github.com/drover-sh/drover/internal/harness/builders"
)

const (
	namespace = "shop"
	// schedulerName is the name of the profile on all sides, so that they can get the same pods.
	schedulerName = "drover-scheduler"
	// replicas is the number of pods in a workload.
	replicas = 50
	// labelApp has the name of a pod's workload.
	labelApp = "app"
)

type controller int

const (
	replicaSet controller = iota
	plainJob
	indexedJob
)

// workload makes pods as its controller and the API server would. So two of them differ in more than their names.
type workload struct {
	name       string
	controller controller
	millicores int64
	mebibytes  int64
	priority   int32
	// rule adds to the pod's template. It may be nil.
	rule rule
}

// rule changes a pod of the workload with the name app.
type rule func(pod *builders.PodBuilder, app string)

// objects returns what a scheduler reads of the controller. It needs a ReplicaSet for its default spread constraints, and reads no Jobs.
func (w workload) objects() []object {
	if w.controller != replicaSet {
		return nil
	}
	return []object{&appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: w.name, UID: types.UID("ReplicaSet-" + w.name)},
		Spec:       appsv1.ReplicaSetSpec{Selector: &metav1.LabelSelector{MatchLabels: w.labels()}},
	}}
}

func (w workload) labels() map[string]string {
	if w.controller == replicaSet {
		return map[string]string{labelApp: w.name, appsv1.DefaultDeploymentUniqueLabelKey: "hash-" + w.name}
	}
	uid := "Job-" + w.name
	return map[string]string{labelApp: w.name, batchv1.JobNameLabel: w.name, batchv1.ControllerUidLabel: uid, "job-name": w.name, "controller-uid": uid}
}

// pod returns the pending pod with an index.
func (w workload) pod(index int, random *rand.Rand) *corev1.Pod {
	suffix := func() string { return fmt.Sprintf("%05x", random.IntN(1<<20)) }
	builder := builders.Pod(namespace, fmt.Sprint(w.name, "-", index, "-", suffix())).Scheduler(schedulerName).Priority(w.priority)
	if w.controller == replicaSet {
		builder.Owner("ReplicaSet", w.name)
	} else {
		builder.Owner("Job", w.name)
	}
	builder.Label("team", "checkout")
	if w.rule != nil {
		w.rule(builder, w.name)
	}
	pod := builder.Obj()
	pod.GenerateName = w.name + "-"
	maps.Copy(pod.Labels, w.labels())
	pod.Spec.Containers[0] = corev1.Container{
		Name: "main", Image: "example.com/" + w.name + ":1.0",
		Env: []corev1.EnvVar{{Name: "LOG_LEVEL", Value: "info"}},
		Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{
			corev1.ResourceCPU:    *resource.NewMilliQuantity(w.millicores, resource.DecimalSI),
			corev1.ResourceMemory: *resource.NewQuantity(w.mebibytes<<20, resource.BinarySI),
		}},
	}
	if w.controller != replicaSet {
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
		pod.Finalizers = []string{batchv1.JobTrackingFinalizer}
	}
	if w.controller == indexedJob {
		setCompletionIndex(pod, index)
	}
	admit(pod, "kube-api-access-"+suffix())
	return pod
}

func setCompletionIndex(pod *corev1.Pod, index int) {
	const key = batchv1.JobCompletionIndexAnnotation
	value := strconv.Itoa(index)
	pod.Labels[key] = value
	pod.Annotations = map[string]string{key: value}
	pod.Spec.Hostname = pod.GenerateName + value
	pod.GenerateName += value + "-"
	main := &pod.Spec.Containers[0]
	source := &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.labels['" + key + "']"}}
	main.Env = append(main.Env, corev1.EnvVar{Name: "JOB_COMPLETION_INDEX", ValueFrom: source})
}

// admit adds what the API server adds to each pod.
func admit(pod *corev1.Pod, tokenVolume string) {
	pod.CreationTimestamp = metav1.Now()
	pod.Generation = 1
	// A scheduler only decodes and drops managed fields, so their usual length is enough.
	pod.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "kube-controller-manager", FieldsV1: managedFields}}
	pod.Spec.PreemptionPolicy = new(corev1.PreemptLowerPriority)
	pod.Spec.ServiceAccountName = "default"
	pod.Status.QOSClass = corev1.PodQOSBurstable
	for _, taint := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		pod.Spec.Tolerations = append(pod.Spec.Tolerations, corev1.Toleration{
			Key: taint, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(300)),
		})
	}
	token := &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{
		{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Path: "token"}},
		{ConfigMap: &corev1.ConfigMapProjection{
			LocalObjectReference: corev1.LocalObjectReference{Name: "kube-root-ca.crt"},
			Items:                []corev1.KeyToPath{{Key: "ca.crt", Path: "ca.crt"}},
		}},
		{DownwardAPI: &corev1.DownwardAPIProjection{Items: []corev1.DownwardAPIVolumeFile{
			{Path: "namespace", FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.namespace"}},
		}}},
	}}
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: tokenVolume, VolumeSource: corev1.VolumeSource{Projected: token}})
	pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{
		{Name: tokenVolume, ReadOnly: true, MountPath: "/var/run/secrets/kubernetes.io/serviceaccount"},
	}
	coredefaults.SetObjectDefaults_Pod(pod)
}

var managedFields = metav1.NewFieldsV1(fmt.Sprintf(`{"f:%01000d":{}}`, 0))

// runningPod returns the pod with an index, as the kubelet of a node reports it.
func (w workload) runningPod(index int, node string, random *rand.Rand) *corev1.Pod {
	pod := w.pod(index, random)
	pod.Spec.NodeName = node
	now := pod.CreationTimestamp
	pod.Status.Phase = corev1.PodRunning
	pod.Status.StartTime = &now
	for _, condition := range []corev1.PodConditionType{corev1.PodScheduled, corev1.PodInitialized, corev1.ContainersReady, corev1.PodReady} {
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: condition, Status: corev1.ConditionTrue, LastTransitionTime: now})
	}
	main := pod.Spec.Containers[0]
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: main.Name, Image: main.Image, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: now}},
	}}
	return pod
}

func hardSpread(pod *builders.PodBuilder, app string) {
	pod.SpreadConstraint(spread(app, corev1.LabelTopologyZone, corev1.DoNotSchedule))
}

func softSpread(pod *builders.PodBuilder, app string) {
	pod.SpreadConstraint(spread(app, corev1.LabelTopologyZone, corev1.ScheduleAnyway))
	pod.SpreadConstraint(spread(app, corev1.LabelHostname, corev1.ScheduleAnyway))
}

func spread(app, key string, when corev1.UnsatisfiableConstraintAction) corev1.TopologySpreadConstraint {
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{labelApp: app}}
	return corev1.TopologySpreadConstraint{MaxSkew: 1, TopologyKey: key, WhenUnsatisfiable: when, LabelSelector: selector}
}

func requiredAntiAffinity(pod *builders.PodBuilder, app string) {
	pod.PodAntiAffinity(corev1.LabelHostname, labelApp, app)
}

func preferredAntiAffinity(pod *builders.PodBuilder, app string) {
	pod.PrefersApart(corev1.LabelHostname, labelApp, app)
}

func gangMember(pod *builders.PodBuilder, app string) { pod.PodGroup(app) }
