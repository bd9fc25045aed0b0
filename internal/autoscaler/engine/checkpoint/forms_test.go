package checkpoint_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
)

// fixtures has the state that each release has written. Its README says how.
const fixtures = "../../../../test/stored/testdata"

// releaseOfVersion names the fixture with every field for each version of the record.
var releaseOfVersion = map[int]string{1: "afa68fa", 2: "version-2", 3: "bd2cd162", 4: "cc418e07", 5: "b2a0407a"}

// The fixtures have a value in every field. So a field that is added is empty after decoding, and any other change shows in the encoding.
func TestAChangeOfTheStoredFormNeedsANewVersion(t *testing.T) {
	const todo = "raise checkpoint.Version, convert the earlier versions when they are read, and add a fixture: see test/stored/README.md"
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
		"record.json": reflect.TypeFor[checkpoint.Record](), "share.json": reflect.TypeFor[engine.Share](), "request.json": reflect.TypeFor[provider.Request](),
	} {
		for version := 1; version < checkpoint.Version; version++ {
			read(version, name, reflect.New(form).Interface())
		}
		value := reflect.New(form)
		stored := read(checkpoint.Version, name, value.Interface())
		if written, err := json.Marshal(value.Interface()); err != nil || string(written) != string(stored) {
			t.Errorf("%s: %s\nversion %d: %s\nwritten:   %s %v", name, todo, checkpoint.Version, stored, written, err)
		}
		if added := emptyFields(form.Name(), value.Elem()); len(added) > 0 {
			t.Errorf("%s: version %d has no %v: %s", name, checkpoint.Version, added, todo)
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

// A field that is not compared would not be saved when it changes. The fixture has a value in every field.
func TestEveryFieldIsCompared(t *testing.T) {
	data, err := os.ReadFile(filepath.Join(fixtures, releaseOfVersion[checkpoint.Version], "record.json"))
	if err != nil {
		t.Fatal(err)
	}
	var a, b checkpoint.Record
	for _, r := range []*checkpoint.Record{&a, &b} {
		if err := json.Unmarshal(data, r); err != nil {
			t.Fatal(err)
		}
	}
	same := func() bool {
		return checkpoint.SameShape(&a.Shapes[0], &b.Shapes[0]) && checkpoint.FingerprintOf(&a.Machines[0]).Same(checkpoint.FingerprintOf(&b.Machines[0]))
	}
	if !same() {
		t.Fatal("equal records differ")
	}
	check := func(path string) {
		if same() {
			t.Errorf("%s is not compared", path)
		}
	}
	clearEachField("Shape", reflect.ValueOf(&b.Shapes[0]).Elem(), check)
	clearEachField("Machine", reflect.ValueOf(&b.Machines[0]).Elem(), check)
}

// clearEachField calls check while one field at a time has its zero value.
func clearEachField(path string, v reflect.Value, check func(path string)) {
	switch {
	case v.Kind() == reflect.Slice:
		clearEachField(path, v.Index(0), check)
	case v.Kind() == reflect.Struct && v.Type() != reflect.TypeFor[time.Time]():
		for i := range v.NumField() {
			clearEachField(path+"."+v.Type().Field(i).Name, v.Field(i), check)
		}
	default:
		before := reflect.ValueOf(v.Interface())
		v.SetZero()
		check(path)
		v.Set(before)
	}
}
