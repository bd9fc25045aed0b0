package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// compareRules returns the new CEL rules of a schema that may refuse an object of the release. A rule is known to be harmless if it has all
// alternatives of a released rule, or if it holds without a new field.
func compareRules(name string, before, now schema) (changes []change) {
	for _, rule := range rules(now) {
		is := alternatives(rule)
		relaxes := func(old string) bool {
			return !slices.ContainsFunc(alternatives(old), func(a string) bool { return !slices.Contains(is, a) })
		}
		unset := func(alternative string) bool { return isNewFieldUnset(alternative, before, now) }
		if !slices.ContainsFunc(rules(before), relaxes) && !slices.ContainsFunc(is, unset) {
			changes = append(changes, change{name: name, what: "new rule " + rule, reviewable: true})
		}
	}
	return changes
}

func rules(s schema) (texts []string) {
	for _, v := range list(s["x-kubernetes-validations"]) {
		texts = append(texts, strings.Join(strings.Fields(fmt.Sprint(object(v)["rule"])), " "))
	}
	return texts
}

// tokens are the strings and operators of CEL that decide how an expression is grouped.
var tokens = regexp.MustCompile(`'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|\|\||[][(){}?]`)

// alternatives splits a rule at each || that is its outermost operator.
func alternatives(rule string) (parts []string) {
	depth := 0
	start := 0
	for _, at := range tokens.FindAllStringIndex(rule, -1) {
		switch token := rule[at[0]:at[1]]; {
		case strings.Contains("([{", token):
			depth++
		case strings.Contains(")]}", token):
			depth--
		case token == "?" && depth == 0:
			return []string{rule}
		case token == "||" && depth == 0:
			parts = append(parts, strings.TrimSpace(rule[start:at[0]]))
			start = at[1]
		}
	}
	return append(parts, strings.TrimSpace(rule[start:]))
}

var notHas = regexp.MustCompile(`^!has\((?:self|oldSelf)\.([\w.]+)\)$`)

// isNewFieldUnset tells whether an expression is !has(self.field), for a new field without a default.
func isNewFieldUnset(expression string, before, now schema) bool {
	match := notHas.FindStringSubmatch(expression)
	if match == nil {
		return false
	}
	for field := range strings.SplitSeq(match[1], ".") {
		before = object(object(before["properties"])[field])
		now = object(object(now["properties"])[field])
	}
	return before == nil && now["default"] == nil
}
