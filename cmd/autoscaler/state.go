package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/sets"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/terminal"
)

func newState() *cobra.Command {
	command := &cobra.Command{
		Use:   "state",
		Short: "Backs up, restores and repairs the stored state, and forgets clusters",
		Long: `Works with a directory, a bucket and the API server, whether the autoscaler runs or not. Run it in the autoscaler's pod with
kubectl exec, without -t. See docs/operations.md#backups.`,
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
		RunE: flags.run("saved", func(cmd *cobra.Command, state *store.Maintenance) ([]string, error) {
			return state.Backup(cmd.Context(), cmd.OutOrStdout(), flags.clusters...)
		}),
	}, newRestore(&flags), newForget(&flags), newMoveFromClaim(&flags), newWait(&flags), &cobra.Command{
		Use:   "remove-damaged",
		Short: "Deletes the records and demand reports that this release cannot read",
		Args:  cobra.NoArgs,
		RunE: flags.run("removed", func(cmd *cobra.Command, state *store.Maintenance) ([]string, error) {
			return state.RemoveDamaged(cmd.Context(), flags.clusters...)
		}),
	})
	return command
}

func newRestore(flags *stateFlags) *cobra.Command {
	var size string
	command := &cobra.Command{
		Use:   "restore < FILE",
		Short: "Replaces the state of clusters by the backup on the standard input",
		Args:  cobra.NoArgs,
		RunE: flags.run("restored", func(cmd *cobra.Command, state *store.Maintenance) ([]string, error) {
			maxSize, err := decoding.ParseQuantity(size)
			if err != nil {
				return nil, fmt.Errorf("--max-size %s: %w", size, err)
			}
			if maxSize.Value() <= 0 {
				return nil, fmt.Errorf("--max-size %s: must be positive", size)
			}
			return restore(cmd, state, maxSize.Value(), flags.clusters)
		}),
	}
	command.Flags().StringVar(&size, "max-size", resource.NewQuantity(store.DefaultMaxBackupSize, resource.BinarySI).String(),
		"largest `quantity` of bytes in the backup without its compression; one file in it may have an eighth of that")
	return command
}

// restore restores a backup, and names the clusters that the state has only because of it. A forgotten cluster leaves no trace, so each of
// them may be one.
func restore(cmd *cobra.Command, state *store.Maintenance, maxSize int64, clusters []string) ([]string, error) {
	before, err := state.KeptClusters(cmd.Context())
	if err != nil {
		return nil, err
	}
	restored, restoreErr := state.Restore(cmd.Context(), cmd.InOrStdin(), maxSize, clusters...)
	if len(restored) == 0 {
		return nil, restoreErr
	}
	after, err := state.KeptClusters(cmd.Context())
	out := terminal.NewPrinter(cmd.ErrOrStderr())
	for _, id := range sets.List(after.Difference(before)) {
		out.Println(fmt.Sprintf("The backup brings back the cluster %s, whose machines now count against the stock. "+
			"If it was forgotten, run state forget --cluster %[1]s again.", id))
	}
	return restored, errors.Join(restoreErr, err)
}

type stateFlags struct {
	config, address string
	clusters        []string
}

// load returns the configuration that names the state.
func (f *stateFlags) load() (*configv1alpha1.AutoscalerConfiguration, error) {
	config := &configv1alpha1.AutoscalerConfiguration{State: f.address}
	if f.address != "" {
		return config, nil
	}
	return config, configv1alpha1.Load(f.config, config)
}

// stateAction returns the objects that it has handled.
type stateAction func(*cobra.Command, *store.Maintenance) ([]string, error)

// run returns a RunE that prints the objects of an action with a verb. It leaves the standard output to the backup.
func (f *stateFlags) run(verb string, action stateAction) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
		config, err := f.load()
		if err != nil {
			return err
		}
		state, err := store.OpenMaintenance(cmd.Context(), config.State)
		if err != nil {
			return err
		}
		defer state.Close()
		objects, err := action(cmd, state)
		out := terminal.NewPrinter(cmd.ErrOrStderr())
		for _, name := range objects {
			out.Println(verb, name)
		}
		if len(objects) == 0 && err == nil {
			out.Println(verb, "nothing")
		}
		return err
	}
}
