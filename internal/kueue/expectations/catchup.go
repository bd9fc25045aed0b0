package expectations

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

// A CatchUp waits until a stock cache has all objects that the API server had when the wait began. It is for kinds
// that are not in the WatchGroup. For each scope, it makes one consistent list of metadata. It is not safe for
// concurrent use.
type CatchUp struct {
	scheme       *runtime.Scheme
	live, cached client.Reader
	now          func() time.Time
	looked       time.Time
	awaits       []*awaited
}

// A Scope is a part of a kind: the objects that a list with these options returns.
type Scope struct {
	// List is an empty list of the kind, of the type in which the cache holds it.
	List client.ObjectList
	// Options are a namespace or label selectors. None: all objects.
	Options []client.ListOption
}

// NewCatchUp returns a CatchUp. The wait begins with the first call of Done. live reads from the API server, cached from the cache.
func NewCatchUp(scheme *runtime.Scheme, live, cached client.Reader, scopes ...Scope) *CatchUp {
	c := &CatchUp{scheme: scheme, live: live, cached: cached, now: time.Now}
	for _, s := range scopes {
		c.awaits = append(c.awaits, &awaited{scope: s})
	}
	return c
}

// relistAfter is the number of checks of a stale cache after which the API server is listed again. Otherwise the wait
// would never end for an object that was deleted before the cache had it.
const relistAfter = 20

// lookPeriod is the shortest time between two checks of the cache, as many requests may wait for the same CatchUp.
const lookPeriod = 25 * time.Millisecond

// Done reports whether the cache has caught up. It does not block; the caller has to call it again.
func (c *CatchUp) Done(ctx context.Context) (bool, error) {
	left := slices.DeleteFunc(slices.Clone(c.awaits), func(a *awaited) bool { return a.done })
	if now := c.now(); len(left) > 0 && now.Sub(c.looked) >= lookPeriod {
		c.looked = now
		for _, a := range left {
			if err := c.look(ctx, a); err != nil {
				return false, err
			}
		}
	}
	return !slices.ContainsFunc(left, func(a *awaited) bool { return !a.done }), nil
}

func (c *CatchUp) look(ctx context.Context, a *awaited) error {
	if a.looks%relistAfter == 0 {
		list := &metav1.PartialObjectMetadataList{}
		gvk, err := apiutil.GVKForObject(a.scope.List, c.scheme)
		if err != nil {
			return fmt.Errorf("catching up: %w", err)
		}
		list.SetGroupVersionKind(gvk)
		if err := c.live.List(ctx, list, a.scope.Options...); err != nil {
			return fmt.Errorf("listing %s to catch up with: %w", gvk.Kind, err)
		}
		a.listed(list)
	}
	a.looks++
	cached := a.scope.List.DeepCopyObject().(client.ObjectList)
	if err := c.cached.List(ctx, cached, append([]client.ListOption{client.UnsafeDisableDeepCopy}, a.scope.Options...)...); err != nil {
		return fmt.Errorf("listing %T from the cache: %w", cached, err)
	}
	items, err := meta.ExtractList(cached)
	if err != nil {
		return fmt.Errorf("listing %T from the cache: %w", cached, err)
	}
	objects := make([]metav1.Object, len(items))
	for i := range items {
		if objects[i], err = meta.Accessor(items[i]); err != nil {
			return fmt.Errorf("listing %T from the cache: %w", cached, err)
		}
	}
	return a.shown(objects)
}

// awaited has the versions that are missing in the cache of one scope.
type awaited struct {
	scope Scope
	looks int
	// versions has the versions from the first list that the cache does not have yet. exist has all objects of the last list. at is the version
	// of the first list.
	versions map[types.UID]string
	exist    map[types.UID]bool
	at       string
	done     bool
}

// listed handles a list from the API server. Only versions of the first list are awaited, unless their objects are deleted. So the wait ends
// even if objects change all the time.
func (a *awaited) listed(list *metav1.PartialObjectMetadataList) {
	first := a.exist == nil
	a.exist = make(map[types.UID]bool, len(list.Items))
	if first {
		a.versions = make(map[types.UID]string, len(list.Items))
		a.at = list.ResourceVersion
	}
	for i := range list.Items {
		o := &list.Items[i]
		a.exist[o.UID] = true
		if first {
			a.versions[o.UID] = o.ResourceVersion
		}
	}
	for uid := range a.versions {
		if !a.exist[uid] {
			delete(a.versions, uid)
		}
	}
}

// shown handles a list from the cache.
func (a *awaited) shown(objects []metav1.Object) error {
	stale := false
	for _, o := range objects {
		need, wanted := a.versions[o.GetUID()]
		if !wanted && a.exist[o.GetUID()] {
			continue // seen before
		}
		version := o.GetResourceVersion()
		if wanted {
			c, err := resourceversion.CompareResourceVersion(version, need)
			if err != nil {
				return fmt.Errorf("comparing versions of %s/%s: %w", o.GetNamespace(), o.GetName(), err)
			}
			if c >= 0 {
				delete(a.versions, o.GetUID())
			}
			continue
		}
		c, err := resourceversion.CompareResourceVersion(version, a.at)
		if err != nil {
			return fmt.Errorf("comparing versions of %s/%s: %w", o.GetNamespace(), o.GetName(), err)
		}
		stale = stale || c <= 0 // it was deleted before the list, or since
	}
	a.done = len(a.versions) == 0 && !stale
	return nil
}
