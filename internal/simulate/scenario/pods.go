package scenario

import (
	"encoding/json"
	"maps"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func ownerOf(o metav1.Object) (owner key, owned bool) {
	ref := metav1.GetControllerOfNoCopy(o)
	if ref == nil {
		return key{}, false
	}
	return key{kind: qualified(ref.APIVersion, ref.Kind), namespace: o.GetNamespace(), name: ref.Name}, true
}

// rootOf returns the controller in the input that stands for a Pod or ReplicaSet, or else the object itself.
func (c *converter) rootOf(o metav1.Object) key {
	own := keyOf(o)
	owner, _ := ownerOf(o)
	if own.kind == "Pod" && owner.kind == "ReplicaSet" {
		if set := c.byKey[owner]; set != nil {
			return c.rootOf(set)
		}
		owner.kind = kindDeployment
		owner.name = strings.TrimSuffix(owner.name, "-"+o.GetLabels()[appsv1.DefaultDeploymentUniqueLabelKey])
	}
	if creates[owner.kind].Has(own.kind) && c.byKey[owner] != nil {
		return owner
	}
	return own
}

// creates has the kinds of objects that a controller makes from its template. Other owners, such as the driver pod of Spark, stand for no pod.
var creates = map[string]sets.Set[string]{
	kindDeployment:          sets.New("Pod", "ReplicaSet"),
	kindStatefulSet:         sets.New("Pod"),
	kindDaemonSet:           sets.New("Pod"),
	kindJob:                 sets.New("Pod"),
	"ReplicationController": sets.New("Pod"),
}

// newestPods returns the newest pod of each controller in the input.
func (c *converter) newestPods() map[key]*corev1.Pod {
	newest := map[key]*corev1.Pod{}
	for _, pod := range all[*corev1.Pod](c.Objects) {
		root := c.rootOf(pod)
		if root == keyOf(pod) || whyLeftOut(pod) != "" {
			continue
		}
		if newest[root] == nil || newest[root].CreationTimestamp.Before(&pod.CreationTimestamp) {
			newest[root] = pod
		}
	}
	return newest
}

// takeAdmitted takes from a pod what admission has added to its template, such as the sidecar of a service mesh.
func (c *converter) takeAdmitted(w *workload, pod *corev1.Pod) {
	spec := &w.Template.Spec
	if !maps.Equal(podneeds.RequestsOf(spec), podneeds.RequestsOf(&pod.Spec)) {
		c.remarks.add("Requests are from the newest pod, as they differ from the template", w.source.String())
	}
	w.admitted = true
	spec.Containers = pod.Spec.Containers
	spec.InitContainers = pod.Spec.InitContainers
	spec.Resources = pod.Spec.Resources
	spec.Overhead = pod.Spec.Overhead
	spec.Priority = pod.Spec.Priority
}

// setPod makes a workload from a pod whose controller is not in the input.
func (w *workload) setPod(pod *corev1.Pod) {
	pod = pod.DeepCopy()
	w.admitted = pod.UID != ""
	if pod.Annotations[annotationKueueWorkload] != "" {
		delete(pod.Spec.NodeSelector, corev1.LabelHostname) // topology-aware scheduling has chosen the node
	}
	pod.Spec.NodeName = ""
	if owner, owned := ownerOf(pod); owned {
		w.owner = owner
	} else { // Drover does not evict a pod without a controller, but each simulated pod has one
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, eviction.AnnotationSafeToEvict, "false")
	}
	w.Replicas = 1
	w.Template = corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec}
	switch {
	case w.owner.kind == kindDaemonSet || strings.HasPrefix(w.owner.kind, kindDaemonSet+"."):
		w.Kind = kindDaemonSet
		w.Name = w.owner.name
		if affinity := w.Template.Spec.Affinity; affinity != nil {
			affinity.NodeAffinity = nil // its controller has replaced it by the name of one node
		}
	case pod.Spec.RestartPolicy == corev1.RestartPolicyNever || pod.Spec.RestartPolicy == corev1.RestartPolicyOnFailure:
		w.Kind = kindJob
	}
}

// joinEqualPods makes one workload from the equal pods of an owner, and from all pods of a DaemonSet.
func joinEqualPods(workloads []*workload) (joined []*workload) {
	type group struct {
		owner    key
		template string
	}
	first := map[group]*workload{}
	for _, w := range workloads {
		g := group{owner: w.owner}
		if w.Kind != kindDaemonSet {
			template, _ := json.Marshal(w.Template) // it was read from JSON
			g.template = string(template)
		}
		_, isCustom := customKinds[w.source.kind] // its pod sets stay apart
		if equal := first[g]; equal != nil && !isCustom {
			equal.Name = w.owner.name
			equal.Replicas++
			continue
		}
		first[g] = w
		joined = append(joined, w)
	}
	return joined
}
