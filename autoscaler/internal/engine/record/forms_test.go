package record_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/drover-sh/drover/autoscaler/internal/engine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/record"
	"github.com/drover-sh/drover/autoscaler/provider"
)

// fixtures has the state that each release has written. Its README says how.
const fixtures = "../../../../test/stored/testdata"

// releaseOfVersion names the fixture with every field for each version of the record.
var releaseOfVersion = map[int]string{1: "afa68fa", 2: "version-2", 3: "bd2cd162", 4: "cc418e07", 5: "version-5"}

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
		"record.json": reflect.TypeFor[record.Record](), "share.json": reflect.TypeFor[engine.Share](), "request.json": reflect.TypeFor[provider.Request](),
	} {
		for version := 1; version < record.Version; version++ {
			read(version, name, reflect.New(form).Interface())
		}
		value := reflect.New(form)
		stored := read(record.Version, name, value.Interface())
		if written, err := json.Marshal(value.Interface()); err != nil || string(written) != string(stored) {
			t.Errorf("%s: %s\nversion %d: %s\nwritten:   %s %v", name, todo, record.Version, stored, written, err)
		}
		if added := emptyFields(form.Name(), value.Elem()); len(added) > 0 {
			t.Errorf("%s: version %d has no %v: %s", name, record.Version, added, todo)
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
