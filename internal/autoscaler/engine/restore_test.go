package engine

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
)

func TestTheSentencesOfAReleaseBecomeFields(t *testing.T) {
	type fields struct {
		kind                      machine.ReplacementKind
		renewed, adopted, retried bool
	}
	for name, want := range map[string]fields{
		"adopted": {adopted: true}, "refused": {retried: true}, "failed": {},
		"expired": {kind: machine.ReplacedExpired}, "template": {kind: machine.ReplacedTemplate}, "outdated": {kind: machine.ReplacedOutdated},
		"no-room": {kind: machine.ReplacedNoRoom}, "unready": {kind: machine.ReplacedUnready},
		"renewed-expired":  {kind: machine.ReplacedExpired, renewed: true},
		"renewed-template": {kind: machine.ReplacedTemplate, renewed: true},
		"renewed-outdated": {kind: machine.ReplacedOutdated, renewed: true},
	} {
		data, err := os.ReadFile(filepath.Join("../../../test/stored/testdata/bd2cd162/sentences", name+".json"))
		if err != nil {
			t.Fatal(err)
		}
		for _, round := range []string{"migrated", "stored again"} {
			rec, err := checkpoint.Decode("east", data)
			if err != nil {
				t.Fatal(err)
			}
			e := New(scope.Policy{}, nil, nil)
			e.Restore(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Saved{Records: []*checkpoint.Record{rec}})
			var got fields
			for i, m := range e.Record("east").Machines {
				got = cmp.Or(got, fields{m.Replacement.Kind, m.Renewed, m.Adopted, m.Retried})
				if was := rec.Machines[i]; m.Replaced != was.Replaced || m.Message != was.Message {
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

// While two clusters have a record of the same machine, the second one is restored repeatedly.
func TestRestoringTwiceAddsNothing(t *testing.T) {
	machines := []checkpoint.Machine{{ID: "m", State: machine.Active}}
	saved := Saved{Records: []*checkpoint.Record{{Cluster: "east", Shapes: []checkpoint.Shape{{}}, Machines: machines},
		{Cluster: "west", Shapes: []checkpoint.Shape{{}}, Machines: machines, Reclaims: []checkpoint.Reclaim{{ID: "r"}}}}}
	e := newEngine(testPolicy())
	for range 2 {
		e.Restore(epoch, saved)
	}
	if e.Refuses("east") != nil || e.Refuses("west") == nil {
		t.Errorf("east is refused with %v, west with %v, want west only", e.Refuses("east"), e.Refuses("west"))
	}
	if got := len(e.clusters["west"].reclaims.all); got != 1 {
		t.Errorf("%d reclaims, want 1", got)
	}
}

func TestEvenAnEmptyRecordHasTheCurrentVersion(t *testing.T) {
	c := newEngine(testPolicy()).cluster("east", epoch)
	if got := c.record().Version; got != checkpoint.Version {
		t.Errorf("got version %d, want %d", got, checkpoint.Version)
	}
}
