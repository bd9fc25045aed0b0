package watchgroup

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
)

// The rules have only the resources whose objects are labelled. The error names refused groups, which are left out.
func TestTheWebhookIsCalledForTheGroupsResources(t *testing.T) {
	group := func(name string, resources ...lbv1alpha1.Resource) lbv1alpha1.WatchGroup {
		return lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name},
			Spec: lbv1alpha1.WatchGroupSpec{Resources: resources}}
	}
	parents := lbv1alpha1.Resource{Group: "example.com", Resource: "parents"}
	children := lbv1alpha1.Resource{Group: "example.com", Resource: "children"}
	broken := group("broken", lbv1alpha1.Resource{Resource: "secrets"})
	broken.Spec.VirtualNodes = 100_001
	config, err := WebhookConfiguration([]lbv1alpha1.WatchGroup{
		group("a", parents, children), group("b", parents, lbv1alpha1.Resource{Resource: "configmaps"}), broken,
	}, admissionregistrationv1.WebhookClientConfig{})
	if err == nil || !strings.Contains(err.Error(), "ns/broken") || !strings.Contains(err.Error(), "100001") {
		t.Errorf("the broken group ended with %v", err)
	}
	var got []string
	for _, r := range config.Webhooks[0].Rules {
		got = append(got, fmt.Sprint(r.Operations, r.APIGroups, r.Resources))
	}
	if want := "[CREATE] [] [configmaps]; [CREATE] [example.com] [children parents]"; strings.Join(got, "; ") != want {
		t.Errorf("the rules are %s, want %s", strings.Join(got, "; "), want)
	}
	config, err = WebhookConfiguration(nil, admissionregistrationv1.WebhookClientConfig{})
	if err != nil || len(config.Webhooks) != 0 {
		t.Errorf("without groups there are webhooks %v (%v)", config.Webhooks, err)
	}
}

// Objects are labelled later while the webhook's configuration lacks their resource, or the authority of the
// webhook's certificate. A condition of the group reports this, with the command to fix it.
func TestAGroupWithoutAWebhookIsReported(t *testing.T) {
	e := deploy(t, all, nil)
	wants := func(what string, status metav1.ConditionStatus, parts ...string) {
		t.Helper()
		eventually(t, what, func() string {
			c := meta.FindStatusCondition(e.status().Conditions, lbv1alpha1.ConditionLabelledLate)
			if c == nil || c.Status != status {
				return fmt.Sprint(c)
			}
			for _, part := range parts {
				if !strings.Contains(c.Message, part) {
					return fmt.Sprintf("%q does not mention %s", c.Message, part)
				}
			}
			return ""
		})
	}
	config := &admissionregistrationv1.MutatingWebhookConfiguration{}
	edit := func(change func(*admissionregistrationv1.MutatingWebhook)) {
		t.Helper()
		if err := e.c.Get(t.Context(), client.ObjectKey{Name: WebhookConfigurationName}, config); err != nil {
			t.Fatal(err)
		}
		change(&config.Webhooks[0])
		if err := e.c.Update(t.Context(), config); err != nil {
			t.Fatal(err)
		}
	}
	wants("the webhook is called", metav1.ConditionFalse)
	edit(func(w *admissionregistrationv1.MutatingWebhook) { w.Rules[0].Resources = []string{"parents"} })
	wants("a resource is missing", metav1.ConditionTrue, "children.example.com", webhookCommand)
	authority := config.Webhooks[0].ClientConfig.CABundle
	edit(func(w *admissionregistrationv1.MutatingWebhook) {
		w.Rules[0].Resources = []string{"parents", "children"}
		w.ClientConfig.CABundle = bytes.TrimSpace(apiServer.CAData)
	})
	wants("another authority is named", metav1.ConditionTrue, "x509", webhookCommand)
	edit(func(w *admissionregistrationv1.MutatingWebhook) { w.ClientConfig.CABundle = authority })
	wants("all is well again", metav1.ConditionFalse)
	if err := e.c.Delete(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	wants("there is no webhook", metav1.ConditionTrue, "parents.example.com, children.example.com", webhookCommand)
}
