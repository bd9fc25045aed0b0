package uninstall

import (
	"bytes"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// annotationRelease is written by Helm's library on the objects of a release. Hooks and the output of helm template do not have it.
	annotationRelease = "meta.helm.sh/release-name"
	// annotationTracking is written by Argo CD on the objects of an application, and on its hooks.
	annotationTracking = "argocd.argoproj.io/tracking-id"
)

// createdByUninstall reports whether Helm's library or Argo CD has created the Job. These create it only in an uninstall. All other tools,
// such as kubectl, create it with the rest of the chart. The name of the field manager is not enough, as each client can choose it.
//
// account is an ordinary object of the chart.
func createdByUninstall(job *batchv1.Job, account *corev1.ServiceAccount) bool {
	if metav1.HasAnnotation(job.ObjectMeta, corev1.LastAppliedConfigAnnotation) {
		return false // no hook is created by a client-side apply
	}
	return slices.ContainsFunc(job.ManagedFields, func(creator metav1.ManagedFieldsEntry) bool {
		return owns(creator, "containers") && (isHelmHook(job, creator, account) || isArgoCDHook(job, creator))
	})
}

// isHelmHook reports whether the installation is a Helm release, and a program with Helm's library has created the Job.
func isHelmHook(job *batchv1.Job, creator metav1.ManagedFieldsEntry, account *corev1.ServiceAccount) bool {
	// If the Job has the annotation, a user has added it to all objects, so that Helm can adopt them.
	if !metav1.HasAnnotation(account.ObjectMeta, annotationRelease) || metav1.HasAnnotation(job.ObjectMeta, annotationRelease) {
		return false
	}
	var installed bool
	for _, entry := range account.ManagedFields {
		switch {
		case entry.Manager != creator.Manager:
		case owns(entry, annotationRelease):
			installed = true
		case entry.Operation == metav1.ManagedFieldsOperationApply && creator.Operation == entry.Operation:
			return false // it has applied the account without the annotation, which Helm never does
		}
	}
	// One program can uninstall the release of another. The name of Terraform's provider ends with its version.
	return installed || creator.Manager == "helm" || creator.Manager == "helm-controller" || strings.HasPrefix(creator.Manager, "terraform-provider-helm")
}

// isArgoCDHook reports whether the Job is a PreDelete hook. Argo CD creates that without a server-side apply, and with its tracking mark.
func isArgoCDHook(job *batchv1.Job, creator metav1.ManagedFieldsEntry) bool {
	tracked := metav1.HasAnnotation(job.ObjectMeta, annotationTracking) ||
		metav1.HasLabel(job.ObjectMeta, "app.kubernetes.io/instance") || metav1.HasLabel(job.ObjectMeta, "argocd.argoproj.io/instance")
	return tracked && creator.Operation == metav1.ManagedFieldsOperationUpdate && strings.HasPrefix(creator.Manager, "argocd")
}

// owns reports whether the field manager has set a field or a key with this name.
func owns(entry metav1.ManagedFieldsEntry, field string) bool {
	return entry.FieldsV1 != nil && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:`+field+`"`))
}
