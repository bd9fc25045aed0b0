// Package checks reads the parameters of Drover's AdmissionChecks, and writes their condition Active. It knows no workloads.
// Start reading at Read, then at Check.Active.
package checks

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// ControllerName is the spec.controllerName of Drover's AdmissionChecks.
const ControllerName = "fleet.lucy.sh/available-capacity"

// Check is an AdmissionCheck of our controller with its parameters.
type Check struct {
	Object *kueue.AdmissionCheck
	Config fleetv1alpha1.CapacityCheckConfigSpec
	// Problem is why the parameters are invalid.
	Problem string
	// fixedNodes is set by LimitToFixedNodes.
	fixedNodes bool
}

// LimitToFixedNodes adapts the check to a cluster without Drover's autoscaler. No autoscaler would serve the requests of mode Provision there.
func (k *Check) LimitToFixedNodes() {
	k.fixedNodes = true
	k.Config.Mode = fleetv1alpha1.CapacityCheckHint
}

// Read reads the parameters of an AdmissionCheck.
func Read(ctx context.Context, reader client.Reader, object *kueue.AdmissionCheck) (*Check, error) {
	config, problem, err := readParameters(ctx, reader, object.Spec.Parameters)
	if err != nil {
		return nil, fmt.Errorf("reading the parameters of AdmissionCheck %s: %w", object.Name, err)
	}
	return &Check{Object: object, Config: config, Problem: problem}, nil
}

// readParameters reads a check's configuration. An invalid reference is returned as a problem of the check, not as an error of the pass.
func readParameters(ctx context.Context, reader client.Reader, ref *kueue.AdmissionCheckParametersReference,
) (spec fleetv1alpha1.CapacityCheckConfigSpec, problem string, err error) {
	var config fleetv1alpha1.CapacityCheckConfig
	switch {
	case ref == nil:
	case ref.APIGroup != fleetv1alpha1.GroupName || ref.Kind != "CapacityCheckConfig":
		problem = fmt.Sprintf("parameters: %s %q of group %q is not a CapacityCheckConfig of group %s",
			ref.Kind, ref.Name, ref.APIGroup, fleetv1alpha1.GroupName)
	default:
		err = reader.Get(ctx, client.ObjectKey{Name: ref.Name}, &config)
		if apierrors.IsNotFound(err) {
			problem = fmt.Sprintf("parameters: there is no CapacityCheckConfig %q", ref.Name)
			err = nil
		}
	}
	if problem != "" {
		// The configured value is unknown, and the default could end reservations early.
		config.Spec.PromiseTimeout = &metav1.Duration{Duration: 24 * time.Hour}
	}
	return config.Spec.WithDefaults(), problem, err
}
