package kubectl

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/pager"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

func (c *command) queue() *cobra.Command {
	var allNamespaces bool
	cmd := &cobra.Command{
		Use:   "queue",
		Short: "Lists the running and waiting workloads of Kueue in their order, with their expected start or end",
		Example: `  kubectl drover queue -n ml
  kubectl drover queue -A -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			namespace, _, err := c.flags.ToRawKubeConfigLoader().Namespace()
			if err != nil {
				return err
			}
			if allNamespaces {
				namespace = metav1.NamespaceAll
			}
			reader, err := c.cluster.reader()
			if err != nil {
				return err
			}
			queue := newQueue(namespace, readClusterQueues(cmd.Context(), reader, namespace), c.clock.Now())
			err = forEachWorkload(cmd.Context(), reader, namespace, queue.add)
			if isAbsent(err) {
				return errors.New("the cluster has no Workloads of kueue.x-k8s.io/v1beta2: install Kueue, or upgrade it")
			}
			if err != nil {
				return fmt.Errorf("listing Workloads: %w", err)
			}
			queue.sort()
			return c.print(cmd.OutOrStdout(), queue)
		},
	}
	cmd.Flags().StringVarP(c.flags.Namespace, "namespace", "n", "", "namespace of the workloads; empty: that of the context")
	cmd.Flags().BoolVarP(&allNamespaces, "all-namespaces", "A", false, "list the workloads of all namespaces")
	return cmd
}

// isAbsent reports whether a list has failed because the cluster does not have the kind.
func isAbsent(err error) bool { return apierrors.IsNotFound(err) || meta.IsNoMatchError(err) }

// forEachWorkload lists the Workloads of a namespace in pages, so that neither the API server nor the plugin holds all of them at once.
func forEachWorkload(ctx context.Context, reader client.Reader, namespace string, visit func(*kueue.Workload)) error {
	pages := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		page := &kueue.WorkloadList{}
		err := reader.List(ctx, page, client.InNamespace(namespace), client.Limit(options.Limit), client.Continue(options.Continue))
		return page, err
	})
	return pages.EachListItem(ctx, metav1.ListOptions{}, func(item runtime.Object) error {
		visit(item.(*kueue.Workload))
		return nil
	})
}

// readClusterQueues returns the ClusterQueue of each LocalQueue. Only the grouping of the rows needs them, so an error is ignored.
func readClusterQueues(ctx context.Context, reader client.Reader, namespace string) map[client.ObjectKey]string {
	var localQueues kueue.LocalQueueList
	_ = reader.List(ctx, &localQueues, client.InNamespace(namespace))
	clusterQueues := map[client.ObjectKey]string{}
	for i := range localQueues.Items {
		local := &localQueues.Items[i]
		clusterQueues[client.ObjectKeyFromObject(local)] = string(local.Spec.ClusterQueue)
	}
	return clusterQueues
}
