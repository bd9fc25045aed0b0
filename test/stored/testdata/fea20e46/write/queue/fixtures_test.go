package queue

import (
	"os"
	"path/filepath"
	"testing"
)

// TestWriteFixturesOfTheQueue needs everyObject of queue/every_object_test.go in the release.
func TestWriteFixturesOfTheQueue(t *testing.T) {
	for name, data := range everyObject(t) {
		path := filepath.Join(os.Getenv("FIXTURES"), "queue", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
