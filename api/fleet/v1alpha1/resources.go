package v1alpha1

import (
	"encoding/json"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// ResourceList maps resource names to positive quantities, at most 15: with more, the API server refuses the cost of the rules. The rules
// compare quantities as strings because CEL's function quantity() takes hours for a large exponent.
//
// +kubebuilder:validation:MaxProperties=15
// +kubebuilder:validation:XValidation:rule="self.all(k, size(k) > 0 && size(k) <= 317)",message="a resource name must have 1 to 317 characters"
// +kubebuilder:validation:XValidation:rule="self.all(k, !string(self[k]).startsWith('-'))",message="every quantity must be positive"
// +kubebuilder:validation:XValidation:rule="self.all(k, string(self[k]) != '0')",message="every quantity must be positive"
// +kubebuilder:validation:XValidation:rule="self.all(k, !string(self[k]).matches('e...'))",message="a quantity's exponent must have at most two digits"
// +kubebuilder:validation:XValidation:rule="self.all(k, !string(self[k]).matches('E...'))",message="a quantity's exponent must have at most two digits"
type ResourceList map[corev1.ResourceName]resource.Quantity

// UnmarshalJSON uses ParseQuantity: objects may have been stored before the schema refused large exponents, and every client that lists them
// would hang.
func (l *ResourceList) UnmarshalJSON(data []byte) error {
	var texts map[corev1.ResourceName]json.RawMessage
	if err := json.Unmarshal(data, &texts); err != nil || texts == nil {
		return err
	}
	list := make(ResourceList, len(texts))
	for name, text := range texts {
		if string(text) == "null" { // zero, as for a Quantity
			list[name] = resource.Quantity{}
			continue
		}
		q, err := ParseQuantity(strings.Trim(string(text), `"`))
		if err != nil {
			return err
		}
		list[name] = q
	}
	*l = list
	return nil
}

// MaxExponent is larger than the exponent of any quantity that fits into an int64. Arithmetic on a Quantity takes time and memory that grow
// with its exponent: hours, for an exponent of nine digits.
const MaxExponent = 30

// ParseQuantity is resource.ParseQuantity for untrusted text. It limits the exponent to MaxExponent, which does not change an amount of
// ordinary length once it is rounded up to a whole unit and limited to an int64.
func ParseQuantity(text string) (resource.Quantity, error) {
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		// Atoi returns the nearest int if the number is out of range, and 0 for text that is not a number, as in "1Ei".
		if n, _ := strconv.Atoi(text[at+1:]); n > MaxExponent || n < -MaxExponent {
			text = text[:at+1] + strconv.Itoa(min(max(n, -MaxExponent), MaxExponent))
		}
	}
	return resource.ParseQuantity(text)
}
