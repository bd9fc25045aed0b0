package devices

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// MaxClaims bounds the result of EncodeClaims, as the schema of CapacityRequest does.
const MaxClaims = 32 << 10

// EncodeClaims returns the field claims of a CapacityRequest.
func EncodeClaims(claims []*resourcev1.ResourceClaim) string {
	specs := make([]resourcev1.DeviceClaim, len(claims))
	for i, claim := range claims {
		specs[i] = resourcev1.DeviceClaim{Requests: claim.Spec.Devices.Requests, Constraints: claim.Spec.Devices.Constraints}
	}
	text, err := json.Marshal(specs)
	if err != nil || len(text) > MaxClaims {
		return ""
	}
	return string(text)
}

// DecodeClaims is the inverse of EncodeClaims. The claims are named by their position, from 1.
func DecodeClaims(text string) ([]*resourcev1.ResourceClaim, error) {
	if text == "" {
		return nil, errors.New("the requests of the claims take more than 32 KiB")
	}
	var specs []resourcev1.DeviceClaim
	if err := decode([]byte(text), &specs); err != nil {
		return nil, fmt.Errorf("devices.claims: %w", err)
	}
	claims := make([]*resourcev1.ResourceClaim, len(specs))
	for i := range specs {
		if err := CheckClaim(&specs[i]); err != nil {
			return nil, fmt.Errorf("devices.claims[%d].%w", i, err)
		}
		claims[i] = &resourcev1.ResourceClaim{Spec: resourcev1.ResourceClaimSpec{Devices: specs[i]}}
		claims[i].Name = fmt.Sprint(i + 1)
	}
	return claims, nil
}

// CheckClaim checks what the allocator assumes of a claim, as the API server does for a ResourceClaim.
func CheckClaim(claim *resourcev1.DeviceClaim) error {
	for i := range claim.Requests {
		r := &claim.Requests[i]
		if (r.Exactly != nil) == (len(r.FirstAvailable) > 0) {
			return fmt.Errorf("requests[%d]: %q: must have either exactly or firstAvailable", i, r.Name)
		}
		for _, a := range Alternatives(r) {
			if err := CheckSelectors(a.Selectors); err != nil {
				return fmt.Errorf("requests[%d].%w", i, err)
			}
		}
	}
	return nil
}

// CheckSelectors is CheckClaim for the selectors of a request or a class.
func CheckSelectors(selectors []resourcev1.DeviceSelector) error {
	for i, s := range selectors {
		if s.CEL == nil {
			return fmt.Errorf("selectors[%d].cel: null: must have an expression", i)
		}
	}
	return nil
}

// Alternatives returns the alternatives of a request, in order of preference. That of an exact request has no name.
func Alternatives(r *resourcev1.DeviceRequest) []resourcev1.DeviceSubRequest {
	if e := r.Exactly; e != nil {
		return []resourcev1.DeviceSubRequest{{DeviceClassName: e.DeviceClassName, Selectors: e.Selectors,
			AllocationMode: e.AllocationMode, Count: e.Count, Capacity: e.Capacity, Tolerations: e.Tolerations}}
	}
	return r.FirstAvailable
}

// annotation carries the claims in a copy of a pod, so that all who compute a profile from the pod get them. It is never stored.
const annotation = fleetv1alpha1.GroupName + "/device-claims"

// SetClaims makes ClaimsOf return the claims, which may be nil. It does not modify the pod's map of annotations.
func SetClaims(pod *corev1.Pod, claims *fleetv1alpha1.DeviceClaims) {
	annotations := make(map[string]string, len(pod.Annotations)+1)
	maps.Copy(annotations, pod.Annotations)
	delete(annotations, annotation)
	if claims != nil {
		text, _ := json.Marshal(claims) // it has only texts and numbers
		annotations[annotation] = string(text)
	}
	pod.Annotations = annotations
}

// ClaimsOf returns what SetClaims has set; nil if there is nothing.
func ClaimsOf(pod *corev1.Pod) *fleetv1alpha1.DeviceClaims {
	if len(pod.Spec.ResourceClaims) == 0 {
		return nil
	}
	text, set := pod.Annotations[annotation]
	if !set {
		return nil
	}
	claims := &fleetv1alpha1.DeviceClaims{}
	if json.Unmarshal([]byte(text), claims) != nil {
		return nil
	}
	return claims
}
