package simulate

import (
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	corev1defaults "k8s.io/kubernetes/pkg/apis/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// revision is a template for equal pods.
type revision struct {
	template *corev1.Pod
	// requests are those of each pod, without its devices.
	requests capacity.Resources
	// resident describes one of the pods for a drain; nil until a drain has asked.
	resident *drain.Resident
	// budgetsVersion is the version of the budgets that its pods were last compared with.
	budgetsVersion int
}

// describe is drain.ResidentOf for a pod of the revision. A drain asks for every pod of the cluster, and most are equal.
func (r *revision) describe(pod *corev1.Pod, in fit.Cluster, now time.Time) drain.Resident {
	if r.resident == nil || len(pod.Spec.Volumes)+len(pod.Spec.ResourceClaims) > 0 { // claims may differ
		r.resident = ptr.To(drain.ResidentOf(pod, in, now))
	}
	resident := *r.resident
	resident.Name = pod.Namespace + "/" + pod.Name
	resident.Unmovable = drain.UnmovableReason(pod, now)
	return resident
}

// newRevision applies the template of an owner as its controller and the API server do. The extra labels are the controller's.
func newRevision(owner client.Object, kind schema.GroupVersionKind, template *corev1.PodTemplateSpec, extra labels.Set) *revision {
	if owner.GetUID() == "" {
		owner.SetUID(types.UID(kind.Kind + "/" + owner.GetName()))
	}
	template = template.DeepCopy()
	p := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec, Status: corev1.PodStatus{Phase: corev1.PodPending}}
	p.Namespace = owner.GetNamespace()
	p.Name = owner.GetName()
	p.Labels = labels.Merge(p.Labels, extra)
	p.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, kind)}
	corev1defaults.SetObjectDefaults_Pod(p)
	mergeLabelKeys(p)
	return &revision{template: p, requests: podneeds.RequestsOf(&p.Spec)}
}

// mergeLabelKeys adds matchLabelKeys and mismatchLabelKeys to the selectors of a pod, like the API server. With these a pod refers only
// to the pods of its own revision.
func mergeLabelKeys(p *corev1.Pod) {
	merge := func(selector *metav1.LabelSelector, keys []string, operator metav1.LabelSelectorOperator) {
		for _, key := range keys {
			if value, ok := p.Labels[key]; ok && selector != nil {
				selector.MatchExpressions = append(selector.MatchExpressions,
					metav1.LabelSelectorRequirement{Key: key, Operator: operator, Values: []string{value}})
			}
		}
	}
	terms := func(required []corev1.PodAffinityTerm, preferred []corev1.WeightedPodAffinityTerm) {
		for _, t := range preferred {
			required = append(slices.Clip(required), t.PodAffinityTerm)
		}
		for _, t := range required {
			merge(t.LabelSelector, t.MatchLabelKeys, metav1.LabelSelectorOpIn)
			merge(t.LabelSelector, t.MismatchLabelKeys, metav1.LabelSelectorOpNotIn)
		}
	}
	for _, c := range p.Spec.TopologySpreadConstraints {
		merge(c.LabelSelector, c.MatchLabelKeys, metav1.LabelSelectorOpIn)
	}
	if a := p.Spec.Affinity; a != nil && a.PodAffinity != nil {
		terms(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution, a.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	if a := p.Spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		terms(a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution, a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution)
	}
}

// revisionHash returns the value of the label that distinguishes the pods of a revision.
func revisionHash(workload string, number int) string {
	h := fnv.New32a()
	fmt.Fprint(h, workload, "/", number)
	return fmt.Sprintf("%08x", h.Sum32())
}
