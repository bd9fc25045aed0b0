package main

import (
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/resource"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler"
)

func newState() *cobra.Command {
	command := &cobra.Command{
		Use:   "state",
		Short: "Backs up, restores and repairs the stored state, and forgets clusters",
		Long: `Works with a directory, a bucket and the API server, whether the autoscaler runs or not. Run it in the autoscaler's pod with
kubectl exec, without -t. See docs/guides/operations.md#backups.`,
		Args: cobra.NoArgs, // a misspelt command must not succeed, and write the help into a backup
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	var flags stateFlags
	command.PersistentFlags().StringVar(&flags.config, "config", "/etc/drover/autoscaler.yaml", "AutoscalerConfiguration `file` that names the state")
	command.PersistentFlags().StringVar(&flags.address, "state", "", "`URL` of the state, in place of --config")
	command.PersistentFlags().StringArrayVar(&flags.clusters, "cluster", nil, "`ID` of a cluster, may be repeated; default, except for forget: all")
	command.MarkFlagsMutuallyExclusive("config", "state")
	command.AddCommand(&cobra.Command{
		Use:   "backup > FILE",
		Short: "Writes a backup to the standard output",
		Args:  cobra.NoArgs,
		RunE: flags.run("saved", func(cmd *cobra.Command, state *autoscaler.StateMaintenance) ([]string, error) {
			return state.Backup(cmd.Context(), cmd.OutOrStdout(), flags.clusters...)
		}),
	}, newRestore(&flags), newForget(&flags), &cobra.Command{
		Use:   "remove-damaged",
		Short: "Deletes the records and roll-ups that this release cannot read",
		Args:  cobra.NoArgs,
		RunE: flags.run("removed", func(cmd *cobra.Command, state *autoscaler.StateMaintenance) ([]string, error) {
			return state.RemoveDamaged(cmd.Context(), flags.clusters...)
		}),
	})
	return command
}

func newRestore(flags *stateFlags) *cobra.Command {
	maxSize := resource.QuantityValue{Quantity: resource.MustParse("256Mi")}
	command := &cobra.Command{
		Use:   "restore < FILE",
		Short: "Replaces the state of clusters by the backup on the standard input",
		Args:  cobra.NoArgs,
		RunE: flags.run("restored", func(cmd *cobra.Command, state *autoscaler.StateMaintenance) ([]string, error) {
			if maxSize.Value() <= 0 {
				return nil, fmt.Errorf("--max-size %s: must be positive", &maxSize.Quantity)
			}
			return state.RestoreUpTo(cmd.Context(), cmd.InOrStdin(), maxSize.Value(), flags.clusters...)
		}),
	}
	command.Flags().Var(&maxSize, "max-size", "limit for the backup without its compression; one file in it may have an eighth of that")
	return command
}

type stateFlags struct {
	config, address string
	clusters        []string
}

// stateAction returns the objects that it has handled.
type stateAction func(*cobra.Command, *autoscaler.StateMaintenance) ([]string, error)

// run returns a RunE that prints the objects of an action with a verb. It leaves the standard output to the backup.
func (f *stateFlags) run(verb string, action stateAction) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
		config := configv1alpha1.AutoscalerConfiguration{State: f.address}
		if f.address == "" {
			if err := configv1alpha1.Load(f.config, &config); err != nil {
				return err
			}
		}
		state, err := autoscaler.OpenStateMaintenance(cmd.Context(), config.State)
		if err != nil {
			return err
		}
		defer state.Close()
		objects, err := action(cmd, state)
		for _, name := range objects {
			fmt.Fprintln(cmd.ErrOrStderr(), verb, name)
		}
		if len(objects) == 0 && err == nil {
			fmt.Fprintln(cmd.ErrOrStderr(), verb, "nothing")
		}
		return err
	}
}
