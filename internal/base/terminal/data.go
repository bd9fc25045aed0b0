package terminal

import (
	"bytes"
	"encoding/json"
	"fmt"

	"go.yaml.in/yaml/v3"
	sigsyaml "sigs.k8s.io/yaml"
)

// JSON replaces the unsafe characters in encoded JSON by escape sequences such as \u202e. encoding/json escapes only some of them.
func JSON(data []byte) []byte { return escapeInQuotes(data) }

// MarshalYAML is Marshal of sigs.k8s.io/yaml, followed by YAML. That function alone fails for some control characters, and changes others.
func MarshalYAML(value any) ([]byte, error) {
	data, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	data, err = sigsyaml.JSONToYAML(JSON(data))
	if err != nil {
		return nil, err
	}
	return YAML(data)
}

// YAML returns a document with the same values, in which each string with unsafe characters has double quotes and escape sequences.
// A document without such strings stays as it is.
func YAML(data []byte) ([]byte, error) {
	var document yaml.Node
	if err := yaml.Unmarshal(data, &document); err != nil {
		return nil, fmt.Errorf("escaping YAML: %w", err)
	}
	if !quoteUnsafe(&document) {
		return data, nil
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	if err := encoder.Encode(&document); err != nil {
		return nil, fmt.Errorf("escaping YAML: %w", err)
	}
	return escapeInQuotes(out.Bytes()), nil
}

// quoteUnsafe gives double quotes to the unsafe strings of a tree, and reports whether the tree has unsafe strings or comments.
func quoteUnsafe(node *yaml.Node) (found bool) {
	comments := node.HeadComment + node.LineComment + node.FootComment
	found = escape(comments, "\n\t") != comments
	if !IsSafe(node.Value) {
		node.Style = yaml.DoubleQuotedStyle
		found = true
	}
	for _, child := range node.Content {
		if quoteUnsafe(child) {
			found = true
		}
	}
	return found
}

// escapeInQuotes escapes all unsafe characters but line breaks. They have to be in double quotes, or in a comment.
func escapeInQuotes(data []byte) []byte {
	var out bytes.Buffer
	for _, r := range string(data) {
		if isUnsafe(r) && r != '\n' {
			fmt.Fprintf(&out, `\u%04x`, r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.Bytes()
}
