package main

import (
	"github.com/spf13/cobra"
	"k8s.io/klog/v2"

	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/providers/karpenter"
)

func newGiveBack() *cobra.Command {
	var kubeconfig string
	command := &cobra.Command{
		Use:   "give-back",
		Short: "Gives all NodePools back to Karpenter, with their nodes",
		Long: `Labels each NodePool that was taken over with fleet.lucy.sh/managed=false, and removes Drover's labels and annotations from it, its NodeClaims and
its Nodes. No pod is evicted. It works whether the autoscaler runs or not. helm uninstall does the same.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := karpenter.GiveBack(cmd.Context(), kubeconfig, klog.Background()); err != nil {
				return err
			}
			terminal.NewPrinter(cmd.OutOrStdout()).Println("Karpenter has all NodePools.")
			return nil
		},
	}
	command.Flags().StringVar(&kubeconfig, "kubeconfig", "", "kubeconfig file; default: the cluster of the pod in which the command runs")
	return command
}
