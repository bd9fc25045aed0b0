// Command plainlint reports statements that do several things at once. `make lint` runs it. It reads all Go files below the current
// directory, of all modules and build tags, except generated files and testdata. The rules are in check.go.
package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// skippedDirs have no source of the project. Hidden directories are skipped, too.
var skippedDirs = []string{"bin", "out"}

func main() {
	findings, err := checkTree(os.DirFS("."))
	if err != nil {
		fmt.Fprintln(os.Stderr, "plainlint:", err)
		os.Exit(2)
	}
	for _, f := range findings {
		fmt.Printf("%s: %s (plainlint)\n", f.position, f.advice)
	}
	if len(findings) > 0 {
		os.Exit(1)
	}
}

func checkTree(tree fs.FS) ([]finding, error) {
	var findings []finding
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && isSkipped(name) {
			return fs.SkipDir
		}
		if entry.IsDir() || path.Ext(name) != ".go" {
			return nil
		}
		source, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		found, err := checkFile(name, source)
		findings = append(findings, found...)
		return err
	})
	return findings, err
}

func isSkipped(dir string) bool {
	base := path.Base(dir)
	hidden := base != "." && strings.HasPrefix(base, ".")
	return hidden || base == "testdata" || slices.Contains(skippedDirs, dir)
}
