// Package kubectl is the plugin `kubectl drover`. It only reads objects: plan compares the nodes of any cluster with those that Drover would launch,
// why explains why a pod is pending or a node stays, status shows cost, demand and machines, and queue lists the workloads of Kueue.
// Start reading at Command, then makePlan, whyOf and newClusterSnapshot.
package kubectl

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/base/memory"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/base/version"
)

// command has the common parts of the plugin's commands.
type command struct {
	flags   *genericclioptions.ConfigFlags
	cluster cluster
	clock   clock.PassiveClock
	output  string
}

// Command returns the plugin's command.
func Command() *cobra.Command {
	flags := genericclioptions.NewConfigFlags(true)
	return newCommand(flags, &server{flags: flags}, clock.RealClock{})
}

func newCommand(flags *genericclioptions.ConfigFlags, cluster cluster, clock clock.PassiveClock) *cobra.Command {
	c := &command{flags: flags, cluster: cluster, clock: clock}
	root := &cobra.Command{
		Use:           "kubectl-drover",
		Short:         "Shows the demand of a cluster, and the nodes that Drover launches for it",
		SilenceUsage:  true,
		SilenceErrors: true,
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl drover"},
		PersistentPreRunE: func(*cobra.Command, []string) error {
			if c.output != "" && !slices.Contains(formats, c.output) {
				return fmt.Errorf("--output: %q: must be json or yaml", c.output)
			}
			return nil
		},
	}
	namespace := flags.Namespace
	flags.Namespace = nil // only the commands why and queue have this flag
	flags.AddFlags(root.PersistentFlags())
	flags.Namespace = namespace
	root.PersistentFlags().StringVarP(&c.output, "output", "o", "", "json or yaml; empty: text")
	_ = root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	version.AddFlag(root)
	root.AddCommand(c.plan(), pricesCommand(), c.why(), c.status(), c.queue())
	return root
}

// print writes a report in the format of --output.
func (c *command) print(out io.Writer, r report) error { return write(out, r, c.output) }

func pricesCommand() *cobra.Command {
	names := slices.Sorted(maps.Values(clouds))
	return &cobra.Command{
		Use:       "prices " + strings.Join(names, "|"),
		Short:     "Prints the price list of a cloud, as a template for plan --prices",
		Example:   "  kubectl drover prices aws > my-prices.yaml",
		Args:      cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		ValidArgs: names,
		RunE: func(cmd *cobra.Command, args []string) error {
			data, err := priceList(args[0])
			if err == nil {
				_, err = cmd.OutOrStdout().Write(data)
			}
			return err
		},
	}
}

// completeWhy lists pending pods and their workloads, or the nodes after "node/".
func (c *command) completeWhy(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	namespace, _, err := c.flags.ToRawKubeConfigLoader().Namespace()
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	reader, err := c.cluster.reader()
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	if name, isNode := nodeNamed(prefix); isNode {
		return completeNodes(cmd.Context(), reader, strings.TrimSuffix(prefix, name), name)
	}
	var pods corev1.PodList
	if err := reader.List(cmd.Context(), &pods, client.InNamespace(namespace)); err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	var names []string
	for i := range pods.Items {
		if _, workload := ownerOf(&pods.Items[i]); pods.Items[i].Spec.NodeName == "" {
			names = append(names, workload, pods.Items[i].Name)
		}
	}
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !strings.HasPrefix(name, prefix) || !terminal.IsSafe(name) })
	return names, cobra.ShellCompDirectiveNoFileComp
}

func completeNodes(ctx context.Context, reader client.Reader, kind, prefix string) (names []string, _ cobra.ShellCompDirective) {
	var nodes corev1.NodeList
	if err := reader.List(ctx, &nodes); err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	for i := range nodes.Items {
		if name := nodes.Items[i].Name; strings.HasPrefix(name, prefix) {
			names = append(names, kind+name)
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// refresh is how often status --watch checks for changes.
const refresh = 2 * time.Second

func (c *command) status() *cobra.Command {
	var watch bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Shows cost, evictions, demand, machines, shortfalls, other pending pods, waiting workloads, offerings and groups",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !watch {
				memory.CollectLessOften()
			}
			reader, err := c.cluster.reader()
			if err != nil {
				return err
			}
			o, err := readObjects(cmd.Context(), reader, statusKinds())
			if err != nil {
				return err
			}
			o.readGangs(cmd.Context(), reader)
			o.readOtherNodePools(cmd.Context(), reader)
			o.waiting = readWaiting(cmd.Context(), reader, c.clock.Now())
			s := newClusterSnapshot(o, c.clock)
			if !s.installed() {
				return fmt.Errorf("drover is not installed in this cluster; kubectl drover plan needs no installation")
			}
			if !watch {
				return c.print(cmd.OutOrStdout(), s.status())
			}
			live, err := c.cluster.watch(cmd.Context())
			if err != nil {
				return err
			}
			ticker := time.NewTicker(refresh)
			defer ticker.Stop()
			return c.follow(cmd.Context(), cmd.OutOrStdout(), live, o, ticker.C)
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "print the status again when it changes")
	return cmd
}

// clear clears a terminal.
const clear = "\x1b[H\x1b[2J"

// follow prints the status after each change, until the context ends. It reads only the kinds that before contains.
func (c *command) follow(ctx context.Context, out io.Writer, reader client.Reader, before *objects, ticks <-chan time.Time) error {
	var kinds []client.ObjectList
	for _, list := range statusKinds() {
		if before.found[kindOf(list)] != nil {
			kinds = append(kinds, list)
		}
	}
	file, ok := out.(interface{ Fd() uintptr })
	onTerminal := ok && term.IsTerminal(int(file.Fd()))
	direct, err := c.cluster.reader() // a cache would wait forever for a forbidden kind
	if err != nil {
		return err
	}
	shown := ""
	for {
		o, err := readObjects(ctx, reader, kinds)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		o.unread = before.unread
		o.waiting = before.waiting.refreshed(ctx, reader, c.clock.Now())
		if ctx.Err() != nil {
			return nil
		}
		if len(before.otherNodePools) > 0 { // most clusters lack the kind
			o.readOtherNodePools(ctx, direct)
		}
		o.readGangs(ctx, direct)
		var text strings.Builder
		if err := c.print(&text, newClusterSnapshot(o, c.clock).status()); err != nil {
			return err
		}
		if text.String() != shown {
			shown = text.String()
			if onTerminal && c.output == "" {
				terminal.NewPrinter(out).Printf(clear)
			}
			fmt.Fprint(terminal.NewWriter(out), shown)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
	}
}
