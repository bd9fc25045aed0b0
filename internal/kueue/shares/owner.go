package shares

import (
	"cmp"

	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// QuotaOwner is a ClusterQueue or a Cohort.
type QuotaOwner struct {
	// Object has the administrator's numbers.
	Object  client.Object
	Follows bool
	// written are its nominal quotas.
	written Amounts
	tree    *tree
}

// queue returns the spec of a ClusterQueue, and an empty one for a cohort.
func (owner *QuotaOwner) queue() *kueue.ClusterQueueSpec {
	if cq, is := owner.Object.(*kueue.ClusterQueue); is {
		return &cq.Spec
	}
	return &kueue.ClusterQueueSpec{}
}

func (owner *QuotaOwner) parent() string {
	if cohort, is := owner.Object.(*kueue.Cohort); is {
		return string(cohort.Spec.ParentName)
	}
	return string(owner.queue().CohortName)
}

// link reads the quotas of the owners, and joins them to trees.
func link(owners []*QuotaOwner) (trees []*tree) {
	parents := map[string]string{} // of cohorts
	for _, owner := range owners {
		if _, is := owner.Object.(*kueue.Cohort); is {
			parents[owner.Object.GetName()] = owner.parent()
		}
	}
	byRoot := map[string]*tree{}
	for _, owner := range owners {
		root := owner.parent()
		if _, is := owner.Object.(*kueue.Cohort); is {
			root = owner.Object.GetName()
		}
		for range parents { // this also ends in a cycle, in which Kueue admits nothing
			root = cmp.Or(parents[root], root)
		}
		if root == "" || byRoot[root] == nil {
			byRoot[root] = &tree{written: Amounts{}, share: Amounts{}, ceiling: Amounts{}, reserved: Amounts{}, used: Amounts{}, due: Amounts{}}
			trees = append(trees, byRoot[root])
		}
		byRoot[root].add(owner)
	}
	return trees
}
