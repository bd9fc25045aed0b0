package docs

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// otherNames look like keys, but Drover puts them on no object as a label, an annotation or a taint.
var otherNames = map[string]string{
	"fleet.lucy.sh/available-capacity": "a controller",
	"fleet.lucy.sh/dispatcher":         "a controller",
	"fleet.lucy.sh/counted-devices":    "only in memory",
	"fleet.lucy.sh/device-claims":      "only in memory",
	"drover.sh/template-of":            "only in memory",
	"fleet.lucy.sh/no-such-label":      "a selector that matches nothing",
	"fleet.lucy.sh/kwok-machine":       "written only by earlier releases",
	"fleet.lucy.sh/workload-uid":       "written only by earlier releases",
	"kueue.drover.sh/promises":         "a hash key",
	"backstop.drover.sh/gang":          "an index",
	"backstop.drover.sh/victim":        "an index",
	"capacityrequest.drover.sh/gang":   "an index",
	"drover.sh/identities":             "an index",
	"drover.sh/owner":                  "an index",
	"drover.sh/slices-of-node":         "an index",
}

func TestThePageOfLabelsHasExactlyTheKeysOfTheCode(t *testing.T) {
	root, _ := pagesOf(t)
	documented := documentedKeys(t, filepath.Join(root, "docs/labels.md"))
	used := keysOfProduct(t, os.DirFS(root))
	for key, file := range used {
		if !documented[key] && otherNames[key] == "" {
			t.Errorf("%s has %s: add it to docs/labels.md, or to otherNames", file, key)
		}
	}
	for key := range documented {
		if used[key] == "" {
			t.Errorf("docs/labels.md has %s, which the code does not use", key)
		}
	}
	for name, what := range otherNames {
		if used[name] == "" || documented[name] {
			t.Errorf("%s is no longer %s: remove it from otherNames", name, what)
		}
	}
}

// documentedKeys returns the keys in the first column of a page's table.
func documentedKeys(t *testing.T, file string) map[string]bool {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	keys := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "| ") {
			continue
		}
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		if len(cells) != 4 || slices.Contains(cells, "") {
			t.Errorf("row %s: want the object, the writer, and whether users may remove the key", cells[0])
		}
		for _, span := range codeSpan.FindAllString(cells[0], -1) {
			key := strings.Trim(span, "`")
			if keys[key] {
				t.Errorf("the page has two rows for %s", key)
			}
			keys[key] = true
		}
	}
	return keys
}

var (
	// ownKey matches no type of a condition, as these begin with a capital letter.
	ownKey     = regexp.MustCompile(`[a-z.]*(fleet\.lucy\.sh|loadbalance\.k8s\.io|drover\.sh)/[a-z][a-z0-9-]*`)
	apiVersion = regexp.MustCompile(`/v\d`)
	notProduct = regexp.MustCompile(`^(\.[^/]+|bench|bin|examples|hack|out|playground|test|internal/harness)$|/testdata$`)
)

// keysOfProduct maps each key in the programs, the libraries and the chart to a file that has it.
func keysOfProduct(t *testing.T, repository fs.FS) map[string]string {
	t.Helper()
	keys := map[string]string{}
	err := fs.WalkDir(repository, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && notProduct.MatchString(file) {
			return fs.SkipDir
		}
		if entry.IsDir() || !mayHaveKeys(file) {
			return nil
		}
		content, err := fs.ReadFile(repository, file)
		if err != nil {
			return err
		}
		text := string(content)
		if path.Ext(file) == ".go" {
			text = stringsIn(text)
		}
		for _, key := range ownKey.FindAllString(text, -1) {
			if !apiVersion.MatchString(key) {
				keys[key] = file
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func mayHaveKeys(file string) bool {
	if path.Ext(file) == ".go" {
		return !strings.HasSuffix(file, "_test.go")
	}
	return strings.HasPrefix(file, "manifests/chart/")
}

// stringsIn returns the string literals of Go code, so that a comment does not count as a use of a key.
func stringsIn(code string) string {
	code = strings.ReplaceAll(code, `GroupName + "`, `"`+fleetv1alpha1.GroupName)
	var tokens scanner.Scanner
	tokens.Init(token.NewFileSet().AddFile("", -1, len(code)), []byte(code), nil, 0)
	var literals strings.Builder
	for {
		_, kind, literal := tokens.Scan()
		switch kind {
		case token.EOF:
			return literals.String()
		case token.STRING:
			literals.WriteString(literal)
		}
	}
}
