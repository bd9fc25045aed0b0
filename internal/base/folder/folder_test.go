package folder

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestTheCaseOfAnExtensionDoesNotMatter(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"README.md", "pool.YAML", "web.yaml"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files, warning, err := Files(dir)
	if want := []string{filepath.Join(dir, "pool.YAML"), filepath.Join(dir, "web.yaml")}; !slices.Equal(files, want) || warning != "" || err != nil {
		t.Errorf("got %v, the warning %q and the error %v, want %v", files, warning, err, want)
	}
}
