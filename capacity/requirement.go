package capacity

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Operator compares a node label with values.
type Operator = corev1.NodeSelectorOperator

// Operators of Requirement. OperatorSame exists only in the protocol: all nodes of the need have the same value of the
// label, and if Values are given, one of them.
const (
	OperatorIn           = corev1.NodeSelectorOpIn
	OperatorNotIn        = corev1.NodeSelectorOpNotIn
	OperatorExists       = corev1.NodeSelectorOpExists
	OperatorDoesNotExist = corev1.NodeSelectorOpDoesNotExist
	OperatorGt           = corev1.NodeSelectorOpGt
	OperatorLt           = corev1.NodeSelectorOpLt
	OperatorSame         = Operator("Same")
)

// Requirement is a requirement on a node label. Values are sorted and unique in a canonical profile.
type Requirement struct {
	Key      string
	Operator Operator
	Values   []string
}

// MatchesAll reports whether a node with these labels meets every requirement. Same is ignored, as it compares nodes with each other.
func MatchesAll(reqs []Requirement, labels map[string]string) bool {
	for i := range reqs {
		if !reqs[i].Matches(labels) {
			return false
		}
	}
	return true
}

// Matches reports whether a node with these labels meets the requirement, by the scheduler's rules: a node without the label
// meets NotIn and DoesNotExist, and Gt and Lt compare integers.
func (r Requirement) Matches(labels map[string]string) bool {
	value, has := labels[r.Key]
	switch r.Operator {
	case OperatorIn:
		return has && slices.Contains(r.Values, value)
	case OperatorNotIn:
		return !has || !slices.Contains(r.Values, value)
	case OperatorExists:
		return has
	case OperatorDoesNotExist:
		return !has
	case OperatorGt, OperatorLt:
		return has && len(r.Values) == 1 && compares(value, r.Operator, r.Values[0])
	case OperatorSame:
		return true
	default:
		return false
	}
}

// compares applies Gt or Lt like the scheduler: a bound with a sign never matches, as it is not a valid label value.
func compares(label string, op Operator, bound string) bool {
	l, err := strconv.ParseInt(label, 10, 64)
	b, boundErr := strconv.ParseInt(bound, 10, 64)
	if err != nil || boundErr != nil || strings.ContainsAny(bound, "+-") {
		return false
	}
	return (op == OperatorGt && l > b) || (op == OperatorLt && l < b)
}

// String returns for example "zone In [a b]" or "gpu exists".
func (r Requirement) String() string {
	switch {
	case r.Operator == OperatorExists:
		return r.Key + " exists"
	case r.Operator == OperatorDoesNotExist:
		return r.Key + " does not exist"
	case r.Operator == OperatorSame && len(r.Values) == 0:
		return r.Key + " same"
	}
	return fmt.Sprintf("%s %s %s", r.Key, r.Operator, r.Values)
}
