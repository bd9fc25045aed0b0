// Command coordinator assigns Virtual Nodes to the members of WatchGroups, which are the replicas of sharded controllers, and labels objects
// with their Virtual Nodes.
package main

import (
	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/app/component"
	"github.com/drover-sh/drover/internal/app/coordinator"
)

func main() { component.Execute(command()) }

func command() *cobra.Command {
	cmd := component.Command("drover-coordinator", "Assigns objects to the replicas of sharded controllers",
		"every change of a slice", &configv1alpha1.CoordinatorConfiguration{}, coordinator.Run)
	cmd.AddCommand(webhookCommand(), uninstallCommand())
	return cmd
}

func webhookCommand() *cobra.Command {
	var namespace, caFile string
	cmd := &cobra.Command{
		Use:     "webhook",
		Short:   "Prints the webhook's configuration for the WatchGroups on standard input",
		Example: "  kubectl get watchgroups -A -o yaml | drover-coordinator webhook --ca-file ca.crt | kubectl apply -f -",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return coordinator.WriteWebhook(cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr(), namespace, caFile)
		},
	}
	cmd.Flags().StringVar(&namespace, "namespace", fleetv1alpha1.SystemNamespace, "namespace of the coordinator")
	cmd.Flags().StringVar(&caFile, "ca-file", "", "authority of the webhook's certificate; empty: the system's, or cert-manager sets it")
	return cmd
}

func uninstallCommand() *cobra.Command {
	var namespace, kubeconfig string
	cmd := &cobra.Command{
		Use:   "uninstall",
		Short: "Deletes WatchGroups, VirtualNodeSlices and the webhook, before the coordinator is deleted",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			config, err := component.RESTConfig(kubeconfig, "drover-uninstall")
			if err != nil {
				return err
			}
			c, err := client.New(config, client.Options{Scheme: coordinator.Scheme()})
			if err != nil {
				return err
			}
			return coordinator.Uninstall(cmd.Context(), c, namespace)
		},
	}
	cmd.Flags().StringVar(&namespace, "namespace", "", "namespace of the WatchGroups; empty: all")
	cmd.Flags().StringVar(&kubeconfig, "kubeconfig", "", "kubeconfig file; empty: the pod's service account")
	return cmd
}
