package main

import (
	"errors"
	"os"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/component"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/manager/uninstall"
)

const (
	terminationWait = 90 * time.Second
	// exitRefused is in the podFailurePolicy of the Job, so that it does not repeat a refusal.
	exitRefused = 3
)

func uninstallCommand() *cobra.Command {
	hook := uninstall.Hook{Remover: uninstall.Remover{Clock: clock.RealClock{}, Log: klog.Background(), TerminationWait: terminationWait}}
	cmd := &cobra.Command{
		Use:    "uninstall --job NAME",
		Short:  "Runs in the chart's Job: refuses an uninstall while something depends on Drover, and otherwise cleans up",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if hook.Client, err = connect(hook.Kubeconfig); err != nil {
				return err
			}
			err = hook.Run(cmd.Context())
			if errors.Is(err, uninstall.ErrRefused) {
				terminal.NewPrinter(cmd.ErrOrStderr()).Println(err)
				os.Exit(exitRefused)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&hook.Kubeconfig, "kubeconfig", "", "kubeconfig file; empty: the pod's service account")
	cmd.Flags().StringVar(&hook.Namespace, "namespace", fleetv1alpha1.SystemNamespace, "namespace of Drover")
	cmd.Flags().StringVar(&hook.Job, "job", "", "name of the Job in which the command runs")
	cmd.Flags().BoolVar(&hook.GiveBack, "give-back", false, "give all NodePools back to Karpenter")
	cmd.Flags().BoolVar(&hook.DefaultScheduler, "default-scheduler", false, "refuse while pods of drover-scheduler are pending")
	cmd.Flags().BoolVar(&hook.KueueOnly, "kueue-only", false, "check and clean up only the objects of Kueue")
	return cmd
}

// connect returns the client of package uninstall.
func connect(kubeconfig string) (client.Client, error) {
	ctrl.SetLogger(klog.Background())
	config, err := component.RESTConfig(kubeconfig, "drover-uninstall")
	if err != nil {
		return nil, err
	}
	return client.New(config, client.Options{Scheme: uninstall.Scheme()})
}
