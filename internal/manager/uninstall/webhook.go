package uninstall

import (
	"context"
	"fmt"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding/watchgroup"
)

// deleteWebhookConfiguration deletes the configuration of the coordinator's webhook, which is no part of the release. It stays if it calls
// another server than the release's Service.
func (h *Hook) deleteWebhookConfiguration(ctx context.Context) error {
	const name = watchgroup.WebhookConfigurationName
	var config admissionregistrationv1.MutatingWebhookConfiguration
	err := h.Client.Get(ctx, client.ObjectKey{Name: name}, &config)
	if err == nil && !slices.ContainsFunc(config.Webhooks, h.callsAnotherServer) {
		err = h.Client.Delete(ctx, &config)
	}
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("deleting MutatingWebhookConfiguration %s: %w", name, err)
	}
	return nil
}

func (h *Hook) callsAnotherServer(webhook admissionregistrationv1.MutatingWebhook) bool {
	service := webhook.ClientConfig.Service
	return service == nil || service.Namespace != h.Namespace || service.Name != coordinatorName
}
