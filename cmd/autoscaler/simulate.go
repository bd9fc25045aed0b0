package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/drover-sh/drover/autoscaler/simulate"
)

func newSimulate() *cobra.Command {
	var file, output string
	command := &cobra.Command{
		Use:   "simulate -f FILE [-o json|html]",
		Short: "Shows the nodes that would be launched for clusters and pods in a file",
		Long: `Runs the autoscaler with simulated clusters in virtual time, and prints what it launches and terminates, and why.
It needs no cluster and no configuration. docs/guides/simulate.md describes the file.`,
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if output != "" && output != "json" && output != "html" {
				return fmt.Errorf("--output: %q: must be json, html or empty", output)
			}
			data, err := read(file, cmd.InOrStdin())
			if err != nil {
				return err
			}
			scenario, err := simulate.Parse(data)
			if err != nil {
				return fmt.Errorf("scenario %s: %w", file, err)
			}
			result, err := simulateWithProgress(cmd.Context(), scenario, cmd.ErrOrStderr())
			if err != nil {
				return fmt.Errorf("scenario %s: %w", file, err)
			}
			switch output {
			case "json":
				return json.NewEncoder(cmd.OutOrStdout()).Encode(result)
			case "html":
				return result.WriteHTML(cmd.OutOrStdout(), titleOf(file))
			}
			result.Print(cmd.OutOrStdout())
			return nil
		},
	}
	command.Flags().StringVarP(&file, "filename", "f", "", "scenario; - reads standard input")
	command.Flags().StringVarP(&output, "output", "o", "", "json: one JSON object; html: one page with plots")
	if err := command.MarkFlagRequired("filename"); err != nil {
		panic(err)
	}
	return command
}

// simulateWithProgress runs a scenario, and shows its progress if out is a terminal.
func simulateWithProgress(ctx context.Context, scenario *simulate.Scenario, out io.Writer) (*simulate.Result, error) {
	if file, ok := out.(*os.File); !ok || !term.IsTerminal(int(file.Fd())) {
		return simulate.Run(ctx, scenario)
	}
	line := &progressLine{out: out, total: scenario.Until.Duration, started: time.Now()}
	defer line.clear()
	return simulate.RunWithProgress(ctx, scenario, func(simulated time.Duration) { line.show(time.Now(), simulated) })
}

// progressLine is a line on a terminal that is written again each second. A run of less than a second shows nothing.
type progressLine struct {
	out     io.Writer
	total   time.Duration
	started time.Time
	// shown is the age of the run in the line, in whole seconds.
	shown time.Duration
}

// eraseLine moves the cursor of a terminal to the start of its line, and erases the line.
const eraseLine = "\r\x1b[K"

func (p *progressLine) show(now time.Time, simulated time.Duration) {
	if age := now.Sub(p.started).Truncate(time.Second); age > p.shown {
		p.shown = age
		fmt.Fprintf(p.out, "%ssimulated %s of %s (%.0f%%) in %s", eraseLine, simulated.Truncate(time.Second), p.total,
			100*simulated.Seconds()/p.total.Seconds(), age)
	}
}

func (p *progressLine) clear() {
	if p.shown > 0 {
		fmt.Fprint(p.out, eraseLine)
	}
}

// titleOf names a scenario on its page. It leaves out the directory, as the page may be passed on.
func titleOf(file string) string {
	if file == "-" {
		return "standard input"
	}
	return filepath.Base(file)
}

func read(file string, in io.Reader) ([]byte, error) {
	if file == "-" {
		return io.ReadAll(in)
	}
	return os.ReadFile(file)
}
