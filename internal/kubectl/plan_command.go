package kubectl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/base/memory"
	"github.com/drover-sh/drover/internal/base/progress"
)

// planFlags select the instance types and prices of a plan.
type planFlags struct {
	prices, metrics string
	files           []string
	ignoreNodePools bool
	reader          inputs.Reader
}

func (c *command) plan() *cobra.Command {
	var flags planFlags
	cmd := &cobra.Command{
		Use:   "plan",
		Short: "Compares the nodes of a cluster with those that Drover would launch for its pods",
		Long: `Reads the nodes and pods of a cluster, and runs Drover's planner on them until it finds no further consolidation.
If the cluster has NodePools of Karpenter, it plans as if Drover had taken them over.
It works without Drover in the cluster, and changes nothing.`,
		Example: `  kubectl drover plan
  kubectl drover plan -f my-nodepools.yaml
  kubectl drover plan --prices my-prices.yaml -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			memory.CollectLessOften()
			flags.reader.Stdin = cmd.InOrStdin()
			line := progress.Start(cmd.ErrOrStderr())
			flags.reader.Stderr = line.Above(cmd.ErrOrStderr())
			p, err := c.planOf(cmd.Context(), &flags, line)
			line.Stop()
			if err != nil {
				return err
			}
			return c.print(cmd.OutOrStdout(), p)
		},
	}
	cmd.Flags().StringVar(&flags.prices, "prices", "", "aws, azure, gcp, or a file in the same format; empty: Karpenter's, or those of the nodes' cloud")
	cmd.Flags().StringVar(&flags.metrics, "metrics", "", "file with the metrics of Karpenter's leader on AWS; empty: read them through the API server")
	cmd.Flags().StringSliceVarP(&flags.files, "filename", "f", nil,
		"file or folder with NodePools and EC2NodeClasses, which replace those of the same name in the plan; - reads standard input")
	cmd.Flags().BoolVar(&flags.ignoreNodePools, "ignore-nodepools", false, "plan with the price list alone, as in a cluster without Karpenter")
	flags.reader.Validation.AddFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("prices", "metrics")
	cmd.MarkFlagsMutuallyExclusive("ignore-nodepools", "metrics")
	cmd.MarkFlagsMutuallyExclusive("ignore-nodepools", "filename")
	_ = cmd.RegisterFlagCompletionFunc("prices", cobra.FixedCompletions(slices.Sorted(maps.Values(clouds)), cobra.ShellCompDirectiveDefault))
	return cmd
}

// planKinds are the kinds that a plan reads, besides PodGroups and those of Karpenter.
func planKinds() []client.ObjectList {
	return append(coreKinds(), moveKinds()...)
}

func (c *command) planOf(ctx context.Context, flags *planFlags, line *progress.Line) (*Plan, error) {
	line.Show("reading the cluster")
	reader, err := c.cluster.reader()
	if err != nil {
		return nil, err
	}
	o, err := readObjects(ctx, reader, planKinds())
	if err != nil {
		return nil, err
	}
	if err := o.readGroups(ctx, reader); err != nil {
		return nil, err
	}
	o.readGangs(ctx, reader)
	line.Show("reading the prices")
	list, notes, err := c.nodePoolPrices(ctx, reader, o, flags)
	if err != nil {
		return nil, err
	}
	var listNotes []string
	switch {
	case list != nil:
	case flags.prices == "":
		list, listNotes, err = defaultPrices(all[*corev1.Node](o))
		if hasInstalledOfferings(ctx, reader) {
			listNotes = append(listNotes, installedOfferingsNote)
		}
	default:
		list, err = readPrices(flags.prices, flags.reader)
	}
	if err != nil {
		return nil, err
	}
	line.Show("finding what keeps nodes")
	search := newBlockerSearch(o, unmanagedNodes(all[*corev1.Node](o), list), c.clock.Now())
	blocked := search.assumingLabel().blockers()
	planned := newPlannedCluster(o, c.clock.Now(), line)
	p := makePlan(planned, list, blocked)
	p.noteAssumedLabel(planned, list, search)
	p.Differences = findDifferences(list, search)
	p.Notes = slices.Concat(notes, listNotes, list.doubts(), p.Notes)
	return p, nil
}

const installedOfferingsNote = "The plan uses list prices, not the offerings of the installed Drover. " +
	"For these offerings and the cost of Drover's nodes, run kubectl drover status."

// hasInstalledOfferings reports whether the cluster has AvailableCapacities. A plan does not need them, so an error counts as none.
func hasInstalledOfferings(ctx context.Context, reader client.Reader) bool {
	var offerings fleetv1alpha1.AvailableCapacityList
	err := reader.List(ctx, &offerings, client.Limit(1))
	return err == nil && len(offerings.Items) > 0
}

// nodePoolPrices returns the offerings of the NodePools, or nil if the plan has to be made without NodePools.
func (c *command) nodePoolPrices(ctx context.Context, reader client.Reader, o *objects, flags *planFlags) (_ *prices, notes []string, _ error) {
	if flags.ignoreNodePools {
		return nil, nil, nil
	}
	k, err := readKarpenter(ctx, reader, flags.files, flags.reader)
	switch {
	case err != nil:
		return nil, nil, err
	case len(k.Pools) == 0 && (flags.metrics != "" || len(flags.files) > 0):
		return nil, nil, errors.New("--metrics and --filename need a NodePool, and none was found in the cluster or in a file")
	case len(k.Pools) == 0:
		return nil, k.Notes, nil
	case isCloud(flags.prices) && flags.prices != "aws":
		return nil, []string{fmt.Sprintf("With --prices %s, the plan ignores the NodePools.", flags.prices)}, nil
	}
	m, err := readMarket(ctx, c.cluster, flags, o, k)
	if err != nil {
		return nil, nil, err
	}
	list := k.prices(m)
	if list == nil {
		k.Note("The plan ignores the NodePools, so an installation may launch other nodes")
	} else if list.replacesAll {
		k.Note("The NodePools are only in files, so the plan may replace any node. An installation replaces only the nodes of its NodePools")
	}
	return list, k.Notes, nil
}
