package uninstall

import (
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// managed returns the entry of a writer, which is "MANAGER" or "MANAGER --server-side".
func managed(writer, fields string) metav1.ManagedFieldsEntry {
	manager, serverSide := strings.CutSuffix(writer, " --server-side")
	entry := metav1.ManagedFieldsEntry{Manager: manager, Operation: metav1.ManagedFieldsOperationUpdate, FieldsV1: metav1.NewFieldsV1(fields)}
	if serverSide {
		entry.Operation = metav1.ManagedFieldsOperationApply
	}
	return entry
}

func TestOnlyAToolThatKnowsHooksUninstalls(t *testing.T) {
	const (
		helm3       = "helm"
		helm4       = "helm --server-side"
		argoCD      = "argocd-application-controller"
		lastApplied = corev1.LastAppliedConfigAnnotation
	)
	for name, test := range map[string]struct {
		// creator has created the Job, with this annotation and this label.
		creator, annotation, label string
		// installer has written Helm's annotation on the account. other has written only other fields.
		installer, other string
		want             bool
	}{
		"Helm 3":                          {creator: helm3, installer: helm3, want: true},
		"Helm 4":                          {creator: helm4, installer: helm4, want: true},
		"Helm 4 after Helm 3":             {creator: helm4, installer: helm3, want: true},
		"Helm after Flux":                 {creator: helm4, installer: "helm-controller", want: true},
		"Flux after Helm":                 {creator: "helm-controller", installer: helm3, want: true},
		"a newer Terraform":               {creator: "terraform-provider-helm_v3.1.0_x5", installer: "terraform-provider-helm_v3.0.0_x5", want: true},
		"another program with Helm":       {creator: "fleetagent", installer: "fleetagent", want: true},
		"Helm 4 has adopted":              {creator: helm4, installer: helm4, other: "kubectl --server-side", want: true},
		"Helm 3 has adopted":              {creator: helm3, installer: "kubectl-annotate", other: helm3, want: true},
		"Helm 3 has adopted its own name": {creator: helm3, installer: helm3, other: helm4, want: true},
		"Argo CD":                         {creator: argoCD, annotation: annotationTracking, want: true},
		"Argo CD with a label":            {creator: argoCD, label: "app.kubernetes.io/instance", want: true},

		"kubectl":                            {creator: "kubectl --server-side", installer: helm4},
		"kubectl with Helm's annotation":     {creator: "kubectl --server-side", annotation: annotationRelease, installer: "kubectl --server-side"},
		"kubectl create":                     {creator: "kubectl-create", installer: helm3},
		"a pipeline with helm in its name":   {creator: "helm-pipeline --server-side", installer: helm4},
		"Helm's name without a release":      {creator: helm4, other: helm4},
		"Helm's name in kubectl create":      {creator: helm3, other: helm3},
		"Helm's name over a release":         {creator: helm4, installer: helm3, other: helm4},
		"Flux's name over a release":         {creator: "helm-controller --server-side", installer: helm4, other: "helm-controller --server-side"},
		"Helm's name in a client-side apply": {creator: helm3, annotation: lastApplied, installer: helm3},
		"Argo CD's name without its mark":    {creator: argoCD},
		"Argo CD's name and mark, applied":   {creator: "argocd-controller --server-side", annotation: annotationTracking},
		"Argo CD's mark without its name":    {creator: "kubectl-create", annotation: annotationTracking},
	} {
		job := batchv1.Job{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{test.annotation: "a"}, Labels: map[string]string{test.label: "a"}}}
		job.ManagedFields = []metav1.ManagedFieldsEntry{managed(test.creator, `{"f:spec":{"f:template":{"f:spec":{"f:containers":{}}}}}`),
			managed(argoCD, `{"f:metadata":{"f:labels":{}}}`)}
		var account corev1.ServiceAccount
		if test.installer != "" {
			account.Annotations = map[string]string{annotationRelease: "drover"}
		}
		account.ManagedFields = []metav1.ManagedFieldsEntry{managed(test.other, `{"f:metadata":{"f:labels":{}}}`),
			managed(test.installer, `{"f:metadata":{"f:annotations":{"f:meta.helm.sh/release-name":{}}}}`)}
		if got := createdByUninstall(&job, &account); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
