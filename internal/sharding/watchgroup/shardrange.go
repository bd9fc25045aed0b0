package watchgroup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/log"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// byRange reports whether the group has selector ShardRange. Its objects have no labels, so webhook, backfill and policies ignore them.
func byRange(group *lbv1alpha1.WatchGroup) bool {
	return group.Spec.Selector == lbv1alpha1.SelectorShardRange
}

// scopeRefusal refuses cluster-scoped resources if Virtual Nodes depend on the namespace: all objects would be in the same one. Resources
// that are not served yet are accepted. Members check them when they start.
func scopeRefusal(ctx context.Context, mapper meta.RESTMapper, spec lbv1alpha1.WatchGroupSpec) *refusal {
	if spec.ShardKey != lbv1alpha1.ShardKeyNamespace {
		return nil
	}
	for i, res := range spec.Resources {
		gr := res.GroupResource()
		mapping, err := mappingOf(mapper, gr)
		if err != nil {
			log.FromContext(ctx).V(1).Info("The scope of a resource is not known", "resource", gr.String(), "error", err.Error())
			continue
		}
		if mapping.Scope.Name() == meta.RESTScopeNameRoot {
			return &refusal{reason: lbv1alpha1.ReasonInvalid, message: fmt.Sprintf("spec.resources[%d]: %q is cluster-scoped: its objects have no "+
				"namespace, as spec.shardKey %q needs", i, gr, spec.ShardKey)}
		}
	}
	return nil
}

func mappingOf(mapper meta.RESTMapper, gr schema.GroupResource) (*meta.RESTMapping, error) {
	kind, err := mapper.KindFor(gr.WithVersion(""))
	if err != nil {
		return nil, fmt.Errorf("resource %s: %w", gr, err)
	}
	mapping, err := mapper.RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil {
		return nil, fmt.Errorf("resource %s: %w", gr, err)
	}
	return mapping, nil
}

// reportRanges sets the conditions of a group whose objects have no labels.
func (r *reporter) reportRanges(group *lbv1alpha1.WatchGroup, s *lbv1alpha1.WatchGroupStatus, v *view) {
	s.UnlabelledObjects = 0
	s.OldestUnlabelled = nil
	setProblem(group, s, lbv1alpha1.ConditionUnlabelled, lbv1alpha1.ReasonNoLabels, "")
	message := unfiltered(v)
	if message == "" {
		setProblem(group, s, lbv1alpha1.ConditionUnfiltered, lbv1alpha1.ReasonFiltered, "")
		return
	}
	if !meta.IsStatusConditionTrue(s.Conditions, lbv1alpha1.ConditionUnfiltered) {
		r.recorder.Eventf(group, nil, corev1.EventTypeWarning, lbv1alpha1.ReasonNotFiltered, "Watch", "%s", message)
	}
	setProblem(group, s, lbv1alpha1.ConditionUnfiltered, lbv1alpha1.ReasonNotFiltered, message)
}

// unfiltered names the resources of which the API server sends members more than they select, "" if there are none.
func unfiltered(v *view) string {
	members := make(map[sharding.Resource][]string)
	for _, id := range slices.Sorted(maps.Keys(v.members)) {
		m := v.members[id]
		if m.slice == nil || m.slice.Session == "" || m.state.Session != m.slice.Session || m.slice.Status.Session != m.slice.Session {
			continue
		}
		for _, watch := range m.slice.Status.Unfiltered {
			resource, _, _ := strings.Cut(string(watch), "/") // a namespace may follow
			r := sharding.Resource(resource)
			members[r] = append(members[r], id)
		}
	}
	if len(members) == 0 {
		return ""
	}
	var parts []string
	for _, r := range slices.Sorted(maps.Keys(members)) {
		parts = append(parts, fmt.Sprintf("%s to %d members, %s the first", r, len(members[r]), members[r][0]))
	}
	return "the API server sends all objects (" + strings.Join(parts, "; ") + "): is its feature gate ShardedListAndWatch on?"
}

// rangesOf returns the ranges of the hash that are the group's Virtual Nodes, and false if it uses labels. The group has been accepted.
func rangesOf(group *lbv1alpha1.WatchGroup) (sharding.HashRanges, bool) {
	ranges, ok, err := wire.ShardRanges(group.Spec)
	return ranges, ok && err == nil
}
