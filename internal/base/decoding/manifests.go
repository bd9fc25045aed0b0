package decoding

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

// Manifests is the content of a file with Kubernetes objects.
type Manifests struct {
	// File is the name of the file in messages.
	File string
	// Objects has the documents in their order. A list is replaced by its items.
	Objects []Object
	// HasList is true if the file has a list, even an empty one.
	HasList bool
	// Warnings are mistakes that may hide objects, such as a missing separator. The caller must show them, or refuse the file.
	Warnings []error

	// documents are the file's documents, with their lists still whole.
	documents []Object
	repeated  []repeatedKey
}

// Object is a document, or an item of a list. It is not validated, and may have no kind.
type Object struct {
	// TypeMeta may come from a typed list, such as a PodList. Then JSON does not have it.
	metav1.TypeMeta
	Namespace, Name string
	// Position has the name of the file, the first line of the document, and the index in a list.
	Position string
	JSON     json.RawMessage

	// source is the text of the document. It is empty for an item of a list.
	source part
}

// NameOf returns the name of a file in messages. The path "-" stands for standard input.
func NameOf(path string) string {
	if path == "-" {
		return "standard input"
	}
	return path
}

// ReadManifests reads files as people, Helm and kubectl write them: any number of YAML or JSON documents, with objects, lists or arrays, in
// UTF-8 or UTF-16. If a document is broken, it returns the objects before that document together with the error.
func ReadManifests(path string, data []byte) (*Manifests, error) {
	s := &splitter{file: NameOf(path)}
	err := s.split(data)
	m := &Manifests{File: s.file, Warnings: s.warnings, documents: s.documents, repeated: s.repeated}
	for _, document := range s.documents {
		m.add(document, 0)
	}
	return m, err
}

// ReadOne returns the only object of a kind in a file, and warns of other kinds.
//
// If the file's first document has the kind, further objects of the kind and broken documents are only warnings. Released commands accept such files.
func ReadOne(path string, data []byte, kind string) (_ Object, warnings []error, _ error) {
	m, err := ReadManifests(path, data)
	found := m.OfKind(kind)
	if len(found) == 0 {
		return Object{}, nil, cmp.Or(err, m.Missing(kind))
	}
	if len(found) > 1 {
		err = fmt.Errorf("%s has %d objects of the kind %s (%s), but must have only one", m.File, len(found), kind, namesOf(found))
	}
	warnings = append(m.Warnings, m.Ignored(func(o Object) bool { return o.Kind == kind })...)
	if err == nil {
		return found[0], warnings, nil
	}
	if first := m.Objects[0]; first.Kind == kind && !first.IsItem() {
		return first, append(warnings, fmt.Errorf("only the first document is used: %w", err)), nil
	}
	return Object{}, nil, err
}

// header has the fields that objects and lists of all kinds share.
type header struct {
	metav1.TypeMeta
	Metadata struct{ Name, Namespace string }
	Items    json.RawMessage
}

// add adds an object, or the items of a list. depth is the number of lists around it.
func (m *Manifests) add(o Object, depth int) {
	if o.JSON[0] == '[' {
		m.addItems(o, o.JSON, depth)
		return
	}
	h := header{TypeMeta: o.TypeMeta}
	_ = json.Unmarshal(o.JSON, &h) // a field of a wrong type stays empty; the caller finds the mistake if it decodes the object
	o.TypeMeta = h.TypeMeta
	o.Namespace = h.Metadata.Namespace
	o.Name = h.Metadata.Name
	switch {
	case h.Items != nil && o.Kind == "": // kubectl prints the kind last
		m.warn(o, "the list has no kind; its end may be missing")
		m.addItems(o, h.Items, depth)
	case h.Items != nil && strings.HasSuffix(o.Kind, "List"):
		m.addItems(o, h.Items, depth)
	default:
		m.Objects = append(m.Objects, o)
	}
}

// maxDepth limits nested lists, because each level parses all of its content again.
const maxDepth = 5

func (m *Manifests) addItems(list Object, array json.RawMessage, depth int) {
	if depth >= maxDepth {
		m.warn(list, fmt.Sprintf("more than %d lists are nested", maxDepth))
		return
	}
	var items []json.RawMessage
	if json.Unmarshal(array, &items) != nil {
		m.warn(list, "items: must be a list")
		return
	}
	m.HasList = true
	itemType := metav1.TypeMeta{APIVersion: list.APIVersion, Kind: strings.TrimSuffix(list.Kind, "List")}
	for i, item := range items {
		m.add(Object{TypeMeta: itemType, Position: fmt.Sprintf("%s, items[%d]", list.Position, i), JSON: item}, depth+1)
	}
}

func (m *Manifests) warn(o Object, message string) {
	m.Warnings = append(m.Warnings, fmt.Errorf("%s: %s", o.Position, message))
}

// CheckRepeatedKeys returns an error if a key is repeated anywhere in the file. Objects have only the last value of such a key.
func (m *Manifests) CheckRepeatedKeys() error {
	for _, document := range m.documents {
		if _, err := yaml.YAMLToJSONStrict(document.YAML()); err != nil {
			return fmt.Errorf("%s: %w", m.File, err)
		}
	}
	return nil
}

// OfKind returns the objects that have one of the kinds.
func (m *Manifests) OfKind(kinds ...string) (objects []Object) {
	for _, o := range m.Objects {
		if slices.Contains(kinds, o.Kind) {
			objects = append(objects, o)
		}
	}
	return objects
}

// Missing returns the error for a file that lacks what a command wants. The error says what the file has instead.
func (m *Manifests) Missing(wanted string) error {
	return fmt.Errorf("%s has no %s; found: %s", m.File, wanted, cmp.Or(countKinds(m.Objects), "no objects"))
}

func countKinds(objects []Object) string {
	counts := map[string]int{}
	for _, o := range objects {
		counts[cmp.Or(o.Kind, "without a kind")]++
	}
	var found []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		found = append(found, fmt.Sprint(counts[kind], " ", kind))
	}
	return strings.Join(found, ", ")
}

func namesOf(objects []Object) string {
	var names []string
	for _, o := range objects {
		names = append(names, cmp.Or(o.Name, "no name"))
	}
	return strings.Join(names, ", ")
}

// IsItem reports whether the object is in a list or an array.
func (o *Object) IsItem() bool { return o.source.text == nil }

// Unstructured decodes the object. Whole numbers become int64, as in objects from a client.
func (o *Object) Unstructured() (*unstructured.Unstructured, error) {
	var fields map[string]any
	if err := kjson.UnmarshalCaseSensitivePreserveInts(o.JSON, &fields); err != nil || fields == nil {
		return nil, fmt.Errorf("%s: the %s is not an object", o.Position, o.Kind)
	}
	u := &unstructured.Unstructured{Object: fields}
	u.SetAPIVersion(o.APIVersion)
	u.SetKind(o.Kind)
	return u, nil
}

// YAML returns the object for a strict decoder. Unlike JSON, the text of a document still has its repeated keys and its line numbers.
func (o *Object) YAML() []byte {
	if o.IsItem() {
		return o.JSON
	}
	return append(bytes.Repeat(newline, o.source.line-1), o.source.text...)
}
