package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/sharding"
)

// Drover cannot keep an operator from copying the labels of a group to its pods, or from waiting for its own conversion webhook.
func TestTheShardingGuideWarnsBeforeTheInstall(t *testing.T) {
	root, _ := pagesOf(t)
	text, err := os.ReadFile(filepath.Join(root, "docs/guides/sharded-controller.md"))
	if err != nil {
		t.Fatal(err)
	}
	beforeInstall, _, found := strings.Cut(string(text), "\n## Install\n")
	if !found {
		t.Fatal("the guide has no section Install")
	}
	for _, want := range []string{
		"CompleteReads: true", "`" + sharding.LabelVirtualNode + "`", "`" + sharding.LabelBucket + "`", "pods restart",
		"publishNotReadyAddresses", "OnLost", "spec.namespaces",
	} {
		if !strings.Contains(beforeInstall, want) {
			t.Errorf("the guide does not have %q before the install", want)
		}
	}
}
