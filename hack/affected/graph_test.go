package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func importing(dir string) string { return `package p; import _ "` + modulePrefix + dir + `"` }

func (r reasons) dirs() string { return strings.Join(slices.Sorted(maps.Keys(r)), " ") }

func TestAChangeAffectsThePackagesThatDependOnIt(t *testing.T) {
	all := packages{}
	for file, source := range map[string]string{
		"low/a.go":           "package p\n//go:embed all:pages prices/*.yaml\nvar files embed.FS",
		"lower/a.go":         "package p",
		"middle/a.go":        importing("low"),
		"middle/a_test.go":   importing("helper"),
		"high/a.go":          importing("middle"),
		"helper/a.go":        `package p; var dir = filepath.Join(root, "docs", "images", name)`,
		"tagged/a.go":        "//go:build next\n\n" + importing("lower"),
		"stale/a.go":         importing("deleted"),
		"reader/a_test.go":   `package p; var a, b, c, word = "../low/testdata", root + "/README.md", "docs/design/%s.md", "high"`,
		"hack/helm/own/a.go": "package p",
	} {
		if err := all.add(file, []byte(source)); err != nil {
			t.Fatal(err)
		}
	}
	everything := all.each("").dirs()
	for name, test := range map[string]struct{ file, want string }{
		"code reaches indirect importers":      {"low/a.go", "high low middle"},
		"and not what it imports":              {"high/a.go", "high"},
		"a test reaches no importer":           {"low/a_test.go", "low"},
		"nor does the import of a test":        {"helper/a.go", "helper middle"},
		"build tags hide no import":            {"lower/a.go", "lower tagged"},
		"a deleted package":                    {"deleted/a.go", "stale"},
		"an embedded pattern":                  {"low/prices/a.yaml", "high low middle"},
		"an embedded directory":                {"low/pages/a.md", "high low middle"},
		"test data that another package reads": {"low/testdata/a.go", "low reader"},
		"a path in parts, in a test's helper":  {"docs/images/a.svg", "helper middle"},
		"a page that a test reads":             {"README.md", "reader"},
		"a formatted path":                     {"docs/design/a.md", "reader"},
		"a page that no test reads":            {"docs/designs.md", ""},
		"a nested module":                      {"hack/helm/go.sum", "hack/helm/own"},
		"the root module":                      {"go.mod", everything},
		"an unknown file":                      {"hack/new.sh", everything},
	} {
		if got := all.affectedBy([]string{test.file}).dirs(); got != test.want {
			t.Errorf("%s: %s affects %q, want %q", name, test.file, got, test.want)
		}
	}
	if got, want := all.affectedBy([]string{"low/a.go"})["high"], "middle <- low <- low/a.go"; got != want {
		t.Errorf("the reason is %q, want %q", got, want)
	}
}
