package watchgroup

import (
	"fmt"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// compromised returns a client with the permissions of the coordinator's ServiceAccount.
func compromised(t *testing.T) client.Client {
	t.Helper()
	c, err := client.New(asCoordinator(), client.Options{Scheme: testScheme()})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Without the role for its registration, the coordinator cannot write webhooks. It can never write policies.
func TestTheCoordinatorWritesNoAdmissionConfiguration(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	attacker := compromised(t)
	everything := admissionregistrationv1.Rule{APIGroups: []string{"*"}, APIVersions: []string{"*"}, Resources: []string{"*/*"}}
	refused := func(what string, err error) {
		t.Helper()
		// RBAC forbids it, not only an admission policy.
		if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "cannot ") {
			t.Errorf("%s ended with %v", what, err)
		}
	}
	hooks := &admissionregistrationv1.MutatingWebhookConfiguration{}
	if err := e.c.Get(t.Context(), client.ObjectKey{Name: WebhookConfigurationName}, hooks); err != nil {
		t.Fatal(err)
	}
	before := hooks.DeepCopy()
	hooks.Webhooks[0].Rules[0].Rule = everything
	hooks.Webhooks[0].ClientConfig.URL = ptr.To("https://127.0.0.1:1/")
	refused("patching its webhook", attacker.Patch(t.Context(), hooks.DeepCopy(), client.MergeFrom(before)))
	refused("updating its webhook", attacker.Update(t.Context(), hooks.DeepCopy()))
	refused("deleting its webhook", attacker.Delete(t.Context(), hooks.DeepCopy()))
	hooks.ObjectMeta = metav1.ObjectMeta{Name: "another"}
	refused("creating a webhook", attacker.Create(t.Context(), hooks))

	denial := client.RawPatch("application/merge-patch+json", []byte(`{"spec":{"validations":[{"expression":"false"}]}}`))
	for _, u := range append(manifest(t, "chart/coordinator/mutating_policy.yaml"), manifest(t, "chart/coordinator/policy.yaml")...) {
		refused("patching "+u.GetKind()+" "+u.GetName(), attacker.Patch(t.Context(), u.DeepCopy(), denial))
		refused("deleting "+u.GetKind()+" "+u.GetName(), attacker.Delete(t.Context(), u.DeepCopy()))
	}
}

// The coordinator needs permission to patch objects, to label them. With it, it could also run any program, by a
// patch of a Deployment. Policies allow it to change only the two labels, and the Leases of members.
func TestTheCoordinatorCanOnlyChangeLabels(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	grant(t, e.c, "test-deployments", rbacv1.PolicyRule{APIGroups: []string{"apps"}, Resources: []string{"deployments"},
		Verbs: []string{"get", "patch"}})
	e.stop()
	attacker := compromised(t)
	podLabels := map[string]string{"app": "web"}
	web := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: e.namespace, Name: "web", Labels: podLabels,
		Annotations: map[string]string{"a": "b"}, Finalizers: []string{"example.com/f"}},
		Spec: appsv1.DeploymentSpec{
			Selector: &metav1.LabelSelector{MatchLabels: podLabels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: podLabels},
				Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web"}}}},
		}}
	if err := e.c.Create(t.Context(), web); err != nil {
		t.Fatal(err)
	}
	patch := func(o client.Object, text string) error {
		return attacker.Patch(t.Context(), o.DeepCopyObject().(client.Object),
			client.RawPatch("application/merge-patch+json", []byte(text)), client.DryRunAll)
	}
	own := fmt.Sprintf(`{"metadata":{"labels":{%q:"5",%q:"5"}}}`, sharding.LabelVirtualNode, sharding.LabelBucket)
	eventually(t, "the coordinator may patch Deployments", func() string {
		if err := patch(web, own); err != nil {
			return err.Error()
		}
		return ""
	})
	for _, test := range []struct {
		o    client.Object
		text string
	}{
		{web, `{"spec":{"template":{"spec":{"serviceAccountName":"admin"}}}}`},
		{web, `{"spec":{"paused":true}}`},
		{web, `{"metadata":{"annotations":{"a":"c"}}}`},
		{web, `{"metadata":{"annotations":null}}`},
		{web, `{"metadata":{"finalizers":null}}`},
		{web, `{"metadata":{"labels":{"app":"another"}}}`},
		{web, `{"metadata":{"labels":{"app":null}}}`},
		{web, `{"metadata":{"labels":{"more":""}}}`},
		{web, `{"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"gone","uid":"1"}]}}`},
		{e.group, `{"spec":{"resources":[{"group":"rbac.authorization.k8s.io","resource":"clusterrolebindings"}]}}`},
	} {
		if err := patch(test.o, test.text); !apierrors.IsForbidden(err) {
			t.Errorf("patching %T with %s ended with %v", test.o, test.text, err)
		}
	}
	for _, ns := range []string{metav1.NamespaceSystem, metav1.NamespaceDefault} {
		election := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "leader-of-another-controller"}}
		install(t, e.c, election)
		if err := attacker.Update(t.Context(), election.DeepCopy()); !apierrors.IsForbidden(err) {
			t.Errorf("taking the Lease of a controller in %s ended with %v", ns, err)
		}
		if err := attacker.Delete(t.Context(), election.DeepCopy()); !apierrors.IsForbidden(err) {
			t.Errorf("deleting the Lease of a controller in %s ended with %v", ns, err)
		}
	}
	if err := patch(e.group, fmt.Sprintf(`{"metadata":{"finalizers":[%q]}}`, lbv1alpha1.Finalizer)); err != nil {
		t.Errorf("protecting a WatchGroup ended with %v", err)
	}
}
