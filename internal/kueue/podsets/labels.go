package podsets

import (
	"cmp"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/fit"
)

// This file has the labels that pods will have, and that the templates of their Workload lack. Rules between the pods depend on them.

// WithPodLabels returns the workload with these labels in its templates. It is a copy if a pod set has required rules between pods.
// podByUID may be nil.
func WithPodLabels(wl *kueue.Workload, podByUID PodByUID) *kueue.Workload {
	out := wl
	for i := range wl.Spec.PodSets {
		set := &wl.Spec.PodSets[i]
		terms := requiredTerms(&set.Template.Spec)
		if len(terms) == 0 {
			continue
		}
		if out == wl {
			out = new(*wl)
			out.Spec.PodSets = slices.Clone(wl.Spec.PodSets)
		}
		out.Spec.PodSets[i].Template.Labels = labels.Merge(futureLabels(wl, set, terms, podByUID), set.Template.Labels)
	}
	return out
}

// requiredTerms returns the selectors of the required affinity, anti-affinity and spread of a pod.
func requiredTerms(spec *corev1.PodSpec) (terms []corev1.PodAffinityTerm) {
	if a := spec.Affinity; a != nil && a.PodAffinity != nil {
		terms = append(terms, a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution...)
	}
	if a := spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		terms = append(terms, a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution...)
	}
	for _, c := range spec.TopologySpreadConstraints {
		if isHard(c) {
			terms = append(terms, corev1.PodAffinityTerm{LabelSelector: c.LabelSelector, MatchLabelKeys: c.MatchLabelKeys})
		}
	}
	return terms
}

func isHard(c corev1.TopologySpreadConstraint) bool {
	return c.WhenUnsatisfiable == corev1.DoNotSchedule
}

// futureLabels returns the labels that the pods of a set get from their job and from Kueue.
func futureLabels(wl *kueue.Workload, set *kueue.PodSet, terms []corev1.PodAffinityTerm, podByUID PodByUID) labels.Set {
	ofKueue := labels.Set{LabelPodSet: string(set.Name)}
	if podByUID != nil {
		for _, pod := range ownerPods(wl, podByUID) {
			if roleOf(wl, pod) == string(set.Name) {
				return labels.Merge(pod.Labels, ofKueue)
			}
		}
	}
	job := metav1.GetControllerOfNoCopy(wl)
	switch {
	case job == nil:
		return ofKueue
	case job.Kind == "Job":
		return labels.Merge(ofKueue, labels.Set{
			batchv1.JobNameLabel: job.Name, "job-name": job.Name, batchv1.ControllerUidLabel: string(job.UID), "controller-uid": string(job.UID),
		})
	}
	return labels.Merge(guessedLabels(job, set, terms), ofKueue)
}

// guessedLabels returns the labels for a job of any other kind. Controllers label pods with the name or UID of their job, and with the name
// of their pod set. So a term that selects one of these values means the job's own pods, and so does one that compares a key.
func guessedLabels(job *metav1.OwnerReference, set *kueue.PodSet, terms []corev1.PodAffinityTerm) labels.Set {
	guessed := labels.Set{}
	guess := func(key string, values ...string) {
		for _, value := range values {
			if value == job.Name || value == string(job.UID) || strings.EqualFold(value, string(set.Name)) {
				guessed[key] = value
			}
		}
	}
	for _, term := range terms {
		for _, key := range slices.Concat(term.MatchLabelKeys, term.MismatchLabelKeys) {
			guessed[key] = cmp.Or(guessed[key], job.Name)
		}
		selector := ptr.Deref(term.LabelSelector, metav1.LabelSelector{})
		for key, value := range selector.MatchLabels {
			guess(key, value)
		}
		for _, r := range selector.MatchExpressions {
			if r.Operator == metav1.LabelSelectorOpIn {
				guess(r.Key, r.Values...)
			}
		}
	}
	return guessed
}

// SpreadOf returns nodefit.PodSet.Spread for the pods of a template.
func SpreadOf(namespace string, template *corev1.PodTemplateSpec) *fit.Pod {
	if !slices.ContainsFunc(template.Spec.TopologySpreadConstraints, isHard) {
		return nil
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Labels: template.Labels}, Spec: template.Spec}
	return new(fit.Cluster{}.Pod(pod))
}
