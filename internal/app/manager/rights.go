package manager

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

const rightsPeriod = 15 * time.Second

// demandRights are those without which a roll-up would lack new pending pods.
var demandRights = []authorizationv1.ResourceAttributes{
	{Verb: "watch", Resource: "pods"},
	{Verb: "watch", Resource: "capacityrequests", Group: fleetv1alpha1.GroupVersion.Group},
	{Verb: "create", Resource: "capacityrequests", Group: fleetv1alpha1.GroupVersion.Group},
}

// rightsGuard is a connection to the autoscaler whose calls fail while the manager lacks one of demandRights. Otherwise its roll-ups would
// keep the NodePools from falling back.
type rightsGuard struct {
	grpc.ClientConnInterface
	client  client.Writer
	lacking atomic.Pointer[authorizationv1.ResourceAttributes]
}

// Invoke implements grpc.ClientConnInterface.
func (g *rightsGuard) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	if right := g.lacking.Load(); right != nil {
		return fmt.Errorf("nothing is sent while the manager may not %s %s", right.Verb, right.Resource)
	}
	return g.ClientConnInterface.Invoke(ctx, method, args, reply, opts...)
}

// Start checks the rights until ctx ends.
func (g *rightsGuard) Start(ctx context.Context) error {
	wait.UntilWithContext(ctx, func(ctx context.Context) { g.lacking.Store(g.firstDenied(ctx)) }, rightsPeriod)
	return nil
}

// firstDenied returns nil if the API server denies no right, also if it does not answer.
func (g *rightsGuard) firstDenied(ctx context.Context) *authorizationv1.ResourceAttributes {
	ctx, cancel := context.WithTimeout(ctx, rightsPeriod)
	defer cancel()
	for _, right := range demandRights {
		review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: right.DeepCopy()}}
		err := g.client.Create(ctx, review)
		if err == nil && !review.Status.Allowed {
			return &right
		}
	}
	return nil
}
