package store

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestWriteFixturesOfMoves moves a cluster with two machines from the directory old to new. In the marks, /var/lib replaces their parent.
func TestWriteFixturesOfMoves(t *testing.T) {
	for name, fails := range map[string]bool{"complete": false, "interrupted": true} {
		dir := filepath.Join(os.Getenv("FIXTURES"), "moves", name)
		source := must(Open(t.Context(), "file://"+dir+"/old"))
		saveWork(t, source, newCluster(1, 2, 2, 1))
		must(0, source.Close())

		target := must(Open(t.Context(), "file://"+dir+"/new"))
		if fails { // a directory is in the place of the roll-up
			must(0, os.MkdirAll(dir+"/new/v1/rollups/east.json", 0o755))
		}
		if _, err := target.MoveFrom(t.Context(), "file://"+dir+"/old"); (err != nil) != fails {
			t.Fatalf("%s: got the error %v", name, err)
		}
		must(0, target.Close())
		if fails {
			must(0, os.RemoveAll(dir+"/new/v1/rollups"))
		}
		for _, mark := range must(filepath.Glob(dir + "/*/drover-*")) {
			must(0, os.WriteFile(mark, bytes.ReplaceAll(must(os.ReadFile(mark)), []byte(dir), []byte("/var/lib")), 0o644))
		}
	}
}

// TestWriteFixturesOfTheRoster writes the contacts of an autoscaler without sharding and of a replica, and forgets two clusters.
func TestWriteFixturesOfTheRoster(t *testing.T) {
	dir := filepath.Join(os.Getenv("FIXTURES"), "roster")
	s := must(Open(t.Context(), "file://"+dir))
	roster := EngineStore{s}
	reportedAt := time.Date(2026, 4, 14, 10, 30, 0, 0, time.UTC)
	must(0, roster.SaveContacts(t.Context(), "", Contacts{SilentAfterSeconds: 300, ReportedAt: map[string]time.Time{"east": reportedAt}}))
	must(0, roster.SaveContacts(t.Context(), "replica 1%", Contacts{SilentAfterSeconds: 90.5,
		ReportedAt: map[string]time.Time{"north": reportedAt.Add(time.Minute), "west 1%": reportedAt.Add(time.Hour)}}))

	saveWork(t, s, newCluster(1, 2, 2, 1))
	maintenance := &Maintenance{s}
	must(0, maintenance.Forget(t.Context(), "east", false))
	must(0, maintenance.Forget(t.Context(), "west 1%", true))
	must(0, s.Close())
}
