package commandprovider

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/go-logr/logr"
)

// fixtures has the state that each release has written. Its README says how.
const fixtures = "../../../test/stored/testdata"

// The fixture has a machine in each phase, and a value in every field.
func TestTheMachinesOfEveryReleaseAreStoredAgainUnchanged(t *testing.T) {
	paths, err := filepath.Glob(filepath.Join(fixtures, "*", "machines.json"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("fixtures %v: %v", paths, err)
	}
	for _, path := range paths {
		stored, err := os.ReadFile(path)
		must(t, err)
		s, err := openState(t.Context(), filepath.Dir(file(t, "machines.json", string(stored))), logr.Discard())
		must(t, err)
		machines, err := s.load()
		must(t, err)
		must(t, s.save(machines))
		if string(s.saved) != string(stored) {
			t.Errorf("%s is stored again as\n%s", path, s.saved)
		}
	}
}
