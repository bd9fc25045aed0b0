package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestANewcomerReadsAtMost3500Words counts the words of the pages that a user reads before running Drover, as `wc -w` does.
func TestANewcomerReadsAtMost3500Words(t *testing.T) {
	const limit = 3500
	root, _ := pagesOf(t)
	words := map[string]int{}
	total := 0
	for _, page := range []string{"README.md", "docs/concepts.md", "docs/guides/getting-started.md"} {
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		words[page] = len(strings.Fields(string(text)))
		total += words[page]
	}
	if total > limit {
		t.Errorf("%d words, want at most %d: move details to another guide or to docs/reference: %v", total, limit, words)
	}
}
