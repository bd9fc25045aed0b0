package capacity

import (
	"testing"
)

func TestRequirementMatches(t *testing.T) {
	labels := map[string]string{"zone": "a", "gen": "5", "empty": ""}
	for name, tc := range map[string]struct {
		r    Requirement
		want bool
	}{
		"In":                        {Requirement{"zone", OperatorIn, []string{"b", "a"}}, true},
		"In, other value":           {Requirement{"zone", OperatorIn, []string{"b"}}, false},
		"In, no label":              {Requirement{"rack", OperatorIn, []string{"a"}}, false},
		"In, no label, empty value": {Requirement{"rack", OperatorIn, []string{""}}, false},
		"In, empty label":           {Requirement{"empty", OperatorIn, []string{""}}, true},
		"NotIn":                     {Requirement{"zone", OperatorNotIn, []string{"b"}}, true},
		"NotIn, this value":         {Requirement{"zone", OperatorNotIn, []string{"a"}}, false},
		"NotIn, no label":           {Requirement{"rack", OperatorNotIn, []string{"a"}}, true},
		"Exists":                    {Requirement{"empty", OperatorExists, nil}, true},
		"Exists, no label":          {Requirement{"rack", OperatorExists, nil}, false},
		"DoesNotExist":              {Requirement{"rack", OperatorDoesNotExist, nil}, true},
		"DoesNotExist, label":       {Requirement{"zone", OperatorDoesNotExist, nil}, false},
		"Gt":                        {Requirement{"gen", OperatorGt, []string{"4"}}, true},
		"Gt, equal":                 {Requirement{"gen", OperatorGt, []string{"5"}}, false},
		"Gt, compared as numbers":   {Requirement{"gen", OperatorGt, []string{"40"}}, false},
		"Lt":                        {Requirement{"gen", OperatorLt, []string{"40"}}, true},
		"Gt, label is not a number": {Requirement{"zone", OperatorGt, []string{"1"}}, false},
		"Gt, bound is not a number": {Requirement{"gen", OperatorGt, []string{"x"}}, false},
		"Gt, no label":              {Requirement{"rack", OperatorGt, []string{"1"}}, false},
		"Gt, bound with a sign":     {Requirement{"gen", OperatorGt, []string{"-1"}}, false},
		"Gt, no bound":              {Requirement{"gen", OperatorGt, nil}, false},
		"Same is ignored":           {Requirement{"rack", OperatorSame, nil}, true},
		"an unknown operator":       {Requirement{"zone", "Near", []string{"a"}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			if got := tc.r.Matches(labels); got != tc.want {
				t.Errorf("%s matches %v: %v, want %v", tc.r, labels, got, tc.want)
			}
			if got := MatchesAll([]Requirement{{"zone", OperatorExists, nil}, tc.r}, labels); got != tc.want {
				t.Errorf("with another that is met: %v, want %v", got, tc.want)
			}
		})
	}
}
