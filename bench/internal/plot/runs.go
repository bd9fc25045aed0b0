// Package plot stores the figures of the churn, and draws its bills against its evictions. It measures nothing.
//
// Start reading at SVG.
package plot

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/drover-sh/drover/bench/internal/churn"
)

// Dir is where the benchmark saves its runs, relative to the root of the repository.
const Dir = "out/churn"

// Run has the figures of one load.
type Run struct {
	Load    string
	Seed    uint64
	Minutes float64
	Points  []Point
}

// Point has the figures of one side.
type Point struct {
	Side      churn.Side
	Bill      float64
	Evictions int
}

// Save writes the file of the run's load in a directory. It keeps the other sides of earlier runs with the same seed and length, so that a
// small machine can run a few sides at a time.
func (r Run) Save(dir string) error {
	path := filepath.Join(dir, r.Load+".json")
	earlier, err := readRun(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if earlier.Seed == r.Seed && earlier.Minutes == r.Minutes {
		others := slices.DeleteFunc(earlier.Points, r.hasSideOf)
		r.Points = slices.Concat(others, r.Points)
	}
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("encoding the figures of %s: %w", r.Load, err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o644)
}

func (r Run) hasSideOf(other Point) bool {
	return slices.ContainsFunc(r.Points, func(p Point) bool { return p.Side == other.Side })
}

// ReadRuns returns the saved runs in the order of their names.
func ReadRuns(dir string) ([]Run, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return nil, fmt.Errorf("listing %s: %w", dir, err)
	}
	runs := make([]Run, len(paths))
	for i, path := range paths {
		runs[i], err = readRun(path)
		if err != nil {
			return nil, err
		}
	}
	return runs, nil
}

func readRun(path string) (Run, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return Run{}, err
	}
	var run Run
	if err := json.Unmarshal(data, &run); err != nil {
		return Run{}, fmt.Errorf("reading %s: %w", path, err)
	}
	return run, nil
}
