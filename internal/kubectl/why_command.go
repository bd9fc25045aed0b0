package kubectl

import (
	"context"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func (c *command) why() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "why POD|WORKLOAD|CAPACITYREQUEST|node/NAME",
		Short: "Explains why a pod is pending, or why a node exists and what would free it",
		Example: `  kubectl drover why web-5f7d-x2x9z -n shop
  kubectl drover why deploy/web -n shop
  kubectl drover why job/train -n ml
  kubectl drover why node/ip-10-0-1-17`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: c.completeWhy,
		RunE: func(cmd *cobra.Command, args []string) error {
			w, err := c.whyOf(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return c.print(cmd.OutOrStdout(), w)
		},
	}
	cmd.Flags().StringVarP(c.flags.Namespace, "namespace", "n", "", "namespace of the pod, workload or CapacityRequest; empty: that of the context")
	return cmd
}

// question is the argument of why, with the objects that were read for it so far.
type question struct {
	*objects
	explain func(*clusterSnapshot) (*Why, error)
}

func (c *command) whyOf(ctx context.Context, arg string) (*Why, error) {
	reader, err := c.cluster.reader()
	if err != nil {
		return nil, err
	}
	q, err := c.readQuestion(ctx, reader, arg)
	if err != nil {
		return nil, err
	}
	for {
		q.readGangs(ctx, q.readerOfGangs(reader))
		snapshot := newUncountedSnapshot(q.objects, c.clock)
		w, err := q.explain(snapshot)
		if q.isIncomplete() {
			if err := q.readWanted(ctx, reader); err != nil {
				return nil, err
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		w.addQueueSettings(ctx, reader)
		w.addProviderError(snapshot.providerError())
		w.addOutages(ctx, reader)
		w.addStartFailure(ctx, reader)
		w.addRights(q.objects)
		return w, nil
	}
}

func (c *command) readQuestion(ctx context.Context, reader client.Reader, arg string) (*question, error) {
	if name, isNode := nodeNamed(arg); isNode {
		o, err := readSmallKinds(ctx, reader, nodeKinds(), isRequired)
		return &question{objects: o, explain: func(s *clusterSnapshot) (*Why, error) { return explainNode(s, name) }}, err
	}
	namespace, _, err := c.flags.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return nil, err
	}
	mapper, err := c.cluster.mapper()
	if err != nil {
		return nil, err
	}
	o, err := readForNamespace(ctx, reader, namespace)
	if err != nil {
		return nil, err
	}
	t := parseTarget(arg, mapper)
	creators, err := o.readCreators(ctx, reader, namespace, t)
	if err != nil {
		return nil, err
	}
	o.readOtherNodePools(ctx, reader)
	return &question{objects: o, explain: func(s *clusterSnapshot) (*Why, error) {
		s.creators = creators
		s.countDemand()
		return s.explain(namespace, t)
	}}, nil
}
