package store

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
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
