package operator

import (
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/component-helpers/storage/volume"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/pending"
)

// annotationPrefixes are the prefixes of annotations that the manager reads. The cache drops the others, which can be large.
var annotationPrefixes = []string{
	"kubernetes.io/config.mirror",
	"kubernetes.io/config.source",
	"scheduling.k8s.io/",
	"scheduling.x-k8s.io/",
	"kueue.x-k8s.io/",
	"autoscaling.x-k8s.io/",
	"fleet.lucy.sh/",
	corev1.BetaStorageClassAnnotation, // of claims
	volume.AnnSelectedNode,            // of claims
	corev1.PodDeletionCost,
	pending.AnnotationVolcanoAlias,
	pending.AnnotationKAI,
	eviction.AnnotationSafeToEvict,
	eviction.AnnotationDoNotDisrupt,
	podneeds.AnnotationNoScaleDown,
}

// CacheOptions returns the options of the manager's cache, which drops all fields that the manager does not read. Therefore, objects of this
// cache must not be updated, only patched. UpcomingNodes and AvailableCapacity are read in the given namespace only.
func CacheOptions(namespace string) cache.Options {
	inNamespace := cache.ByObject{Namespaces: map[string]cache.Config{namespace: {}}}
	withoutDeployment, _ := labels.Parse("!" + appsv1.DefaultDeploymentUniqueLabelKey) // a constant that is valid
	known := lru.New(maxSharedValues)
	return cache.Options{
		DefaultTransform: func(obj any) (any, error) {
			obj, err := strip(obj)
			shareFields(known, obj)
			return obj, err
		},
		ByObject: map[client.Object]cache.ByObject{
			&fleetv1alpha1.UpcomingNode{}:      inNamespace,
			&fleetv1alpha1.AvailableCapacity{}: inNamespace,
			&appsv1.ReplicaSet{}:               {Label: withoutDeployment},
		},
	}
}

// strip drops the fields that no controller reads. It is one transform for all kinds, as an entry in cache.Options.ByObject fails if the API
// server does not have the kind.
func strip(obj any) (any, error) {
	switch o := obj.(type) {
	case *corev1.Pod:
		stripPod(o)
	case *corev1.Node:
		// Images and volumes make up most of a real node.
		o.Status = corev1.NodeStatus{Capacity: o.Status.Capacity, Allocatable: o.Status.Allocatable, Conditions: o.Status.Conditions,
			DeclaredFeatures: o.Status.DeclaredFeatures}
	case *appsv1.DaemonSet:
		template := &o.Spec.Template.Spec
		template.Containers = stripContainers(template.Containers)
		template.InitContainers = stripContainers(template.InitContainers)
		template.Volumes = nil
		o.Status = appsv1.DaemonSetStatus{ObservedGeneration: o.Status.ObservedGeneration, DesiredNumberScheduled: o.Status.DesiredNumberScheduled,
			UpdatedNumberScheduled: o.Status.UpdatedNumberScheduled, NumberUnavailable: o.Status.NumberUnavailable}
	case *appsv1.Deployment:
		o.Labels = nil
		o.Status = appsv1.DeploymentStatus{Conditions: eviction.DeploymentFailures(o)}
		o.Spec = appsv1.DeploymentSpec{Strategy: o.Spec.Strategy, Replicas: o.Spec.Replicas, MinReadySeconds: o.Spec.MinReadySeconds,
			Template: stripTemplate(&o.Spec.Template.Spec)}
	case *appsv1.StatefulSet:
		o.Labels = nil
		o.Status = appsv1.StatefulSetStatus{}
		o.Spec = appsv1.StatefulSetSpec{Replicas: o.Spec.Replicas, MinReadySeconds: o.Spec.MinReadySeconds,
			PodManagementPolicy: o.Spec.PodManagementPolicy, Template: stripTemplate(&o.Spec.Template.Spec)}
	case *appsv1.ReplicaSet:
		o.Labels = nil
		o.Status = appsv1.ReplicaSetStatus{Conditions: o.Status.Conditions} // its only condition is ReplicaFailure
		o.Spec = appsv1.ReplicaSetSpec{Replicas: o.Spec.Replicas, MinReadySeconds: o.Spec.MinReadySeconds, Template: stripTemplate(&o.Spec.Template.Spec)}
	case *batchv1.CronJob:
		o.Labels = nil
		o.Status = batchv1.CronJobStatus{}
		job := batchv1.JobSpec{Template: stripTemplate(&o.Spec.JobTemplate.Spec.Template.Spec)}
		o.Spec = batchv1.CronJobSpec{JobTemplate: batchv1.JobTemplateSpec{Spec: job}}
	case *resourcev1.ResourceClaim:
		o.Spec.Devices.Config = nil
		o.Status.Devices = nil
		if o.Status.Allocation != nil {
			o.Status.Allocation.Devices.Config = nil
		}
	case *resourcev1.ResourceSlice:
		if o.Spec.NodeName == nil {
			o.Spec.Devices = nil
			o.Spec.SharedCounters = nil
		}
	}
	if o, ok := obj.(metav1.Object); ok {
		o.SetManagedFields(nil)
		annotations := o.GetAnnotations()
		maps.DeleteFunc(annotations, func(key, _ string) bool {
			return !slices.ContainsFunc(annotationPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
		})
		if len(annotations) == 0 {
			o.SetAnnotations(nil)
		}
	}
	return obj, nil
}

// stripPod drops the fields that neither the pod's profile, nor the reason why it is pending, nor its eviction depends on.
func stripPod(pod *corev1.Pod) {
	spec := &pod.Spec
	status := &pod.Status
	spec.Containers = stripContainers(spec.Containers)
	spec.InitContainers = stripContainers(spec.InitContainers)
	// Keep only volumes with a claim. The copy frees the memory of the others.
	spec.Volumes = slices.Clone(slices.DeleteFunc(spec.Volumes, func(v corev1.Volume) bool {
		return v.PersistentVolumeClaim == nil && v.Ephemeral == nil
	}))
	spec.EphemeralContainers = nil
	spec.ImagePullSecrets = nil
	spec.HostAliases = nil
	spec.SecurityContext = nil
	spec.DNSConfig = nil
	spec.ReadinessGates = nil
	status.ContainerStatuses = grantedResources(pod, status.ContainerStatuses)
	status.InitContainerStatuses = grantedResources(pod, status.InitContainerStatuses)
	status.EphemeralContainerStatuses = nil
	status.Conditions = slices.Clone(slices.DeleteFunc(status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReadyToStartContainers || c.Type == corev1.PodInitialized || c.Type == corev1.ContainersReady
	}))
	status.PodIPs = nil
	status.HostIPs = nil
}

// stripContainers keeps the resources and host ports of containers, whether they are sidecars, and their restart rules, which may need a
// declared feature. It returns a copy, as an informer may transform a pod again after shareFields.
func stripContainers(containers []corev1.Container) []corev1.Container {
	containers = slices.Clone(containers)
	for i, c := range containers {
		containers[i] = corev1.Container{Name: c.Name, Resources: c.Resources, Ports: c.Ports, RestartPolicy: c.RestartPolicy,
			RestartPolicyRules: c.RestartPolicyRules}
	}
	return containers
}

// grantedResources keeps what the statuses say about a resize.
func grantedResources(pod *corev1.Pod, statuses []corev1.ContainerStatus) (out []corev1.ContainerStatus) {
	if eviction.MayBeResized(pod) {
		for _, s := range statuses {
			out = append(out, corev1.ContainerStatus{Name: s.Name, Resources: s.Resources})
		}
	}
	return out
}

// stripTemplate keeps the requests of a pod template, and what decides on which nodes its pods can run.
func stripTemplate(spec *corev1.PodSpec) corev1.PodTemplateSpec {
	kept := corev1.PodSpec{Containers: stripContainers(spec.Containers), InitContainers: stripContainers(spec.InitContainers), Resources: spec.Resources,
		NodeName: spec.NodeName, NodeSelector: spec.NodeSelector, Tolerations: spec.Tolerations, PriorityClassName: spec.PriorityClassName}
	if spec.Affinity != nil && spec.Affinity.NodeAffinity != nil {
		kept.Affinity = &corev1.Affinity{NodeAffinity: spec.Affinity.NodeAffinity}
	}
	return corev1.PodTemplateSpec{Spec: kept}
}
