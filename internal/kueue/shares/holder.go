package shares

import (
	"cmp"

	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// Holder is a ClusterQueue or a Cohort.
type Holder struct {
	// Object has the administrator's numbers.
	Object  client.Object
	Follows bool
	// written are its nominal quotas.
	written Amounts
	tree    *tree
}

// queue returns the spec of a ClusterQueue, and an empty one for a cohort.
func (h *Holder) queue() *kueue.ClusterQueueSpec {
	if cq, is := h.Object.(*kueue.ClusterQueue); is {
		return &cq.Spec
	}
	return &kueue.ClusterQueueSpec{}
}

func (h *Holder) parent() string {
	if cohort, is := h.Object.(*kueue.Cohort); is {
		return string(cohort.Spec.ParentName)
	}
	return string(h.queue().CohortName)
}

// link reads the quotas of the holders, and joins them to trees.
func link(holders []*Holder) (trees []*tree) {
	parents := map[string]string{} // of cohorts
	for _, h := range holders {
		if _, is := h.Object.(*kueue.Cohort); is {
			parents[h.Object.GetName()] = h.parent()
		}
	}
	byRoot := map[string]*tree{}
	for _, h := range holders {
		root := h.parent()
		if _, is := h.Object.(*kueue.Cohort); is {
			root = h.Object.GetName()
		}
		for range parents { // this also ends in a cycle, in which Kueue admits nothing
			root = cmp.Or(parents[root], root)
		}
		if root == "" || byRoot[root] == nil {
			byRoot[root] = &tree{written: Amounts{}, share: Amounts{}, ceiling: Amounts{}, reserved: Amounts{}, used: Amounts{}, due: Amounts{}}
			trees = append(trees, byRoot[root])
		}
		byRoot[root].add(h)
	}
	return trees
}
