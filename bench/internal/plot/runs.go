// Package plot stores the figures of the churn, and draws its bills against its evictions. It measures nothing.
//
// Start reading at SVG.
package plot

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/drover-sh/drover/bench/internal/churn"
)

// Dir is where the benchmark saves its runs, relative to the root of the repository.
const Dir = "out/churn"

// Run has the figures of one load.
type Run struct {
	Load    string
	Minutes float64
	Points  []Point
}

// Point has the figures of one side.
type Point struct {
	Side      churn.Side
	Bill      float64
	Evictions int
}

// Save replaces the file of the run's load in a directory.
func (r Run) Save(dir string) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("encoding the figures of %s: %w", r.Load, err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, r.Load+".json"), data, 0o644)
}

// ReadRuns returns the saved runs in the order of their names.
func ReadRuns(dir string) ([]Run, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return nil, fmt.Errorf("listing %s: %w", dir, err)
	}
	runs := make([]Run, len(paths))
	for i, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(data, &runs[i]); err != nil {
			return nil, fmt.Errorf("reading %s: %w", path, err)
		}
	}
	return runs, nil
}
