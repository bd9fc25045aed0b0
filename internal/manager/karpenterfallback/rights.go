package karpenterfallback

import (
	"context"
	"errors"
	"sync/atomic"

	"google.golang.org/grpc"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

// rightsGuard is a connection to the autoscaler whose calls fail while the manager may not watch pods. It could not notice unserved pods
// then, and its roll-ups would keep the NodePools from falling back.
type rightsGuard struct {
	grpc.ClientConnInterface
	client client.Writer
	status *nodepoollease.Status
	denied atomic.Bool
}

// Invoke implements grpc.ClientConnInterface.
func (g *rightsGuard) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	if g.denied.Load() {
		return errors.New("nothing is sent while the manager may not watch pods")
	}
	return g.ClientConnInterface.Invoke(ctx, method, args, reply, opts...)
}

// Start checks the right until ctx ends.
func (g *rightsGuard) Start(ctx context.Context) error {
	wait.UntilWithContext(ctx, func(ctx context.Context) { g.denied.Store(g.status.AnyTaken() && g.isDenied(ctx)) }, checkPeriod)
	return nil
}

// isDenied returns false if the API server does not answer.
func (g *rightsGuard) isDenied(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	review := &authorizationv1.SelfSubjectAccessReview{}
	review.Spec.ResourceAttributes = &authorizationv1.ResourceAttributes{Verb: "watch", Resource: "pods"}
	err := g.client.Create(ctx, review)
	return err == nil && !review.Status.Allowed
}
