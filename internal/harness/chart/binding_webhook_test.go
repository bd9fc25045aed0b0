package chart

import (
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestTheWebhookForBindingsStaysInAnUpgradeAndGoesWithTheScheduler(t *testing.T) {
	c := startCluster(t)
	config := &admissionv1.ValidatingWebhookConfiguration{}
	read := func() error { return c.client.Get(t.Context(), client.ObjectKey{Name: droverScheduler}, config) }
	install := []string{"upgrade", "--install", "drover", Dir, "--reset-values"}
	for _, removal := range [][]string{
		{"upgrade", "drover", Dir, "--set", "scheduler.bindingWebhook=false"},
		{"uninstall", "drover", "--no-hooks"},
	} {
		c.helm(install...)
		c.check(read())
		config.Webhooks = []admissionv1.ValidatingWebhook{{ // without rules, so that it is never called
			Name: "bindings.drover.sh", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionv1.SideEffectClassNone),
			ClientConfig: admissionv1.WebhookClientConfig{Service: &admissionv1.ServiceReference{Namespace: system, Name: droverScheduler}},
		}}
		c.check(c.client.Update(t.Context(), config, client.FieldOwner(droverScheduler)))

		c.helm(install...)
		if err := read(); err != nil || len(config.Webhooks) != 1 {
			t.Errorf("after an upgrade: got %v and %v, want the webhook", config.Webhooks, err)
		}
		c.helm(removal...)
		if err := read(); !apierrors.IsNotFound(err) {
			t.Errorf("after helm %v: got %v, want no configuration", removal, err)
		}
	}
}
