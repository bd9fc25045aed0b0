package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/volumeclaim"
	"github.com/drover-sh/drover/internal/base/component"
	"github.com/drover-sh/drover/internal/base/terminal"
)

func newMoveFromClaim(flags *stateFlags) *cobra.Command {
	command := &cobra.Command{Use: "move-from-claim", Short: "Moves the state out of the mounted volume claim of the autoscaler's StatefulSet"}
	from := command.Flags().String("from", volumeclaim.Directory, "`URL` of the state in the claim")
	return retried(command, flags, func(ctx context.Context, claim volumeclaim.Claim, config *configv1alpha1.AutoscalerConfiguration) error {
		moved, err := claim.Move(ctx, *from, config.State)
		if err == nil {
			terminal.NewPrinter(command.ErrOrStderr()).Printf("moved %d objects to %s\n", moved, config.State)
		}
		return err
	})
}

func newWait(flags *stateFlags) *cobra.Command {
	command := &cobra.Command{Use: "wait", Short: "Waits until the autoscaler's StatefulSet is gone, and the state has left its volume claim"}
	isChosen := command.Flags().Bool("chosen", false, "the user has named the state, so a claim does not count if that state is in use")
	return retried(command, flags, func(ctx context.Context, claim volumeclaim.Claim, config *configv1alpha1.AutoscalerConfiguration) error {
		return claim.CheckMoved(ctx, config, *isChosen)
	})
}

// claimAction returns an error if it cannot be done yet.
type claimAction func(context.Context, volumeclaim.Claim, *configv1alpha1.AutoscalerConfiguration) error

// retried makes a command that only the chart runs. It repeats the action, because an upgrade changes its objects in no fixed order. In
// the end it fails, so that the reason shows in the status of its pod.
func retried(command *cobra.Command, flags *stateFlags, action claimAction) *cobra.Command {
	command.Hidden = true
	command.Args = cobra.NoArgs
	kubeconfig := command.Flags().String("kubeconfig", "", "kubeconfig `file`; default: the cluster of the pod in which the command runs")
	namespace := command.Flags().String("namespace", fleetv1alpha1.SystemNamespace, "`namespace` of the autoscaler")
	timeout := command.Flags().Duration("timeout", time.Minute, "no attempt begins after this time")
	command.RunE = func(cmd *cobra.Command, _ []string) error {
		config, err := flags.load()
		if err != nil {
			return err
		}
		restConfig, err := component.RESTConfig(*kubeconfig, "drover-autoscaler")
		if err != nil {
			return err
		}
		client, err := kubernetes.NewForConfig(restConfig)
		if err != nil {
			return err
		}
		claim := volumeclaim.Claim{Client: client, Namespace: *namespace}
		// The timeout does not cancel an attempt: a large move takes longer.
		_ = wait.PollUntilContextTimeout(cmd.Context(), time.Second, *timeout, true, func(context.Context) (bool, error) {
			err = action(cmd.Context(), claim, config)
			return err == nil, nil
		})
		return err
	}
	return command
}
