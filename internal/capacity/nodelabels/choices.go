package nodelabels

import (
	"slices"
	"strconv"

	"github.com/drover-sh/drover/capacity"
)

// For returns the labels that have to get another value so that a node meets all of wanted. Only labels with a key in choices change, and
// the new value meets all choices with that key. A label is never removed. If there are no such values, ok is false.
func For(labels map[string]string, choices, wanted []capacity.Requirement) (changed map[string]string, ok bool) {
	for _, w := range wanted {
		if _, done := changed[w.Key]; done || w.Matches(labels) {
			continue
		}
		value, found := valueFor(w.Key, choices, wanted)
		if !found {
			return nil, false
		}
		if changed == nil {
			changed = map[string]string{}
		}
		changed[w.Key] = value
	}
	return changed, true
}

func valueFor(key string, choices, wanted []capacity.Requirement) (value string, found bool) {
	if !slices.ContainsFunc(choices, func(r capacity.Requirement) bool { return r.Key == key }) {
		return "", false
	}
	rules := slices.DeleteFunc(slices.Concat(wanted, choices), func(r capacity.Requirement) bool { return r.Key != key })
	for _, value := range candidates(rules) {
		if capacity.MatchesAll(rules, map[string]string{key: value}) {
			return value, true
		}
	}
	return "", false
}

// candidates returns values of which one meets the rules, if any value does. Without a list of allowed values, these are the smallest numbers
// above the lower bound: one more than the rules exclude.
func candidates(rules []capacity.Requirement) []string {
	var first int64
	excluded := 0
	for _, r := range rules {
		switch {
		case r.Operator == capacity.OperatorIn:
			return slices.Sorted(slices.Values(r.Values))
		case r.Operator == capacity.OperatorNotIn:
			excluded += len(r.Values)
		case r.Operator == capacity.OperatorGt && len(r.Values) == 1:
			if bound, err := strconv.ParseInt(r.Values[0], 10, 64); err == nil {
				first = max(first, bound+1)
			}
		}
	}
	var values []string
	// The second condition ends the loop at an overflow.
	for n := first; len(values) <= excluded && n >= 0; n++ {
		values = append(values, strconv.FormatInt(n, 10))
	}
	return values
}
