package watchgroup

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"

	"github.com/drover-sh/drover/internal/sharding"
)

// maxDepth bounds how many unlabelled owners above an object are read. If there are more, the object is treated as if it had none
// above these, until its owner is labelled.
const maxDepth = 8

// Owners finds out what objects inherit from their controller owners. Only owners whose resource is in the same group are read. From
// any other owner an object inherits the hash key that the owner's name gives. Owners are not cached, as a member may transfer one to
// another Virtual Node.
type Owners struct {
	Metadata metadata.Interface
	Mapper   meta.RESTMapper
}

// NewOwners returns Owners that reads with these.
func NewOwners(client metadata.Interface, mapper meta.RESTMapper) *Owners {
	return &Owners{Metadata: client, Mapper: mapper}
}

// lineage returns what an object of a resource with scheme s inherits. namespace is that of the object.
func (w *Owners) lineage(ctx context.Context, all map[schema.GroupResource]scheme, s scheme, namespace string,
	o metav1.Object) (lineage, error) {
	if s.optInFor(o.GetNamespace()) == "" {
		return lineage{}, nil // the object cannot take part, so its owners do not matter
	}
	return w.climb(ctx, all, s, namespace, metav1.GetControllerOfNoCopy(o), maxDepth)
}

func (w *Owners) climb(ctx context.Context, all map[schema.GroupResource]scheme, s scheme, namespace string,
	ref *metav1.OwnerReference, depth int) (lineage, error) {
	if ref == nil || depth == 0 {
		return lineage{}, nil
	}
	gv, err := schema.ParseGroupVersion(ref.APIVersion)
	if err != nil {
		return lineage{}, fmt.Errorf("ownerReferences: apiVersion %q: %w", ref.APIVersion, err)
	}
	self := sharding.ObjectRef{Group: gv.Group, Kind: ref.Kind, Namespace: namespace, Name: ref.Name}
	// The version is not compared: an old reference may have one that is not served any more.
	mapping, err := w.Mapper.RESTMapping(schema.GroupKind{Group: gv.Group, Kind: ref.Kind})
	if meta.IsNoMatchError(err) {
		return lineage{key: self.Key()}, nil
	}
	if err != nil {
		return lineage{}, fmt.Errorf("owner %s %s: %w", ref.Kind, ref.Name, err)
	}
	if mapping.Scope.Name() == meta.RESTScopeNameRoot {
		self.Namespace = ""
	}
	resource := mapping.Resource.GroupResource()
	if !s.siblings[resource] {
		return lineage{key: self.Key()}, nil
	}
	owner, err := w.Metadata.Resource(mapping.Resource).Namespace(self.Namespace).Get(ctx, self.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) || (err == nil && owner.UID != ref.UID) { // it has been deleted
		return lineage{key: self.Key()}, nil
	}
	if err != nil {
		return lineage{}, fmt.Errorf("owner %s %s/%s: %w", resource, self.Namespace, self.Name, err)
	}
	if vn, ok := read(owner).valid(s.buckets); ok {
		hasMember := all[resource].optInFor(owner.Namespace) != ""
		return lineage{takesPart: hasMember, labelled: true, virtualNode: vn}, nil
	}
	above, err := w.climb(ctx, all, all[resource], owner.Namespace, metav1.GetControllerOfNoCopy(owner), depth-1)
	if err != nil {
		return lineage{}, err
	}
	result := lineage{takesPart: takesPart(all[resource], owner, above)}
	annotation := owner.Annotations[sharding.AnnotationHashKey]
	if annotation == "" && above.labelled {
		result.labelled = true
		result.virtualNode = above.virtualNode
		return result, nil
	}
	result.key = sharding.HashKey(annotation, above.key, self)
	return result, nil
}
