// Command churnplot draws the bills of the churn against its evictions, from the figures that its runs have saved.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"github.com/drover-sh/drover/bench/internal/plot"
)

func main() {
	dir := flag.String("figures", plot.Dir, "the directory with the figures of the runs")
	output := flag.String("o", filepath.Join(plot.Dir, "churn.svg"), "the file to write")
	flag.Parse()
	if err := draw(*dir, *output); err != nil {
		fmt.Fprintln(os.Stderr, "churnplot:", err)
		os.Exit(1)
	}
}

func draw(dir, output string) error {
	runs, err := plot.ReadRuns(dir)
	if err != nil {
		return err
	}
	svg, err := plot.SVG(runs)
	if err != nil {
		return fmt.Errorf("drawing the figures in %s: %w", dir, err)
	}
	return os.WriteFile(output, svg, 0o644)
}
