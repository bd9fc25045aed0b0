package kueuemanager

import (
	"path/filepath"
	"testing"

	"github.com/drover-sh/drover/internal/harness/process"
)

func TestDeprecatedLogFileIsInTheDirectoryLogs(t *testing.T) {
	dir := t.TempDir()
	group, err := process.NewGroup(dir)
	if err != nil {
		t.Fatal(err)
	}
	m := &Manager{group: group, dir: dir}
	if got, want := m.LogFile(), filepath.Join(dir, "logs", "kueue.log"); got != want {
		t.Errorf("LogFile: %s, want %s", got, want)
	}
	if err := m.Stop(); err != nil {
		t.Error(err)
	}
}
