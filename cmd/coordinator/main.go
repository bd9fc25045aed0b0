// Command coordinator assigns Virtual Nodes to the members of WatchGroups, which are the replicas of sharded controllers, and labels objects
// with their Virtual Nodes.
package main

import (
	"github.com/spf13/cobra"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/component"
	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/sharding/coordinator"
)

func main() { component.Execute(command()) }

func command() *cobra.Command {
	cmd := component.Command("drover-coordinator", "Assigns objects to the replicas of sharded controllers",
		"every change of a slice", &configv1alpha1.CoordinatorConfiguration{}, coordinator.Run)
	cmd.AddCommand(webhookCommand())
	return cmd
}

func webhookCommand() *cobra.Command {
	var namespace, caFile string
	var validation inputs.Validation
	cmd := &cobra.Command{
		Use:     "webhook",
		Short:   "Prints the webhook's configuration for the WatchGroups on standard input",
		Long:    "Prints the webhook's configuration for the WatchGroups on standard input. It is needed only if webhook.register is false.",
		Example: "  kubectl get watchgroups -A -o yaml | drover-coordinator webhook --ca-file ca.crt | kubectl apply -f -",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			in := inputs.Reader{Stdin: cmd.InOrStdin(), Stderr: cmd.ErrOrStderr(), Validation: validation}
			return coordinator.WriteWebhook(in, cmd.OutOrStdout(), namespace, caFile)
		},
	}
	cmd.Flags().StringVar(&namespace, "namespace", fleetv1alpha1.SystemNamespace, "namespace of the coordinator")
	cmd.Flags().StringVar(&caFile, "ca-file", "", "authority of the webhook's certificate; empty: the system's, or cert-manager sets it")
	validation.AddFlag(cmd)
	return cmd
}
