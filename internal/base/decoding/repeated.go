package decoding

import (
	"fmt"

	yamlv3 "go.yaml.in/yaml/v3"
)

// repeatedKey is a key of a YAML mapping that replaces an earlier value.
type repeatedKey struct {
	name string
	line int
}

// findRepeatedKeys skips a key that repeats the same text, as the labels of many charts do. firstLine is the document's line in its file.
func findRepeatedKeys(node *yamlv3.Node, firstLine int) (found []repeatedKey) {
	for _, child := range node.Content {
		found = append(found, findRepeatedKeys(child, firstLine)...)
	}
	if node.Kind != yamlv3.MappingNode {
		return found
	}
	values := map[string]*yamlv3.Node{}
	for i := 0; i+1 < len(node.Content); i += 2 {
		key := node.Content[i]
		value := node.Content[i+1]
		earlier := values[key.Value]
		if earlier != nil && key.Value != "<<" && !isSameText(earlier, value) { // each << merges a further mapping
			found = append(found, repeatedKey{name: key.Value, line: firstLine + key.Line - 1})
		}
		values[key.Value] = value
	}
	return found
}

func isSameText(a, b *yamlv3.Node) bool {
	return a.Kind == yamlv3.ScalarNode && b.Kind == yamlv3.ScalarNode && a.Value == b.Value
}

// Overwritten returns a warning if repeated keys hide values in the file's YAML, or else nil. It names the first of these keys.
func (m *Manifests) Overwritten() error {
	if len(m.repeated) == 0 {
		return nil
	}
	first := m.repeated[0]
	more := ""
	if len(m.repeated) > 1 {
		more = fmt.Sprintf("; the file has %d such keys", len(m.repeated))
	}
	return fmt.Errorf("%s, line %d: the key %q is repeated, and only its last value counts%s", m.File, first.line, first.name, more)
}
