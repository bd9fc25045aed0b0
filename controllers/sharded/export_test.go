package sharded

import (
	"context"
	"errors"

	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// OwnInformer returns the informer that Builder.For and Builder.Owns use.
func OwnInformer(_ context.Context, c cache.Cache, obj client.Object) (cache.Informer, error) {
	member := c.(*managerCache).member.Load()
	return member.kindOf(obj).newOwnInformer(obj), nil
}

// Serves returns nil if the member holds its Lease, and has completed its first slice.
func (g *Group) Serves() error {
	member := g.member()
	if member == nil {
		return errors.New("the process has no member")
	}
	return member.caches.Ready()
}
