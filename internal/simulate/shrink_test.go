package simulate

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// shrink removes parts of a scenario file for as long as it still has a finding of the kind. It returns the rest, with its findings.
func (p *property) shrink(t *testing.T, file, kind string) (rest string, findings []finding) {
	var tree map[string]any
	if err := yaml.Unmarshal([]byte(file), &tree); err != nil {
		t.Fatal(err)
	}
	shows := func() bool {
		scenario, err := Parse([]byte(fileOf(tree)))
		if err != nil {
			return false
		}
		v, err := p.judge(t.Context(), scenario)
		if err != nil || !hasKind(v.findings, kind) {
			return false
		}
		findings = v.findings
		return true
	}
	if !shows() {
		t.Fatalf("the finding %s is lost when the file is written again:\n%s", kind, fileOf(tree))
	}
	for before := ""; before != fileOf(tree); {
		before = fileOf(tree)
		// Whole workloads first: the events of one are valid only together.
		events := tree["events"].([]any)
		for _, created := range events {
			if name, ok := workloadOf(created, "create"); ok {
				all := tree["events"].([]any)
				tree["events"] = slices.DeleteFunc(slices.Clone(all), func(e any) bool {
					other, _ := workloadOf(e, "create", "scale", "rollout", "delete")
					return other == name
				})
				if !shows() {
					tree["events"] = all
				}
			}
		}
		prune(tree, shows)
	}
	return fileOf(tree), findings
}

func workloadOf(event any, actions ...string) (name string, ok bool) {
	for _, action := range actions {
		if fields, ok := event.(map[string]any)[action].(map[string]any); ok {
			return fields["name"].(string), true
		}
	}
	return "", false
}

// essential are the fields without which a scenario would be invalid, or would show something else.
var essential = strings.Fields("seed until nodes id scheduler name cost allocatable domains at cluster containers labels labelSelector selector " +
	"matchExpressions topologyKey maxSkew whenUnsatisfiable instanceType apiVersion metadata provisioner volumeBindingMode accessModes storageClassName")

// prune removes each field and element below an object, and lowers the replicas, where shows remains true.
func prune(object map[string]any, shows func() bool) {
	try := func(key string, value any) bool {
		before := object[key]
		object[key] = value
		if value == nil {
			delete(object, key)
		}
		if shows() {
			return true
		}
		object[key] = before
		return false
	}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		if key == "containers" || slices.Contains(essential, key) || (key != "create" && key != "template" && try(key, nil)) {
			continue
		}
		switch value := object[key].(type) {
		case float64:
			for key == "replicas" && value > 1 && try(key, value-1) {
				value--
			}
		case map[string]any:
			prune(value, shows)
		case []any:
			for i := len(value) - 1; i >= 0; i-- {
				if fewer := slices.Delete(slices.Clone(value), i, i+1); try(key, fewer) {
					value = fewer
				} else if element, ok := value[i].(map[string]any); ok {
					prune(element, shows)
				}
			}
		}
	}
}

// plainString matches the strings of JSON that need no quotes in YAML.
var plainString = regexp.MustCompile(`"([a-zA-Z][\w./-]+|[a-c]|\d+[a-zA-Z]+)"`)

// fileOf writes a scenario with one line for each offering, cluster and event.
func fileOf(tree map[string]any) string {
	flow := func(value any) string {
		data, err := json.Marshal(value)
		must(err)
		return plainString.ReplaceAllString(strings.NewReplacer(`":`, `": `, `,`, `, `, `"true"`, `'true'`).Replace(string(data)), "$1")
	}
	var file strings.Builder
	order := []string{"seed", "until", "policy", "offerings", "nodes", "clusters", "events"}
	for _, key := range slices.SortedFunc(maps.Keys(tree), func(a, b string) int { return cmp.Compare(slices.Index(order, a), slices.Index(order, b)) }) {
		list, isList := tree[key].([]any)
		if !isList {
			file.WriteString(key + ": " + flow(tree[key]) + "\n")
			continue
		}
		file.WriteString(key + ":\n")
		for _, element := range list {
			file.WriteString("- " + flow(element) + "\n")
		}
	}
	return file.String()
}
