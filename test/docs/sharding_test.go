package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The library cannot see what a program keeps in memory, or the clients that it builds by itself.
func TestTheShardingGuideWarnsBeforeTheInstall(t *testing.T) {
	root, _ := pagesOf(t)
	text, err := os.ReadFile(filepath.Join(root, "docs/sharded-controller.md"))
	if err != nil {
		t.Fatal(err)
	}
	beforeInstall, _, found := strings.Cut(string(text), "\n## Install\n")
	if !found {
		t.Fatal("the guide has no section Install")
	}
	for _, want := range []string{"sharded.NewManager", "DROVER_WATCH_GROUP", "mutex", "OnLost", "mgr.GetConfig()", "spec.namespaces"} {
		if !strings.Contains(beforeInstall, want) {
			t.Errorf("the guide does not have %q before the install", want)
		}
	}
}
