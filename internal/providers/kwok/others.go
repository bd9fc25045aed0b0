package kwok

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

// If another provider has Nodes in a cluster, the autoscaler's records may be about real machines. A list without them, or the event
// Terminated, would tell the autoscaler that they are gone. So the provider answers with an error, and the autoscaler keeps its records and
// plans nothing.

// indexOthers is the name and the only value of the informer's index of the Nodes of other providers.
const indexOthers = "others"

func indexIfOfAnotherProvider(obj any) ([]string, error) {
	n, is := obj.(*corev1.Node)
	if !is || !metav1.HasLabel(n.ObjectMeta, fleetv1alpha1.LabelProvisioned) || simulated.IsMachine(n.Spec.ProviderID, n.Name) {
		return nil, nil
	}
	return []string{indexOthers}, nil
}

// checkNoOtherProvider returns an error if another provider has Nodes in the cluster.
func (c *cluster) checkNoOtherProvider() error {
	names, err := c.factory.Core().V1().Nodes().Informer().GetIndexer().IndexKeys(indexOthers, indexOthers)
	if err != nil || len(names) == 0 {
		return err
	}
	return fmt.Errorf("kwok simulates no nodes in cluster %q, because another provider has Nodes there, such as %s: "+
		"configure that provider again in place of kwok", c.id, slices.Min(names))
}
