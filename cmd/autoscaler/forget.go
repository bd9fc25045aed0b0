package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/base/terminal"
)

type forgetOptions struct {
	force, dryRun bool
}

func newForget(flags *stateFlags) *cobra.Command {
	var options forgetOptions
	command := &cobra.Command{
		Use:   "forget --cluster ID",
		Short: "Forgets a cluster that has left the fleet, and frees its stock",
		Long: `Prints the cluster's machines, and deletes its state. No machine is terminated: end them yourself. A running autoscaler follows
within policy.surveyPeriod, and a stopped one at its next start. See docs/fleet.md#remove-a-cluster.`,
		Args: cobra.NoArgs,
		RunE: flags.run("forgot", func(cmd *cobra.Command, state *store.Maintenance) ([]string, error) {
			return options.forget(cmd, state, flags.clusters)
		}),
	}
	command.Flags().BoolVar(&options.force, "force", false, "also forget a cluster that has reported within policy.silentAfter")
	command.Flags().BoolVar(&options.dryRun, "dry-run", false, "only print what would be forgotten")
	return command
}

// forget checks all clusters before it forgets the first one.
func (o *forgetOptions) forget(cmd *cobra.Command, state *store.Maintenance, clusters []string) (forgotten []string, err error) {
	if len(clusters) == 0 {
		return nil, errors.New("--cluster: required")
	}
	var refusals []error
	for _, cluster := range clusters {
		found, err := state.Describe(cmd.Context(), cluster)
		if err != nil {
			return nil, err
		}
		printCluster(terminal.NewPrinter(cmd.OutOrStdout()), cluster, found)
		if time.Now().Before(found.SilentAt) && !o.force {
			refusals = append(refusals, fmt.Errorf("--cluster %q: it has reported lately, so nothing was forgotten. "+
				"Stop its manager and wait until %s, or add --force", cluster, found.SilentAt.UTC().Format(time.RFC3339)))
		}
	}
	if len(refusals) > 0 || o.dryRun {
		return nil, errors.Join(refusals...)
	}
	for _, cluster := range clusters {
		if err := state.Forget(cmd.Context(), cluster, o.force); err != nil {
			return forgotten, fmt.Errorf("forgetting cluster %q, repeat the command: %w", cluster, err)
		}
		forgotten = append(forgotten, "cluster "+cluster)
	}
	return forgotten, nil
}

func printCluster(out terminal.Printer, cluster string, state store.ClusterState) {
	out.Println("cluster", cluster)
	if !state.ReportedAt.IsZero() {
		out.Println("  last known report:", state.ReportedAt.UTC().Format(time.RFC3339))
	}
	for _, name := range state.Damaged {
		out.Println("  damaged object", name)
	}
	if state.Record == nil {
		return
	}
	for i := range state.Record.Machines {
		m := &state.Record.Machines[i]
		shape := &state.Record.Shapes[m.Shape]
		out.Printf("  machine %s: %s in %s, %s\n", m.ID, shape.Offering, shape.Domain, m.State)
	}
	for _, r := range state.Record.Reservations {
		out.Printf("  reservation %s of dispatcher %s\n", r.ID, r.Dispatcher)
	}
}
