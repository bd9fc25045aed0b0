package kubectl

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/cloud/nodepool"
)

// This file says what a take-over means for the GitOps tool that manages a NodePool.

const droversFields = "the limit " + nodepool.LimitTakenOver + " and the annotations that Drover adds"

// argoCDAdvice is empty unless Argo CD manages the NodePool. The label app.kubernetes.io/instance does not show that, as charts set it, too.
func argoCDAdvice(pool metav1.Object) string {
	annotations := pool.GetAnnotations()
	tracked := annotations["argocd.argoproj.io/tracking-id"] != "" || pool.GetLabels()["argocd.argoproj.io/instance"] != ""
	written := slices.ContainsFunc(pool.GetManagedFields(), func(f metav1.ManagedFieldsEntry) bool { return strings.HasPrefix(f.Manager, "argocd-") })
	switch {
	case strings.Contains(annotations["argocd.argoproj.io/sync-options"], "Replace=true"):
		return "Remove Argo CD's sync option Replace=true. With it, each sync removes " + droversFields + ", and Karpenter can launch nodes."
	case tracked || written:
		return "Argo CD keeps " + droversFields + ", unless the Application has the sync option Replace=true."
	}
	return ""
}

// fluxAdvice is empty unless Flux manages the NodePool.
func fluxAdvice(pool metav1.Object) string {
	switch labels := pool.GetLabels(); {
	case labels["kustomize.toolkit.fluxcd.io/name"] != "":
		return "Set the label fleet.lucy.sh/managed in git, as Flux undoes kubectl label. Flux keeps " + droversFields + "."
	case labels["helm.toolkit.fluxcd.io/name"] != "":
		return "Flux keeps " + droversFields + ", unless the HelmRelease has upgrade.force."
	}
	return ""
}
