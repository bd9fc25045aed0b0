package scenario

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

const (
	annotationKueueWorkload = "kueue.x-k8s.io/workload"
	// prefixKueuePodSet is that of the annotations for topology-aware scheduling, which are kept, too.
	prefixKueuePodSet = "kueue.x-k8s.io/podset-"
)

// keptAnnotations are those that decide where a pod runs, or whether it is evicted.
var keptAnnotations = []string{
	eviction.AnnotationSafeToEvict, eviction.AnnotationDoNotDisrupt, annotationKueueWorkload,
	fleetv1alpha1.AnnotationEvictionWeight, fleetv1alpha1.AnnotationAllowDowntime, "fleet.lucy.sh/same-topology",
}

// systemPriorities are the PriorityClasses that each cluster has.
var systemPriorities = map[string]int32{"system-cluster-critical": 2_000_000_000, "system-node-critical": 2_000_001_000}

// templateOf returns the fields that matter for scheduling, with what the API server's admission would add.
func (c *converter) templateOf(w *workload) corev1.PodTemplateSpec {
	owner := w.owner
	template := &w.Template
	in := template.Spec.DeepCopy()
	spec := corev1.PodSpec{
		Containers:                c.containersOf(w, in.Containers),
		InitContainers:            c.containersOf(w, in.InitContainers),
		Resources:                 in.Resources,
		Overhead:                  in.Overhead,
		ResourceClaims:            in.ResourceClaims,
		Volumes:                   claimedVolumes(in.Volumes),
		NodeSelector:              in.NodeSelector,
		Affinity:                  in.Affinity,
		Tolerations:               eviction.OwnTolerations(in),
		TopologySpreadConstraints: in.TopologySpreadConstraints,
		SchedulingGates:           slices.DeleteFunc(in.SchedulingGates, isKueueGate),
		Priority:                  c.priorityOf(in),
		HostNetwork:               in.HostNetwork,
		Hostname:                  in.Hostname, // with it, no successor can start first
	}
	if name := ptr.Deref(in.RuntimeClassName, ""); name != "" {
		c.applyRuntimeClass(name, &spec)
	}
	switch in.SchedulerName {
	case "", corev1.DefaultSchedulerName:
	case "drover-scheduler":
		c.scheduler = "drover"
	default:
		c.remarks.add("Other schedulers are not simulated, so their pods are placed like all others", in.SchedulerName)
	}
	if in.NodeName != "" {
		c.remarks.add("The nodeName of a template is ignored", owner.String())
	}
	if spec.Resources == nil && !slices.ContainsFunc(spec.Containers, hasResources) {
		c.remarks.add("Warning: pods without requests take almost no capacity, so the price may be too low", owner.String())
	}
	if err := CheckProtection(template); err != nil {
		c.remarks.add("Warning: pods are not protected: "+err.Error(), owner.String())
	}
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: template.Labels, Annotations: c.annotationsOf(owner, template)}, Spec: spec}
}

// isKueueGate reports whether Kueue removes the gate when it admits the pod.
func isKueueGate(gate corev1.PodSchedulingGate) bool {
	return strings.HasPrefix(gate.Name, "kueue.x-k8s.io/")
}

func hasResources(c corev1.Container) bool {
	return len(c.Resources.Requests)+len(c.Resources.Limits) > 0
}

func (c *converter) annotationsOf(owner key, o metav1.Object) map[string]string {
	annotations := maps.Clone(o.GetAnnotations())
	maps.DeleteFunc(annotations, func(name, _ string) bool {
		return !slices.Contains(keptAnnotations, name) && !strings.HasPrefix(name, prefixKueuePodSet)
	})
	if eviction.CheckWeight(o) != nil {
		delete(annotations, fleetv1alpha1.AnnotationEvictionWeight)
		c.remarks.add("Warning: an invalid eviction weight is ignored", owner.String())
	}
	return annotations
}

func (c *converter) containersOf(w *workload, containers []corev1.Container) (out []corev1.Container) {
	for _, in := range containers {
		kept := corev1.Container{Name: in.Name, Resources: in.Resources, RestartPolicy: in.RestartPolicy}
		for _, port := range in.Ports {
			if port.HostPort != 0 || w.Template.Spec.HostNetwork {
				kept.Ports = append(kept.Ports, port)
			}
		}
		if !w.admitted {
			c.applyLimitRanges(w.Namespace, &kept.Resources)
		}
		out = append(out, kept)
	}
	return out
}

// applyLimitRanges sets the default requests of the namespace. A container's own limit comes first, as in the API server.
func (c *converter) applyLimitRanges(namespace string, r *corev1.ResourceRequirements) {
	for _, limitRange := range c.limitRanges {
		for _, item := range limitRange.Spec.Limits {
			if limitRange.Namespace == namespace && item.Type == corev1.LimitTypeContainer {
				r.Requests = firstOf(r.Requests, r.Limits, item.DefaultRequest, item.Default, item.Max, item.Min)
				r.Limits = firstOf(r.Limits, item.Default, item.Max)
			}
		}
	}
}

// firstOf returns for each resource its amount in the first list that has it.
func firstOf(lists ...corev1.ResourceList) corev1.ResourceList {
	merged := corev1.ResourceList{}
	for _, list := range slices.Backward(lists) {
		maps.Copy(merged, list)
	}
	return merged
}

func defaultPriorityClass(in *Objects) string {
	for _, class := range all[*schedulingv1.PriorityClass](in) {
		if class.GlobalDefault {
			return class.Name
		}
	}
	return ""
}

func (c *converter) priorityOf(pod *corev1.PodSpec) *int32 {
	name := cmp.Or(pod.PriorityClassName, c.defaultClasses.priority)
	if pod.Priority != nil || name == "" {
		return pod.Priority
	}
	if class := find[*schedulingv1.PriorityClass](c.Objects, "", name); class != nil {
		return &class.Value
	}
	if value, known := systemPriorities[name]; known {
		return &value
	}
	c.unresolved.add("Missing PriorityClasses are assumed to have the priority 0", name)
	return nil
}

func (c *converter) applyRuntimeClass(name string, spec *corev1.PodSpec) {
	class := find[*nodev1.RuntimeClass](c.Objects, "", name)
	if class == nil {
		c.unresolved.add("Missing RuntimeClasses are assumed to add no overhead and no node selector", name)
		return
	}
	if class.Overhead != nil {
		spec.Overhead = class.Overhead.PodFixed
	}
	if class.Scheduling != nil {
		spec.NodeSelector = labels.Merge(spec.NodeSelector, class.Scheduling.NodeSelector)
		spec.Tolerations = append(spec.Tolerations, class.Scheduling.Tolerations...)
	}
}
