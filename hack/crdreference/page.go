package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

type schema = apiextensionsv1.JSONSchemaProps

const intro = `# Custom resources

<!-- Do not edit: make generate writes this page from the CRDs, whose texts are the comments in api/. -->

[The concepts](concepts.md#the-three-objects) show examples. In a cluster, ` + "`kubectl explain capacityrequest.spec`" + ` prints the same texts.
A *required* field has to be set if its parent is set. [The CRDs](../manifests/chart/crd) also have the patterns of valid names.
`

// page has an overview, and a table of all fields for each version of each CRD.
func page(crds []apiextensionsv1.CustomResourceDefinition) string {
	overview := "\n| kind | apiVersion | scope | names for kubectl |\n|---|---|---|---|\n"
	var sections string
	for _, crd := range crds {
		names := crd.Spec.Names
		sections += "\n## " + names.Kind + "\n"
		for _, version := range crd.Spec.Versions {
			apiVersion := crd.Spec.Group + "/" + version.Name
			overview += fmt.Sprintf("| [%s](#%s) | `%s` | %s | %s |\n", names.Kind, strings.ToLower(names.Kind), apiVersion, crd.Spec.Scope,
				codeList(append([]string{names.Plural}, names.ShortNames...)))
			sections += section(apiVersion, *version.Schema.OpenAPIV3Schema)
		}
	}
	return intro + overview + sections
}

func section(apiVersion string, root schema) string {
	root.Properties = maps.Clone(root.Properties)
	for _, common := range []string{"apiVersion", "kind", "metadata"} {
		delete(root.Properties, common)
	}
	text := strings.Join(append([]string{prose(root.Description)}, validations(root)...), " ")
	return fmt.Sprintf("\n%s\n\n| field of `%s` | type | meaning |\n|---|---|---|\n%s", text, apiVersion, rows("", root))
}

// rows describes the fields of an object, each followed by its own fields.
func rows(prefix string, object schema) string {
	var text string
	for _, name := range slices.Sorted(maps.Keys(object.Properties)) {
		field := object.Properties[name]
		kind := typeOf(field)
		if slices.Contains(object.Required, name) {
			kind += ", required"
		}
		meaning := prose(field.Description)
		if rules := rulesOf(field); len(rules) > 0 {
			meaning = strings.TrimPrefix(meaning+"<br>"+strings.Join(rules, " "), "<br>")
		}
		text += fmt.Sprintf("| `%s` | %s | %s |\n", prefix+name, kind, meaning)
		suffix, element := elementOf(field)
		text += rows(prefix+name+suffix+".", element)
	}
	return text
}

// elementOf returns the innermost element of lists and maps, and the path to it. Any other schema is its own element.
func elementOf(s schema) (path string, element schema) {
	switch {
	case s.Items != nil:
		path, element = elementOf(*s.Items.Schema)
		return "[]" + path, element
	case isMap(s):
		path, element = elementOf(*s.AdditionalProperties.Schema)
		return ".*" + path, element
	}
	return "", s
}

func isMap(s schema) bool {
	return s.AdditionalProperties != nil && s.AdditionalProperties.Schema != nil
}

func typeOf(s schema) string {
	switch {
	case s.Items != nil:
		return "list of " + typeOf(*s.Items.Schema)
	case isMap(s):
		return "map of " + typeOf(*s.AdditionalProperties.Schema)
	case s.XIntOrString:
		return "integer or string"
	case s.Format == "date-time":
		return "time"
	}
	return s.Type
}

// rulesOf returns the default and the limits of a field, as sentences.
func rulesOf(s schema) (rules []string) {
	if s.Default != nil && string(s.Default.Raw) != "{}" {
		rules = append(rules, "Default: "+jsonList(*s.Default)+".")
	}
	_, element := elementOf(s)
	if len(element.Enum) > 0 {
		rules = append(rules, "Values: "+jsonList(element.Enum...)+".")
	}
	rules = slices.Concat(rules, limit("Minimum: %v.", s.Minimum), limit("Maximum: %v.", s.Maximum), limit("Maximum length: %v.", s.MaxLength),
		limit("Minimum items: %v.", s.MinItems), limit("Maximum items: %v.", s.MaxItems), limit("Maximum entries: %v.", s.MaxProperties), validations(s))
	if s.Items != nil || isMap(s) {
		rules = append(rules, validations(element)...)
	}
	return rules
}

func limit[T int64 | float64](format string, value *T) []string {
	if value == nil {
		return nil
	}
	return []string{fmt.Sprintf(format, *value)}
}

// validations returns the messages of the CEL rules.
func validations(s schema) (rules []string) {
	for _, rule := range s.XValidations {
		if rule.Message != "" {
			rules = append(rules, "Rule: "+prose(strings.TrimSpace(strings.TrimPrefix(rule.FieldPath, ".")+" "+rule.Message))+".")
		}
	}
	return slices.Compact(rules) // rules may share a message
}

func jsonList(values ...apiextensionsv1.JSON) string {
	var texts []string
	for _, value := range values {
		text := string(value.Raw)
		if text != `""` {
			text = strings.Trim(text, `"`)
		}
		texts = append(texts, text)
	}
	return codeList(texts)
}

func codeList(texts []string) string { return "`" + strings.Join(texts, "`, `") + "`" }

var escapes = strings.NewReplacer("|", `\|`, "<", "&lt;", "*", `\*`)

// prose makes a text fit into the cell of a table.
func prose(text string) string { return escapes.Replace(strings.Join(strings.Fields(text), " ")) }
