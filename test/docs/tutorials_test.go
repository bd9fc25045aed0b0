package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/harness/pages"
)

var yamlPath = regexp.MustCompile(`[\w/-]+\.yaml`)

// Each object that a tutorial shows is in a file that its next commands name. TestTutorials, in package playground, runs these commands.
func TestTutorialsShowTheirFiles(t *testing.T) {
	root, _ := pagesOf(t)
	tutorials, err := filepath.Glob(filepath.Join(root, "docs/tutorials/*.md"))
	if err != nil || len(tutorials) == 0 {
		t.Fatalf("no tutorials: %v", err)
	}
	for _, tutorial := range tutorials {
		blocks, err := pages.Blocks(tutorial)
		if err != nil {
			t.Fatal(err)
		}
		for i, b := range blocks {
			if b.Language != "yaml" {
				continue
			}
			files := nextFiles(root, blocks[i:])
			for document := range strings.SplitSeq(b.Text, "---\n") {
				if !strings.Contains(files, document) {
					t.Errorf("%s: no file of the next commands has:\n%s", b, document)
				}
			}
		}
	}
}

// nextFiles returns the content of the repository's YAML files that the first block of commands names.
func nextFiles(root string, blocks []pages.Block) (content string) {
	commands := slices.IndexFunc(blocks, func(b pages.Block) bool { return b.Language == "" })
	if commands < 0 {
		return ""
	}
	for _, path := range yamlPath.FindAllString(blocks[commands].Text, -1) {
		text, _ := os.ReadFile(filepath.Join(root, path)) // a command may also name a file of the playground
		content += string(text)
	}
	return content
}
