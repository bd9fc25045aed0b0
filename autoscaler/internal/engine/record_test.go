package engine

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// fixtures has the state that each release has written. Its README says how.
const fixtures = "../../../test/stored/testdata"

// releaseOfVersion names the fixture with every field for each version of the record.
var releaseOfVersion = map[int]string{1: "afa68fa", 2: "version-2", 3: "bd2cd162", 4: "cc418e07", 5: "version-5"}

func TestARecordThatCannotBeReadWholeIsRefused(t *testing.T) {
	const machine = `{"version":1,"cluster":"east","shapes":[{}],"machines":[{"id":"m","state":"Active","allotment":%s}]}`
	for _, test := range []struct {
		name, record string
		want         []string
	}{
		{"later version", `{"version":6,"cluster":"east","machines":{"m":{}}}`, []string{"version: 6", "reads versions 1 to 5"}},
		{"replacement", `{"version":4,"cluster":"east","shapes":[{}],"machines":[{"replacement":{"kind":"Old"}}]}`, []string{`machines[0].replacement.kind: "Old"`}},
		{"label", `{"version":3,"cluster":"east","shapes":[{}],"machines":[{"nodeLabels":[0]}]}`, []string{"machines[0].nodeLabels: 0"}},
		{"reserved count", `{"version":2,"cluster":"east","reservations":[{"machines":[{"count":-1}]}]}`, []string{"reservations[0].machines[0].count: -1"}},
		{"no version", `{"cluster":"east"}`, []string{"version: 0"}},
		{"unknown field", `{"version":1,"cluster":"east","grants":[{"until":1}]}`, []string{"grants[0].until"}},
		{"both forms", fmt.Sprintf(machine, `{"pods":{"a":1},"b":2}`), []string{"machines[0].allotment", `"b":2`}},
		{"unknown field of an allotment", fmt.Sprintf(machine, `{"pods":{},"held":[]}`), []string{"machines[0].allotment", "held"}},
		{"unknown mark", fmt.Sprintf(machine, `{"a":1,"a/empty":1}`), []string{"machines[0].allotment", `key "a/empty"`}},
		{"no number", fmt.Sprintf(machine, `{"a":"many"}`), []string{"machines[0].allotment", "many"}},
	} {
		_, err := DecodeRecord("east", []byte(test.record))
		for _, part := range test.want {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s: got the error %v, want one with %s", test.name, err, part)
			}
		}
	}
}

// The fixtures have a value in every field. So a field that is added is empty after decoding, and any other change shows in the encoding.
func TestAChangeOfTheStoredFormNeedsANewVersion(t *testing.T) {
	const todo = "raise recordVersion, convert the earlier versions when they are read, and add a fixture: see test/stored/README.md"
	read := func(version int, name string, into any) []byte {
		t.Helper()
		data, err := os.ReadFile(filepath.Join(fixtures, releaseOfVersion[version], name))
		if err == nil {
			err = json.Unmarshal(data, into)
		}
		if err != nil {
			t.Fatalf("%s of version %d: %v: %s", name, version, err, todo)
		}
		return data
	}
	for name, form := range map[string]reflect.Type{
		"record.json": reflect.TypeFor[Record](), "share.json": reflect.TypeFor[Share](), "request.json": reflect.TypeFor[provider.Request](),
	} {
		for version := 1; version < recordVersion; version++ {
			read(version, name, reflect.New(form).Interface())
		}
		value := reflect.New(form)
		stored := read(recordVersion, name, value.Interface())
		if written, err := json.Marshal(value.Interface()); err != nil || string(written) != string(stored) {
			t.Errorf("%s: %s\nversion %d: %s\nwritten:   %s %v", name, todo, recordVersion, stored, written, err)
		}
		if added := emptyFields(form.Name(), value.Elem()); len(added) > 0 {
			t.Errorf("%s: version %d has no %v: %s", name, recordVersion, added, todo)
		}
	}
}

// emptyFields returns the paths of the stored fields that have no value.
func emptyFields(path string, v reflect.Value) (empty []string) {
	switch t := v.Type(); {
	case v.IsZero():
		return []string{path}
	case t.Kind() == reflect.Pointer:
		return emptyFields(path, v.Elem())
	case t.Kind() == reflect.Slice:
		return emptyFields(path, v.Index(0))
	case t.Kind() == reflect.Map:
		return emptyFields(path, v.MapIndex(v.MapKeys()[0]))
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			if f := t.Field(i); (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-" {
				empty = append(empty, emptyFields(path+"."+f.Name, v.Field(i))...)
			}
		}
	}
	return empty
}
