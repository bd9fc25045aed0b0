// Command crdreference writes the reference page of the CRDs from their schemas. Start reading at page.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"
)

func main() {
	dir := flag.String("crds", "manifests/chart/crd", "directory with one CRD in each file")
	file := flag.String("file", "docs/crds.md", "the page to write")
	flag.Parse()
	if err := write(*dir, *file); err != nil {
		fmt.Fprintf(os.Stderr, "crdreference: writing %s: %v\n", *file, err)
		os.Exit(1)
	}
}

func write(dir, file string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	crds := make([]apiextensionsv1.CustomResourceDefinition, len(entries))
	for i, entry := range entries {
		text, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return err
		}
		if err := yaml.Unmarshal(text, &crds[i]); err != nil {
			return fmt.Errorf("%s: %w", entry.Name(), err)
		}
	}
	return os.WriteFile(file, []byte(page(crds)), 0o644)
}
