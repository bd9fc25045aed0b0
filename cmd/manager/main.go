// Command manager connects a cluster to the infrastructure autoscaler: it sends the cluster's demand, receives the autoscaler's feed, and drains
// nodes.
package main

import (
	"github.com/spf13/cobra"
	_ "golang.org/x/crypto/x509roots/fallback" // the image has no certificate authorities

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/component"
	"github.com/drover-sh/drover/internal/manager"
)

func main() { component.Execute(command()) }

func command() *cobra.Command {
	cmd := component.Command("drover-manager", "Connects a cluster to the infrastructure autoscaler", "retries",
		&configv1alpha1.ManagerConfiguration{}, manager.Run)
	cmd.AddCommand(removeMarksCommand(), uninstallCommand())
	return cmd
}
