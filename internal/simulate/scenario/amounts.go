package scenario

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/drover-sh/drover/internal/base/decoding"
)

// amountFields are the resource lists that become requests, or the room of a node. Each has the lists beside it whose amounts come first.
var amountFields = map[string][]string{
	"allocatable":    nil,
	"default":        {"defaultRequest"},
	"defaultRequest": nil,
	"limits":         {"requests"},
	"max":            {"defaultRequest", "default"},
	"overhead":       nil,
	"podFixed":       nil,
	"requests":       nil,
}

// CheckAmounts refuses the amounts in an object or a scenario that do not fit into an int64. It reads the JSON, because a Quantity
// silently lowers an amount such as 16Ei.
func CheckAmounts(data []byte) error {
	var content any
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&content); err != nil {
		return err
	}
	return checkAmounts(nil, content).ToAggregate()
}

func checkAmounts(path *field.Path, content any) (errs field.ErrorList) {
	switch parent := content.(type) {
	case []any:
		for i, item := range parent {
			errs = append(errs, checkAmounts(path.Index(i), item)...)
		}
	case fields:
		for _, name := range slices.Sorted(maps.Keys(parent)) {
			if _, hasAmounts := amountFields[name]; hasAmounts {
				errs = append(errs, checkResourceList(path.Child(name), parent, name)...)
			}
			errs = append(errs, checkAmounts(path.Child(name), parent[name])...)
		}
	}
	return errs
}

func checkResourceList(path *field.Path, parent fields, list string) (errs field.ErrorList) {
	amounts, _ := parent[list].(fields)
	for _, name := range slices.Sorted(maps.Keys(amounts)) {
		overridden := slices.ContainsFunc(amountFields[list], func(other string) bool {
			first, _ := parent[other].(fields)
			return first[name] != nil
		})
		if text := fmt.Sprint(amounts[name]); !overridden && isTooLarge(corev1.ResourceName(name), text) {
			errs = append(errs, field.Invalid(path.Key(name), text, "is too large to count"))
		}
	}
	return errs
}

func isTooLarge(name corev1.ResourceName, text string) bool {
	amount, _ := decoding.ParseQuantity(text) // zero if it is no quantity, which the decoder reports
	switch name {
	case corev1.ResourceStorage: // claims on elastic file systems ask for 8Ei, and take no room on a node
		return false
	case corev1.ResourceCPU:
		return amount.CmpInt64(math.MaxInt64/1000) > 0
	default:
		return amount.CmpInt64(math.MaxInt64) >= 0
	}
}
