package autoscaler

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// TestWriteFixturesOfBackups needs the result of TestWriteFixturesOfTheState. It runs later because of the name of this file.
func TestWriteFixturesOfBackups(t *testing.T) {
	for name, source := range map[string]string{
		"state.tar.gz":   "state/directory",
		"changes.tar.gz": "../b2a0407a/changes",
	} {
		dir := t.TempDir()
		must(t, os.CopyFS(dir, os.DirFS(filepath.Join(os.Getenv("FIXTURES"), source))))
		state, err := OpenStateMaintenance(t.Context(), "file://"+dir)
		must(t, err)
		var archive bytes.Buffer
		_, err = state.Backup(t.Context(), &archive)
		must(t, err)
		must(t, state.Close())
		writeFixture(t, filepath.Join("backups", name), archive.Bytes())
	}
}
