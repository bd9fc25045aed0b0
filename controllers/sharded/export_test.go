package sharded

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// OwnInformer returns the informer that Builder.For and Builder.Owns use.
func OwnInformer(ctx context.Context, c cache.Cache, obj client.Object) (cache.Informer, error) {
	return c.(*groupCache).informerFor(ctx, obj, false, nil)
}
