package decoding

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const (
	class     = "apiVersion: aws/v1\nkind: Class\nmetadata: {name: a}\nspec: {pods: 12}\n"
	classJSON = `{"apiVersion": "aws/v1", "kind": "Class", "metadata": {"name": "a"}, "spec": {"pods": 12}}`
	pool      = "apiVersion: aws/v1\nkind: Pool\n"
	poolJSON  = `{"apiVersion": "aws/v1", "kind": "Pool"}`
)

func utf16(order binary.AppendByteOrder, text string) string {
	var data []byte
	for _, r := range "\ufeff" + text {
		data = order.AppendUint16(data, uint16(r))
	}
	return string(data)
}

func readClass(path, text string) (_ Object, warning, _ error) {
	m, err := ReadManifests(path, []byte(text))
	if err != nil {
		return Object{}, nil, err
	}
	object, err := m.Only("Class")
	ignored := m.Ignored(func(o Object) bool { return o.Kind == "Class" })
	return object, ignored, err
}

func TestAllFormsOfAFileGiveTheSameObject(t *testing.T) {
	want := map[string]any{"apiVersion": "aws/v1", "kind": "Class", "metadata": map[string]any{"name": "a"}, "spec": map[string]any{"pods": int64(12)}}
	for name, test := range map[string]struct{ text, warning string }{
		"YAML":                         {text: class},
		"JSON":                         {text: classJSON},
		"among other kinds":            {text: pool + "---\n" + class + "---\n" + pool, warning: "other objects are ignored: 2 Pools"},
		"a comment at the separator":   {text: pool + "---# Source: a.yaml\n" + class + "---# the end\n" + pool, warning: "2 Pools"},
		"concatenated JSON":            {text: poolJSON + classJSON + "\n" + poolJSON, warning: "2 Pools"},
		"a List":                       {text: "{apiVersion: v1, kind: List, items: [" + poolJSON + ", " + classJSON + "]}", warning: "1 Pool"},
		"a typed list":                 {text: "{apiVersion: aws/v1, kind: ClassList, items: [{metadata: {name: a}, spec: {pods: 12}}]}"},
		"an array":                     {text: "[" + classJSON + "]"},
		"empty documents and comments": {text: "---\n# a\n---\n\n---\nnull\n---\n" + class + "---\n# b\n"},
		"Helm's messages":              {text: "Pulled: example.com/a:1\nDigest: sha256:0\n---\n" + class},
		"directives":                   {text: "%YAML 1.1\n%TAG ! tag:example.com,2000:\n---\n" + class},
		"a byte order mark":            {text: "\ufeff" + classJSON},
		"CRLF":                         {text: strings.ReplaceAll(pool+"---\n"+class, "\n", "\r\n"), warning: "1 Pool"},
		"UTF-16LE":                     {text: utf16(binary.LittleEndian, pool+"---\n"+class), warning: "1 Pool"},
		"UTF-16BE":                     {text: utf16(binary.BigEndian, pool+"---\n"+class), warning: "1 Pool"},
		"a value that is repeated":     {text: "apiVersion: aws/v1\n" + class},
	} {
		t.Run(name, func(t *testing.T) {
			object, warning, err := readClass("f", test.text)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := object.Unstructured(); err != nil || !reflect.DeepEqual(got.Object, want) {
				t.Errorf("got %v and the error %v, want %v", got, err, want)
			}
			if (warning != nil) != (test.warning != "") || !strings.Contains(fmt.Sprint(warning), test.warning) {
				t.Errorf("got the warning %v, want %q", warning, test.warning)
			}
		})
	}
}

func TestAnErrorNamesTheFileAndWhatItHas(t *testing.T) {
	for text, want := range map[string]string{
		"# nothing":                             "standard input has no Class; found: no objects",
		"{kind: List, items: []}":               "standard input has no Class; found: no objects",
		poolJSON + poolJSON:                     "standard input has no Class; found: 2 Pools",
		poolJSON + classJSON + classJSON:        "standard input has 2 objects of the kind Class (a, a), but must have only one",
		"[" + classJSON + ", {kind: Class}]":    "standard input has 2 objects of the kind Class (a, no name), but must have only one",
		class + "---\nkind: Class":              "standard input has 2 objects of the kind Class (a, no name), but must have only one",
		class + "---\na: b: c":                  "standard input, line 6: yaml: mapping values are not allowed in this context",
		classJSON + "\n}":                       "standard input, line 2: yaml: did not find expected node content",
		"{kind: Class}\n{}":                     "standard input, line 2: Class: text follows the end of the document; check its indentation and its brackets",
		"a: b: c\n---\n" + class:                "standard input, line 1: yaml: mapping values are not allowed in this context",
		pool + "---\n" + class + "---\na: b: c": "standard input, line 9: yaml: mapping values are not allowed in this context",
	} {
		if _, _, err := readClass("-", text); fmt.Sprint(err) != want {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestMistakesThatHideObjectsAreErrors(t *testing.T) {
	for text, want := range map[string]string{
		pool + class: "second kind",
		"kind: List\nitems:\n- " + strings.ReplaceAll(pool+class, "\n", "\n  "): "second kind",
		"items: [" + classJSON + "]":                                  "its end may be missing",
		"{kind: List, Items: [" + classJSON + "]}":                    `unknown field "Items"`,
		"{kind: List, items: [" + classJSON + "], items: []}":         `duplicate field "items"`,
		`{"kind": "List", "items": [` + classJSON + `], "items": []}`: `duplicate field "items"`,
		"{kind: List, items: {a: b}}":                                 "items: must be a list",
	} {
		if _, err := ReadManifests("f", []byte(text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestAliasesMayNotExpandAFileWithoutLimit(t *testing.T) {
	text := "a0: &a0 " + strings.Repeat("x", 1000) + "\n"
	for i := range 40 {
		text += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	if _, err := ReadManifests("f", []byte(text)); !errors.Is(err, errTooLarge) {
		t.Errorf("got %v, want %v", err, errTooLarge)
	}
}
