package decoding

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kjson "sigs.k8s.io/json"
)

// Manifests is the content of a file with Kubernetes objects.
type Manifests struct {
	// File is the name of the file in messages.
	File string
	// Objects has the documents in their order. A list is replaced by its items.
	Objects []Object
	// HasList is true if the file has a list, even an empty one.
	HasList bool
}

// Object is a document, or an item of a list. It is not validated, and may have no kind.
type Object struct {
	// TypeMeta may come from a typed list, such as a PodList. Then JSON does not have it.
	metav1.TypeMeta
	Namespace, Name string
	// Position has the name of the file, the first line of the document, and the index in a list.
	Position string
	JSON     json.RawMessage
	// Decoded points to the object in the Go type of its kind and version. Package inputs sets it, if it knows the type and all values are valid.
	Decoded any

	// source is the text of the document. It is empty for an item of a list.
	source   part
	repeated []repeatedKey
}

// NameOf returns the name of a file in messages. The path "-" stands for standard input.
func NameOf(path string) string {
	if path == "-" {
		return "standard input"
	}
	return path
}

// ReadManifests reads files as people, Helm and kubectl write them: any number of YAML or JSON documents, with objects, lists or arrays, in
// UTF-8 or UTF-16. Mistakes that may hide objects, such as a missing separator, are errors. It does not check the fields of objects.
func ReadManifests(path string, data []byte) (*Manifests, error) {
	file := NameOf(path)
	var s splitter
	err := s.split(data)
	if err := cmp.Or(err, s.merged); err != nil {
		return nil, fmt.Errorf("%s, %w", file, err)
	}
	m := &Manifests{File: file}
	for _, document := range s.documents {
		document.Position = fmt.Sprintf("%s, line %d", file, document.source.line)
		if err := m.add(document, 0); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// Only returns the object of a kind. It is an error if the file has none, or several.
func (m *Manifests) Only(kind string) (Object, error) {
	found := m.OfKind(kind)
	if len(found) == 0 {
		return Object{}, m.Missing(kind)
	}
	if len(found) > 1 {
		return Object{}, fmt.Errorf("%s has %d objects of the kind %s (%s), but must have only one", m.File, len(found), kind, namesOf(found))
	}
	return found[0], nil
}

// header has the fields that objects and lists of all kinds share.
type header struct {
	metav1.TypeMeta
	Metadata struct{ Name, Namespace string }
	Items    presence
}

// presence says whether a field exists, without a copy of its value.
type presence bool

// UnmarshalJSON implements json.Unmarshaler.
func (p *presence) UnmarshalJSON([]byte) error {
	*p = true
	return nil
}

// maxDepth limits nested lists, because each level parses all of its content again.
const maxDepth = 5

// add adds an object, or the items of a list. depth is the number of lists around it.
func (m *Manifests) add(o Object, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("%s: more than %d lists are nested", o.Position, maxDepth)
	}
	if o.JSON[0] == '[' {
		return m.addItems(o, depth)
	}
	h := header{TypeMeta: o.TypeMeta}
	_ = json.Unmarshal(o.JSON, &h) // a field of a wrong type stays empty, and the decoder of the object finds it
	o.TypeMeta = h.TypeMeta
	o.Namespace = h.Metadata.Namespace
	o.Name = h.Metadata.Name
	hasItems := bool(h.Items)
	switch {
	case hasItems && o.Kind == "": // kubectl prints the kind last
		return fmt.Errorf("%s: the list has no kind; its end may be missing", o.Position)
	case hasItems && strings.HasSuffix(o.Kind, "List"):
		return m.addItems(o, depth)
	}
	m.Objects = append(m.Objects, o)
	return nil
}

func (m *Manifests) addItems(list Object, depth int) error {
	items, err := itemsOf(list.JSON)
	if err != nil {
		return list.Wrap(err)
	}
	repeated := byItem(list.repeated)
	if own := repeated[""]; len(own) > 0 {
		return list.Wrap(own[0].mistake())
	}
	m.HasList = true
	var itemType metav1.TypeMeta
	if list.Kind != "List" {
		itemType = metav1.TypeMeta{APIVersion: list.APIVersion, Kind: strings.TrimSuffix(list.Kind, "List")}
	}
	for i, data := range items {
		index := fmt.Sprintf("[%d]", i)
		item := Object{TypeMeta: itemType, Position: list.Position + ", items" + index, JSON: data, repeated: repeated[index]}
		if err := m.add(item, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// itemsOf returns the items of a list or an array.
func itemsOf(data []byte) ([]json.RawMessage, error) {
	var list struct {
		metav1.TypeMeta `json:",inline"`
		Metadata        json.RawMessage   `json:"metadata"`
		Items           []json.RawMessage `json:"items"`
	}
	if data[0] == '[' {
		err := json.Unmarshal(data, &list.Items)
		return list.Items, err
	}
	strictErrors, err := kjson.UnmarshalStrict(data, &list)
	if err != nil {
		return nil, errors.New("items: must be a list")
	}
	return list.Items, errors.Join(strictErrors...)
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

// Ignored returns a warning about the objects that a command does not use, or nil if there are none.
func (m *Manifests) Ignored(used func(Object) bool) error {
	others := slices.DeleteFunc(slices.Clone(m.Objects), used)
	if len(others) == 0 {
		return nil
	}
	return fmt.Errorf("%s: other objects are ignored: %s", m.File, countKinds(others))
}

// Missing returns the error for a file that lacks what a command wants. The error says what the file has instead.
func (m *Manifests) Missing(wanted string) error {
	return fmt.Errorf("%s has no %s; found: %s", m.File, wanted, cmp.Or(countKinds(m.Objects), "no objects"))
}

func countKinds(objects []Object) string {
	counts := map[string]int{}
	for _, o := range objects {
		counts[o.Kind]++
	}
	return DescribeCounts(counts)
}

func namesOf(objects []Object) string {
	var names []string
	for _, o := range objects {
		names = append(names, cmp.Or(o.Name, "no name"))
	}
	return strings.Join(names, ", ")
}

// Wrap adds the object's position, kind and name to an error.
func (o *Object) Wrap(err error) error {
	name := strings.TrimSpace(o.Kind + " " + strings.Trim(o.Namespace+"/"+o.Name, "/"))
	if name == "" {
		return fmt.Errorf("%s: %w", o.Position, err)
	}
	return fmt.Errorf("%s: %s: %w", o.Position, name, err)
}

// Decode decodes the object into a pointer. It skips unknown fields, which package inputs has found already.
func (o *Object) Decode(into any) error {
	if reflect.TypeOf(o.Decoded) == reflect.TypeOf(into) {
		reflect.ValueOf(into).Elem().Set(reflect.ValueOf(o.Decoded).Elem())
		return nil
	}
	_, err := Unmarshal(o.JSON, into)
	return WithoutSecrets(err)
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
