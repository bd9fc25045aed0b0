package booking

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// ConfigOf returns the ProvisioningRequestConfig of an AdmissionCheck. It is empty if the check makes no ProvisioningRequests.
func ConfigOf(ctx context.Context, reader client.Reader, name string) (none kueue.ProvisioningRequestConfigSpec, err error) {
	var check kueue.AdmissionCheck
	if err := reader.Get(ctx, client.ObjectKey{Name: name}, &check); err != nil {
		return none, fmt.Errorf("reading AdmissionCheck %s: %w", name, err)
	}
	if check.Spec.ControllerName != kueue.ProvisioningRequestControllerName || check.Spec.Parameters == nil {
		return none, nil
	}
	var config kueue.ProvisioningRequestConfig
	if err := reader.Get(ctx, client.ObjectKey{Name: check.Spec.Parameters.Name}, &config); err != nil {
		return none, fmt.Errorf("reading ProvisioningRequestConfig %s: %w", check.Spec.Parameters.Name, err)
	}
	return config.Spec, nil
}
