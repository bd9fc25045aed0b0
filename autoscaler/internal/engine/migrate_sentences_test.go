package engine

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestTheSentencesOfAReleaseBecomeFields(t *testing.T) {
	type fields struct {
		kind                      replacementKind
		renewed, adopted, retried bool
	}
	for name, want := range map[string]fields{
		"adopted": {adopted: true}, "refused": {retried: true}, "failed": {},
		"expired": {kind: replacedExpired}, "template": {kind: replacedTemplate}, "outdated": {kind: replacedOutdated},
		"no-room": {kind: replacedNoRoom}, "unready": {kind: replacedUnready},
		"renewed-expired":  {kind: replacedExpired, renewed: true},
		"renewed-template": {kind: replacedTemplate, renewed: true},
		"renewed-outdated": {kind: replacedOutdated, renewed: true},
	} {
		data, err := os.ReadFile(filepath.Join(fixtures, "bd2cd162", "sentences", name+".json"))
		if err != nil {
			t.Fatal(err)
		}
		for _, round := range []string{"migrated", "stored again"} {
			record, err := DecodeRecord("east", data)
			if err != nil {
				t.Fatal(err)
			}
			e := Control{New(Policy{}, nil, nil)}
			e.Restore(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Saved{Records: []*Record{record}})
			var got fields
			for i, m := range e.Record("east").Machines {
				got = cmp.Or(got, fields{m.Replacement.Kind, m.Renewed, m.Adopted, m.Retried})
				if was := record.Machines[i]; m.Replaced != was.Replaced || m.Message != was.Message {
					t.Errorf("%s, %s: got the texts %q and %q, want %q and %q", name, round, m.Replaced, m.Message, was.Replaced, was.Message)
				}
			}
			if got != want {
				t.Errorf("%s, %s: got %+v, want %+v", name, round, got, want)
			}
			if data, err = json.Marshal(e.Record("east")); err != nil {
				t.Fatal(err)
			}
		}
	}
}
