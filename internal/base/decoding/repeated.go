package decoding

import (
	"fmt"
	"slices"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
)

// repeatedKey is a key of a YAML mapping that replaces an earlier value. The conversion to JSON hides it from the strict decoder.
type repeatedKey struct {
	// path has steps like ".spec" and "[0]".
	path  []string
	line  int
	value *yamlv3.Node
}

// findRepeatedKeys skips a key that repeats the same value, as the labels of many charts do. firstLine is the document's line in its file.
func findRepeatedKeys(node *yamlv3.Node, firstLine int) (found []repeatedKey) {
	values := map[string]*yamlv3.Node{}
	for i, child := range node.Content {
		if node.Kind == yamlv3.SequenceNode {
			for _, inner := range findRepeatedKeys(child, firstLine) {
				found = append(found, inner.below(fmt.Sprintf("[%d]", i)))
			}
			continue
		}
		if i%2 == 0 {
			continue
		}
		key := node.Content[i-1]
		for _, inner := range findRepeatedKeys(child, firstLine) {
			found = append(found, inner.below("."+key.Value))
		}
		earlier := values[key.Value]
		if earlier != nil && key.Value != "<<" && !isSame(earlier, child) { // each << merges a further mapping
			found = append(found, repeatedKey{path: []string{"." + key.Value}, line: firstLine + key.Line - 1, value: child})
		}
		values[key.Value] = child
	}
	return found
}

func (k repeatedKey) below(step string) repeatedKey {
	k.path = slices.Insert(k.path, 0, step)
	return k
}

func isSame(a, b *yamlv3.Node) bool {
	return a.Kind == b.Kind && a.Value == b.Value && slices.EqualFunc(a.Content, b.Content, isSame)
}

// byItem returns the repeated keys in the items of a list by the item's step, and the list's own keys by the empty step.
func byItem(keys []repeatedKey) map[string][]repeatedKey {
	items := map[string][]repeatedKey{}
	for _, key := range keys {
		if len(key.path) > 1 && key.path[0] == ".items" {
			key.path = key.path[1:]
		}
		item := ""
		if strings.HasPrefix(key.path[0], "[") {
			item = key.path[0]
			key.path = key.path[1:]
		}
		items[item] = append(items[item], key)
	}
	return items
}

func (k repeatedKey) mistake() Mistake {
	path := strings.TrimPrefix(strings.Join(k.path, ""), ".")
	var value any
	_ = k.value.Decode(&value) // without it, the message has no value
	return Mistake{Path: path, message: fmt.Sprintf("duplicate field %q%s in line %d", path, withValue(path, value), k.line)}
}

// RepeatedKeys returns the keys of an object in YAML that hide an earlier value. Unmarshal finds those in JSON.
func (o *Object) RepeatedKeys() (mistakes []Mistake) {
	for _, key := range o.repeated {
		mistakes = append(mistakes, key.mistake())
	}
	return mistakes
}
