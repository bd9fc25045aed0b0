package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/base/memory"
	"github.com/drover-sh/drover/internal/base/progress"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/simulate"
)

func newSimulate() *cobra.Command {
	var flags inputFlags
	var output string
	var validation inputs.Validation
	command := &cobra.Command{
		Use:   "simulate -f FILE [-o json|html|scenario]",
		Short: "Shows the nodes that would be launched for your manifests, or for a scenario",
		Long: `Runs the autoscaler with simulated clusters in virtual time, and prints the nodes, their price, and why pods cannot run.
The input is Kubernetes objects in YAML or JSON, or a scenario. Unknown kinds and fields are errors.
If the input has NodePools of Karpenter, only their nodes are launched.
It needs no cluster and no configuration. docs/estimate.md describes the input.`,
		Example: `  helm template shop my-chart | drover-autoscaler simulate -f -
  kubectl get all,pdb,pvc,storageclasses,namespaces,nodes -A -o json | drover-autoscaler simulate -f -
  drover-autoscaler simulate -f manifests.yaml -o scenario > scenario.yaml`,
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !slices.Contains([]string{"", "json", "html", "scenario"}, output) {
				return fmt.Errorf("--output: %q: must be json, html, scenario or empty", output)
			}
			memory.CollectLessOften()
			in, err := flags.load(inputs.Reader{Stdin: cmd.InOrStdin(), Stderr: cmd.ErrOrStderr(), Validation: validation})
			if err != nil {
				return err
			}
			defer printRemarks(cmd.ErrOrStderr(), in.remarks) // the answer comes first
			out := cmd.OutOrStdout()
			if output == "scenario" {
				return in.writeScenario(out)
			}
			result, err := simulateWithProgress(cmd.Context(), in.scenario, cmd.ErrOrStderr())
			if err != nil {
				return fmt.Errorf("scenario %s: %w", flags.lastFile(), err)
			}
			switch {
			case output == "json":
				return writeJSON(out, result, in.unresolved)
			case output == "html":
				return result.WriteHTML(terminal.NewWriter(out), titleOf(flags.lastFile()))
			case in.converted:
				result.PrintPrice(out, in.adviceForPending())
			default:
				result.Print(out)
			}
			return nil
		},
	}
	command.Flags().VarP(&flags.files, "filename", "f", "a file or folder with Kubernetes objects (may be repeated), or a scenario; - reads standard input")
	command.Flags().StringVar(&flags.prices, "prices", "", "aws, azure, gcp or an offerings file (default: the cloud of the Nodes in the input, else aws)")
	command.Flags().StringVarP(&flags.namespace, "namespace", "n", "", "namespace of the objects that name none")
	command.Flags().StringVarP(&output, "output", "o", "", "json: one JSON object; html: one page with plots; scenario: the scenario, without running it")
	validation.AddFlag(command)
	if err := command.MarkFlagRequired("filename"); err != nil {
		panic(err)
	}
	return command
}

func (in *input) writeScenario(out io.Writer) error {
	text, err := in.text()
	if err != nil {
		return err
	}
	text, err = terminal.YAML(text)
	if err != nil {
		return err
	}
	_, err = out.Write(text)
	return err
}

func writeJSON(out io.Writer, result *simulate.Result, unresolved []string) error {
	data, err := json.Marshal(struct {
		*simulate.Result
		UnresolvedReferences []string `json:"unresolvedReferences,omitempty"`
	}{Result: result, UnresolvedReferences: unresolved})
	if err != nil {
		return err
	}
	_, err = out.Write(append(terminal.JSON(data), '\n'))
	return err
}

func printRemarks(to io.Writer, remarks []string) {
	out := terminal.NewPrinter(to)
	if len(remarks) > 0 {
		out.Println()
	}
	for _, remark := range remarks {
		out.Println(remark)
	}
}

func (in *input) adviceForPending() string {
	if in.scenario.Karpenter != nil {
		return "If they need other nodes, change or add a NodePool."
	}
	return "If they need other nodes, choose a cloud or other offerings with --prices, or print the scenario with -o scenario and change its offerings."
}

// simulateWithProgress runs a scenario, and shows its progress if out is a terminal.
func simulateWithProgress(ctx context.Context, scenario *simulate.Scenario, out io.Writer) (*simulate.Result, error) {
	line := progress.Start(out)
	defer line.Stop()
	total := scenario.Until.Duration
	show := func(simulated time.Duration) {
		line.Show("simulated %s of %s (%.0f%%)", simulated.Truncate(time.Second), total, 100*simulated.Seconds()/total.Seconds())
	}
	show(0)
	return simulate.RunWithOptions(ctx, scenario, simulate.Options{Progress: show})
}

// titleOf names a scenario on its page. It leaves out the directory, as the page may be passed on.
func titleOf(file string) string { return filepath.Base(decoding.NameOf(file)) }
