package watchgroup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// A refusal says why a group is not accepted: reason and message of ConditionAccepted.
type refusal struct {
	reason, message string
}

// A scheme says how the objects of a resource are labelled. It is the same for all groups that have the resource.
type scheme struct {
	buckets sharding.Buckets
	// labelledFor has the names of the groups that have the resource and a member. Only these groups make objects take part.
	labelledFor map[string]bool
	// optIn says which objects take part in all namespaces. It is empty if all these groups have spec.namespaces. If groups differ, the
	// policy that selects the most objects applies.
	optIn lbv1alpha1.OptInPolicy
	// optInByNamespace is the same for groups with spec.namespaces. Cluster-scoped objects have the key "".
	optInByNamespace map[string]lbv1alpha1.OptInPolicy
	// group is the first group that has the resource.
	group string
	// siblings are all resources of the groups that have this one, including itself. Groups without a member count, too: a child has
	// to get the Virtual Node that its owner will get.
	siblings map[schema.GroupResource]bool
}

// optInFor returns which objects of a namespace take part. It is empty if no group with a member covers the namespace.
func (s scheme) optInFor(namespace string) lbv1alpha1.OptInPolicy {
	return widest(s.optIn, s.optInByNamespace[namespace])
}

// include makes the objects take part that a policy selects in these namespaces. No namespaces mean all of them.
func (s *scheme) include(policy lbv1alpha1.OptInPolicy, namespaces []string) {
	if len(namespaces) == 0 {
		s.optIn = widest(s.optIn, policy)
		return
	}
	if s.optInByNamespace == nil {
		s.optInByNamespace = make(map[string]lbv1alpha1.OptInPolicy)
	}
	for _, namespace := range append([]string{metav1.NamespaceNone}, namespaces...) {
		s.optInByNamespace[namespace] = widest(s.optInByNamespace[namespace], policy)
	}
}

// widest returns the policy that selects more objects. An empty policy selects none.
func widest(a, b lbv1alpha1.OptInPolicy) lbv1alpha1.OptInPolicy {
	ascending := []lbv1alpha1.OptInPolicy{lbv1alpha1.OptInOwned, lbv1alpha1.OptInAnnotated, lbv1alpha1.OptInAll}
	if slices.Index(ascending, a) > slices.Index(ascending, b) {
		return a
	}
	return b
}

// covers reports whether the objects of a namespace can take part in a group. Cluster-scoped objects always can.
func covers(group *lbv1alpha1.WatchGroup, namespace string) bool {
	return len(group.Spec.Namespaces) == 0 || namespace == metav1.NamespaceNone || slices.Contains(group.Spec.Namespaces, namespace)
}

// shareANamespace reports whether some namespace is covered by both groups.
func shareANamespace(a, b *lbv1alpha1.WatchGroup) bool {
	return len(a.Spec.Namespaces) == 0 || slices.ContainsFunc(a.Spec.Namespaces, func(namespace string) bool { return covers(b, namespace) })
}

// rank orders groups that compete for a resource: first groups whose current spec has been accepted, then groups that have been edited
// since, then all others. So an edit of one group takes no resource from another group that works, whichever is older.
func rank(g *lbv1alpha1.WatchGroup) int {
	switch c := meta.FindStatusCondition(g.Status.Conditions, lbv1alpha1.ConditionAccepted); {
	case c == nil || c.Status != metav1.ConditionTrue:
		return 2
	case c.ObservedGeneration != g.Generation:
		return 1
	default:
		return 0
	}
}

// schemes returns the scheme of each resource whose objects are labelled, and the groups that are refused. Of two groups that disagree
// about a resource, the one with the lower rank is accepted, then the older one.
func schemes(groups []lbv1alpha1.WatchGroup, hasMember func(*lbv1alpha1.WatchGroup) bool) (map[schema.GroupResource]scheme, map[string]*refusal) {
	sorted := slices.Clone(groups)
	slices.SortFunc(sorted, func(a, b lbv1alpha1.WatchGroup) int {
		return cmp.Or(cmp.Compare(rank(&a), rank(&b)), a.CreationTimestamp.Compare(b.CreationTimestamp.Time),
			cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	all := make(map[schema.GroupResource]scheme)
	refused := make(map[string]*refusal)
	for i := range sorted {
		g := &sorted[i]
		if r := refuse(g, all); r != nil {
			refused[name(g)] = r
			continue
		}
		if !labelsObjects(g) {
			continue
		}
		resources := g.Spec.WithDefaults().Resources
		for _, res := range resources {
			s, ok := all[res.GroupResource()]
			if !ok {
				s = scheme{
					buckets: wire.Buckets(g.Spec), group: name(g),
					labelledFor: make(map[string]bool), siblings: make(map[schema.GroupResource]bool),
				}
			}
			if hasMember(g) {
				s.labelledFor[name(g)] = true
				s.include(res.OptIn, g.Spec.Namespaces)
			}
			for _, sibling := range resources {
				s.siblings[sibling.GroupResource()] = true
			}
			all[res.GroupResource()] = s
		}
	}
	return all, refused
}

// refuse returns why a group cannot be accepted together with the groups that have these schemes, nil if it can.
func refuse(g *lbv1alpha1.WatchGroup, accepted map[schema.GroupResource]scheme) *refusal {
	if _, err := wire.Coordinator("check", g.Spec); err != nil {
		return &refusal{reason: lbv1alpha1.ReasonInvalid, message: err.Error()}
	}
	for i, namespace := range g.Spec.Namespaces {
		if faults := validation.IsDNS1123Label(namespace); len(faults) > 0 {
			return &refusal{reason: lbv1alpha1.ReasonInvalid, message: fmt.Sprintf("spec.namespaces[%d]: %q: %s", i, namespace, faults[0])}
		}
	}
	if !labelsObjects(g) {
		return nil // its objects have no labels on which groups could disagree
	}
	buckets := wire.Buckets(g.Spec)
	for i, res := range g.Spec.Resources {
		if s, ok := accepted[res.GroupResource()]; ok && s.buckets.V != buckets.V {
			return &refusal{reason: lbv1alpha1.ReasonConflict, message: fmt.Sprintf(
				"spec.resources[%d]: WatchGroup %s also has %s, with virtualNodes %d instead of %d: an object has one shard",
				i, s.group, res.GroupResource(), s.buckets.V, buckets.V)}
		}
	}
	return nil
}

// labelsObjects reports whether the objects of the group's resources get labels.
func labelsObjects(g *lbv1alpha1.WatchGroup) bool {
	return !byRange(g) && g.Spec.OptIn != lbv1alpha1.OptInNone
}

// transferable returns the resources of a group whose objects no other group labels. A refused group counts, as its members keep working.
func transferable(mapper meta.RESTMapper, group *lbv1alpha1.WatchGroup, all []lbv1alpha1.WatchGroup) []string {
	if !labelsObjects(group) {
		return nil
	}
	shared := make(map[schema.GroupResource]bool)
	for i := range all {
		other := &all[i]
		if name(other) == name(group) || !labelsObjects(other) {
			continue
		}
		for _, res := range other.Spec.Resources {
			if shareANamespace(group, other) || !isNamespaced(mapper, res.GroupResource()) {
				shared[res.GroupResource()] = true
			}
		}
	}
	var own []string
	for _, res := range group.Spec.Resources {
		if !shared[res.GroupResource()] {
			own = append(own, string(wire.Resource(res.GroupResource())))
		}
	}
	return own
}

// isNamespaced reports whether a resource is known to be namespaced.
func isNamespaced(mapper meta.RESTMapper, gr schema.GroupResource) bool {
	mapping, err := mappingOf(mapper, gr)
	return err == nil && mapping.Scope.Name() == meta.RESTScopeNameNamespace
}

func name(g *lbv1alpha1.WatchGroup) string { return g.Namespace + "/" + g.Name }

// refusalOf returns why the group cannot be accepted, nil if it can.
func refusalOf(ctx context.Context, mapper meta.RESTMapper, group *lbv1alpha1.WatchGroup, all []lbv1alpha1.WatchGroup) *refusal {
	_, refused := schemes(all, everyGroup)
	if why := refused[name(group)]; why != nil {
		return why
	}
	return scopeRefusal(ctx, mapper, group.Spec)
}
