package karpenter

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/objects"
)

// connection is the provider for a cluster of a fleet whose API server has answered.
type connection struct {
	provider provider.Interface
	probe    func(context.Context) error
}

// connect reads the kubeconfig. further: the cluster is one of provider.karpenter.clusters.
func (k *claims) connect(ctx context.Context, further bool) (_ *connection, err error) {
	k.client, k.mapper, err = objects.Connect(k.config.Kubeconfig)
	if err == nil && further {
		err = k.checkCluster(ctx)
	}
	if err == nil {
		err = k.probe(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("kubeconfig: %q: %w", k.config.Kubeconfig, err)
	}
	p, err := newSingle(k)
	return &connection{provider: p, probe: k.probe}, err
}

func (k *claims) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if _, err := k.client.Resource(nodeClaims).List(ctx, metav1.ListOptions{Limit: 1}); err != nil {
		return fmt.Errorf("listing NodeClaims: %w", err)
	}
	return nil
}

var accessReviews = schema.GroupVersionResource{Group: "authorization.k8s.io", Version: "v1", Resource: "selfsubjectaccessreviews"}

// checkCluster refuses the kubeconfig of another cluster. That one's machines would be adopted, and then terminated, as this cluster does
// not have their Nodes. Each cluster's chart grants the verb serve for its own ID.
func (k *claims) checkCluster(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	group := fleetv1alpha1.GroupVersion.Group
	id := k.config.Cluster
	right := map[string]any{"group": group, "resource": "clusters", "name": id, "verb": "serve"}
	review := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"resourceAttributes": right}}}
	review.SetGroupVersionKind(accessReviews.GroupVersion().WithKind("SelfSubjectAccessReview"))
	review, err := k.client.Resource(accessReviews).Create(ctx, review, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	if allowed, _, _ := unstructured.NestedBool(review.Object, "status", "allowed"); !allowed {
		return fmt.Errorf("its user may not serve clusters.%s %q: it has to be for the cluster whose chart has clusterID=%[2]s, "+
			"karpenter.enabled=true and autoscaler.enabled=false", group, id)
	}
	return nil
}
