package uninstall

import (
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func TestTheWebhookConfigurationOfAnotherServerStays(t *testing.T) {
	for name, test := range map[string]struct {
		service *admissionregistrationv1.ServiceReference
		stays   bool
	}{
		"the release's Service": {service: &admissionregistrationv1.ServiceReference{Namespace: "fleet-system", Name: coordinatorName}},
		"another namespace":     {service: &admissionregistrationv1.ServiceReference{Namespace: "own", Name: coordinatorName}, stays: true},
		"another Service":       {service: &admissionregistrationv1.ServiceReference{Namespace: "fleet-system", Name: "own"}, stays: true},
		"a URL":                 {stays: true},
	} {
		config := &admissionregistrationv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "drover-watchgroup"},
			Webhooks: []admissionregistrationv1.MutatingWebhook{{ClientConfig: admissionregistrationv1.WebhookClientConfig{Service: test.service}}}}
		hook := Hook{Remover: Remover{Namespace: "fleet-system", Client: fake.NewClientBuilder().WithObjects(config).Build()}}
		for range 2 {
			if err := hook.deleteWebhookConfiguration(t.Context()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if err := hook.Client.Get(t.Context(), client.ObjectKeyFromObject(config), config); (err == nil) != test.stays {
			t.Errorf("%s: reading it gives the error %v, want that it stays: %t", name, err, test.stays)
		}
	}
}
