// Command playground starts a cluster with Drover on this machine and plays stories on it. See package playground.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/base/version"
	"github.com/drover-sh/drover/playground"
)

func main() {
	ctrllog.SetLogger(logr.Discard()) // the programs log to files
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer cancel()
	if err := command().ExecuteContext(ctx); err != nil {
		fmt.Fprintln(terminal.NewWriter(os.Stderr), "playground:", err) // it may have the lines of a log
		if ctx.Err() != nil {
			os.Exit(130)
		}
		os.Exit(1)
	}
}

func command() *cobra.Command {
	console := playground.NewConsole(os.Stdout)
	var provider string
	var kueue, fairSharing, kubeScheduler bool
	checkProvider := func(*cobra.Command, []string) error {
		if provider != "" && !slices.Contains(playground.Providers, provider) {
			return fmt.Errorf("--provider %q: must be one of %s", provider, strings.Join(playground.Providers, ", "))
		}
		return nil
	}
	run := &cobra.Command{
		Use: "run {STORY... | all}", Short: "Start a playground, play stories, clean up", Long: "Start a playground, play stories, clean up.\n\nStories:\n" + describeStories(),
		Args: cobra.MinimumNArgs(1), ValidArgs: append(playground.StoryNames(), "all"), PreRunE: checkProvider,
		RunE: func(cmd *cobra.Command, args []string) error {
			stories, err := playground.FindStories(args...)
			if err != nil {
				return err
			}
			return playground.Play(cmd.Context(), console, stories, provider)
		},
	}
	up := &cobra.Command{
		Use: "up", Short: "Keep a playground running and print its KUBECONFIG", Args: cobra.NoArgs, PreRunE: checkProvider,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if fairSharing && !kueue {
				return errors.New("--fair-sharing: requires --kueue")
			}
			return playground.Up(cmd.Context(), playground.Options{
				Console: console, Kueue: kueue, FairSharing: fairSharing, Provider: provider, KubeScheduler: kubeScheduler,
			})
		},
	}
	up.Flags().BoolVar(&kueue, "kueue", false, "also run the Kueue manager")
	up.Flags().BoolVar(&fairSharing, "fair-sharing", false, "turn on Fair Sharing in Kueue; requires --kueue")
	up.Flags().BoolVar(&kubeScheduler, "kube-scheduler", false,
		"also run a plain kube-scheduler; as with the chart's defaults, only pods of drover-scheduler get nodes")
	for _, cmd := range []*cobra.Command{run, up} {
		cmd.Flags().StringVar(&provider, "provider", "", "what launches the machines: "+strings.Join(playground.Providers, ", ")+" (make machines builds their controllers)")
	}
	root := &cobra.Command{
		Use: "playground", Short: "Start a cluster with Drover on this machine and play stories on it", SilenceUsage: true, SilenceErrors: true,
	}
	version.AddFlag(root)
	root.AddCommand(run, up, &cobra.Command{
		Use: "demo", Short: "Start a playground, play the main stories, clean up", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			stories := slices.DeleteFunc(playground.Stories(), func(s playground.Story) bool { return s.NotInDemo })
			err := playground.Play(cmd.Context(), console, stories, "")
			if err == nil {
				console.Line("\nNext: `bin/playground up` keeps a cluster running, for your own pods. `bin/playground run --help` lists all stories.")
			}
			return err
		},
	})
	return root
}

func describeStories() string {
	var text string
	for _, s := range playground.Stories() {
		text += fmt.Sprintf("  %-16s %s\n", s.Name, s.Title)
	}
	return text
}
