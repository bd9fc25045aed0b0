// Package folder finds the manifests in a folder, as kubectl's flag -f does. It reads no file. Start reading at Files.
package folder

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

var extensions = []string{".json", ".yaml", ".yml"}

// Files returns the YAML and JSON files of a folder, sorted by name. It returns any other path unchanged, also "-" and one that does not exist.
// The warning names the subfolders, which are not read. It is empty if there are none.
func Files(path string) (files []string, warning string, _ error) {
	if path == "-" || !isFolder(path) {
		return []string{path}, "", nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, "", err
	}
	var subfolders []string
	for _, entry := range entries {
		file := filepath.Join(path, entry.Name())
		switch folder := isFolder(file); {
		case folder && !strings.HasPrefix(entry.Name(), "."):
			subfolders = append(subfolders, entry.Name())
		case !folder && slices.Contains(extensions, strings.ToLower(filepath.Ext(file))):
			files = append(files, file)
		}
	}
	if len(files) == 0 {
		return nil, "", fmt.Errorf("the folder %s has no file that ends with %s; subfolders are not read", path, strings.Join(extensions, ", "))
	}
	if len(subfolders) > 0 {
		warning = fmt.Sprintf("the subfolders of %s are not read: %s", path, strings.Join(subfolders, ", "))
	}
	return files, warning, nil
}

// isFolder follows symbolic links.
func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
