package scenario

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const (
	kindDeployment  = "Deployment"
	kindStatefulSet = "StatefulSet"
	kindDaemonSet   = "DaemonSet"
	kindJob         = "Job"
	kindCronJob     = "CronJob"

	annotationHook  = "helm.sh/hook"
	groupKueue      = "kueue.x-k8s.io"
	labelKueueQueue = groupKueue + "/queue-name"

	finishedJobs  = "Finished Jobs"
	suspendedJobs = "Suspended Jobs"
)

// workload is the field create of an event, or a DaemonSet.
type workload struct {
	Name                 string                         `json:"name"`
	Namespace            string                         `json:"namespace"`
	Kind                 string                         `json:"kind"`
	Replicas             int32                          `json:"replicas"`
	Template             corev1.PodTemplateSpec         `json:"template"`
	Duration             string                         `json:"duration,omitempty"`
	Strategy             appsv1.DeploymentStrategyType  `json:"strategy,omitempty"`
	PodManagementPolicy  appsv1.PodManagementPolicyType `json:"podManagementPolicy,omitempty"`
	VolumeClaimTemplates []corev1.PersistentVolumeClaim `json:"volumeClaimTemplates,omitempty"`

	// source is the object that it was made from. owner is the same, or for a pod its controller.
	source, owner key
	// start is the time of the event.
	start string
	// admitted: its containers are those of a pod in a cluster, to which LimitRanges no longer apply.
	admitted bool
}

// workloads returns the workloads, in which each pod counts once.
func (c *converter) workloads() (workloads []*workload) {
	newest := c.newestPods()
	owners := c.customOwners()
	podsOfCustom := owners.groupPods(all[*corev1.Pod](c.Objects))
	for _, o := range all[metav1.Object](c.Objects) {
		w := workloadOf(o)
		resource, isCustom := o.(*custom)
		if (w == nil && !isCustom) || owners.of(o) != nil || c.rootOf(o) != keyOf(o) {
			continue
		}
		if why := whyLeftOut(o); why != "" {
			c.remarks.add(why+" are left out", keyOf(o).String())
			continue
		}
		if isCustom {
			workloads = append(workloads, c.workloadsOf(resource, podsOfCustom[resource])...)
			continue
		}
		if pod := newest[w.source]; pod != nil {
			c.takeAdmitted(w, pod)
		}
		if w.Kind == kindDaemonSet && w.source != w.owner {
			c.remarks.add("Missing DaemonSets are assumed to have no node affinity", w.Namespace+"/"+w.Name)
		}
		workloads = append(workloads, w)
	}
	for _, w := range workloads {
		w.Template = c.templateOf(w)
	}
	workloads = joinEqualPods(c.withoutRunningCronJobs(workloads))
	c.autoscale(workloads)
	c.timeJobs(workloads)
	c.nameUniquely(workloads)
	return workloads
}

// workloadOf returns nil for an object without pods.
func workloadOf(object metav1.Object) *workload {
	k := keyOf(object)
	w := &workload{Name: k.name, Namespace: k.namespace, Kind: kindDeployment, source: k, owner: k}
	switch o := object.(type) {
	case *appsv1.Deployment:
		w.Replicas = ptr.Deref(o.Spec.Replicas, 1)
		w.Template = o.Spec.Template
		w.Strategy = o.Spec.Strategy.Type
	case *appsv1.ReplicaSet:
		w.Replicas = ptr.Deref(o.Spec.Replicas, 1)
		w.Template = o.Spec.Template
		if w.Replicas == 0 { // an earlier revision
			return nil
		}
	case *corev1.ReplicationController:
		w.Replicas = ptr.Deref(o.Spec.Replicas, 1)
		w.Template = ptr.Deref(o.Spec.Template, corev1.PodTemplateSpec{})
	case *appsv1.StatefulSet:
		w.Kind = kindStatefulSet
		w.Replicas = ptr.Deref(o.Spec.Replicas, 1)
		w.Template = o.Spec.Template
		w.PodManagementPolicy = o.Spec.PodManagementPolicy
		w.VolumeClaimTemplates = slices.Clone(o.Spec.VolumeClaimTemplates)
	case *appsv1.DaemonSet:
		w.Kind = kindDaemonSet
		w.Template = o.Spec.Template
	case *batchv1.Job:
		w.setJob(&o.Spec, o.Status.Succeeded)
	case *batchv1.CronJob:
		w.setJob(&o.Spec.JobTemplate.Spec, 0)
	case *corev1.Pod:
		w.setPod(o)
	default:
		return nil
	}
	return w
}

// setJob takes the pods that run at the same time.
func (w *workload) setJob(spec *batchv1.JobSpec, succeeded int32) {
	w.Kind = kindJob
	w.Template = spec.Template
	w.Replicas = ptr.Deref(spec.Parallelism, 1)
	if spec.Completions != nil {
		w.Replicas = min(w.Replicas, max(*spec.Completions-succeeded, 0))
	}
}

// whyLeftOut returns what kind of object this is, if it needs no nodes.
func whyLeftOut(object metav1.Object) string {
	if hooks := object.GetAnnotations()[annotationHook]; hooks != "" && !strings.Contains(hooks, "-install") {
		return "Helm tests, and hooks that do not run at installation,"
	}
	if object.GetDeletionTimestamp() != nil {
		return "Objects that are being deleted"
	}
	switch o := object.(type) {
	case *custom:
		return o.leftOut
	case *corev1.Pod:
		if podneeds.IsTerminal(o) {
			return "Finished pods"
		}
		if _, mirror := o.Annotations[corev1.MirrorPodAnnotationKey]; mirror {
			return "Static pods"
		}
	case *batchv1.Job:
		if slices.ContainsFunc(o.Status.Conditions, endsJob) {
			return finishedJobs
		}
		if ptr.Deref(o.Spec.Suspend, false) && o.Labels[labelKueueQueue] == "" { // Kueue resumes its Jobs
			return suspendedJobs
		}
	case *batchv1.CronJob:
		if ptr.Deref(o.Spec.Suspend, false) {
			return "Suspended CronJobs"
		}
	}
	return ""
}

func endsJob(c batchv1.JobCondition) bool {
	return c.Status == corev1.ConditionTrue && (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed)
}

// withoutRunningCronJobs removes the CronJobs whose Jobs are among the workloads.
func (c *converter) withoutRunningCronJobs(workloads []*workload) []*workload {
	running := sets.New[key]()
	for _, w := range workloads {
		if owner, _ := ownerOf(c.byKey[w.source]); owner.kind == kindCronJob {
			running.Insert(owner)
		}
	}
	return slices.DeleteFunc(workloads, func(w *workload) bool { return running.Has(w.source) })
}

// autoscale skips custom resources, whose replicas are groups of pods.
func (c *converter) autoscale(workloads []*workload) {
	for _, w := range workloads {
		if _, isCustom := customKinds[w.source.kind]; !isCustom {
			w.Replicas = c.withinAutoscaler(w.source, w.Replicas)
		}
	}
}

// withinAutoscaler keeps replicas in the range of their HorizontalPodAutoscaler. Like that, it leaves a workload with 0 replicas alone.
func (c *converter) withinAutoscaler(target key, replicas int32) int32 {
	for _, hpa := range c.autoscalers {
		if replicas > 0 && target == targetOf(hpa) {
			replicas = max(min(replicas, hpa.Spec.MaxReplicas), ptr.Deref(hpa.Spec.MinReplicas, 1))
			c.remarks.add("HorizontalPodAutoscalers see no load", fmt.Sprintf("%s has %d of at most %d replicas", target, replicas, hpa.Spec.MaxReplicas))
		}
	}
	return replicas
}

func targetOf(hpa *autoscalingv2.HorizontalPodAutoscaler) key {
	ref := hpa.Spec.ScaleTargetRef
	return key{kind: qualified(ref.APIVersion, ref.Kind), namespace: hpa.Namespace, name: ref.Name}
}

// findScaleTargets remarks on the HorizontalPodAutoscalers that scale nothing. That is no error, as the target may be in another chart.
func (c *converter) findScaleTargets() {
	for _, hpa := range c.autoscalers {
		if target := targetOf(hpa); c.byKey[target] == nil {
			c.unresolved.add("Warning: the target of a HorizontalPodAutoscaler is not among the workloads, so the price may be too low",
				fmt.Sprintf("%s/%s scales %s", hpa.Namespace, hpa.Name, target))
		}
	}
}

// timeJobs gives the Jobs a duration, which no manifest has. Short ones start late, so that the first nodes are not sized for them.
func (c *converter) timeJobs(workloads []*workload) {
	for _, w := range workloads {
		if w.Kind != kindJob {
			continue
		}
		source := c.byKey[w.source]
		owner, _ := ownerOf(source)
		if w.source.kind == kindCronJob || owner.kind == kindCronJob || source.GetAnnotations()[annotationHook] != "" {
			w.start = "10m"
			w.Duration = "5m"
			c.remarks.add("CronJobs and Helm hooks run once, for five minutes", w.owner.String())
		} else {
			w.Duration = until
			c.remarks.add("Jobs run until the end, so the price includes them", w.owner.String())
		}
	}
}

// nameUniquely adds the namespace, and then a number, to names that repeat. The events of a scenario refer to a workload only by its name.
func (c *converter) nameUniquely(workloads []*workload) {
	uses := map[string]int{}
	for _, w := range workloads {
		uses[w.Name]++
	}
	for _, w := range workloads {
		if w.Kind == kindDaemonSet || uses[w.Name] == 1 {
			continue
		}
		if w.source.kind == kindJob { // its pods may select each other by these labels
			w.Template.Labels = labels.Merge(labels.Set{batchv1.JobNameLabel: w.Name, "job-name": w.Name}, w.Template.Labels)
		}
		const maxStem = 180 // with the additions, a name has at most 253 characters
		stem := strings.TrimRight(w.Name[:min(len(w.Name), maxStem)], ".-") + "." + w.Namespace
		w.Name = stem
		for n := 2; uses[w.Name] > 0; n++ {
			w.Name = fmt.Sprint(stem, "-", n)
		}
		uses[w.Name]++
		c.remarks.add("Workloads with equal names are renamed", w.Name)
	}
}
