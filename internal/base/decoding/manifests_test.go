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

func TestAllFormsOfAFileGiveTheSameObject(t *testing.T) {
	want := map[string]any{"apiVersion": "aws/v1", "kind": "Class", "metadata": map[string]any{"name": "a"}, "spec": map[string]any{"pods": int64(12)}}
	for name, test := range map[string]struct{ text, warning string }{
		"YAML":                         {text: class},
		"JSON":                         {text: classJSON},
		"among other kinds":            {text: pool + "---\n" + class + "---\n" + pool, warning: "other objects are ignored: 2 Pool"},
		"a comment at the separator":   {text: pool + "---# Source: a.yaml\n" + class + "---# the end\n" + pool, warning: "2 Pool"},
		"after a document of no kind":  {text: "replicas: 1\n---\n" + class, warning: "f, line 1: the object has no kind"},
		"concatenated JSON":            {text: poolJSON + classJSON + "\n" + poolJSON, warning: "2 Pool"},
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
		"a key that is repeated":       {text: "---\nspec: {pods: 1}\n" + class, warning: `f, line 6: the key "spec" is repeated`},
		"a value that is repeated":     {text: "apiVersion: aws/v1\n" + class},
		"before a second one":          {text: class + "---\nkind: Class", warning: "only the first document is used: f has 2 objects"},
		"before a broken document":     {text: class + "---\na: b: c", warning: "only the first document is used: f, line 6"},
		"before text":                  {text: strings.ReplaceAll(classJSON, `"`, "") + "\n{}", warning: "f, line 2"},
		"JSON before text":             {text: classJSON + "\n}", warning: "f, line 2"},
		"without a separator":          {text: pool + class, warning: "second kind"},
		"items without a dash":         {text: "kind: List\nitems:\n- " + strings.ReplaceAll(pool+class, "\n", "\n  "), warning: "second kind"},
		"a list without a kind":        {text: "items: [" + classJSON + "]", warning: "its end may be missing"},
	} {
		t.Run(name, func(t *testing.T) {
			object, warnings, err := ReadOne("f", []byte(test.text), "Class")
			if err != nil {
				t.Fatal(err)
			}
			if got, err := object.Unstructured(); err != nil || !reflect.DeepEqual(got.Object, want) {
				t.Errorf("got %v and the error %v, want %v", got, err, want)
			}
			if (len(warnings) > 0) != (test.warning != "") || !strings.Contains(fmt.Sprint(warnings), test.warning) {
				t.Errorf("got the warnings %v, want %q", warnings, test.warning)
			}
		})
	}
}

func TestAnErrorNamesTheFileAndWhatItHas(t *testing.T) {
	for text, want := range map[string]string{
		"# nothing":                             "standard input has no Class; found: no objects",
		"{kind: List, items: []}":               "standard input has no Class; found: no objects",
		poolJSON + poolJSON + `{"a": 1}`:        "standard input has no Class; found: 2 Pool, 1 without a kind",
		poolJSON + classJSON + classJSON:        "standard input has 2 objects of the kind Class (a, a), but must have only one",
		"[" + classJSON + ", {kind: Class}]":    "standard input has 2 objects of the kind Class (a, no name), but must have only one",
		"a: b: c\n---\n" + class:                "standard input, line 1: yaml: mapping values are not allowed in this context",
		pool + "---\n" + class + "---\na: b: c": "standard input, line 9: yaml: mapping values are not allowed in this context",
	} {
		if _, _, err := ReadOne("-", []byte(text), "Class"); fmt.Sprint(err) != want {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestAliasesMayNotExpandAFileWithoutLimit(t *testing.T) {
	text := "a0: &a0 " + strings.Repeat("x", 1000) + "\n"
	for i := range 40 {
		text += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	if _, err := ReadManifests("f", []byte(text)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v, want %v", err, ErrTooLarge)
	}
}
