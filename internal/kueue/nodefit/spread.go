package nodefit

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/fit"
)

// fillSpread is fill for one set with hard spread constraints. Like the scheduler, it places one pod at a time where all constraints allow it.
func fillSpread(nodes []*fit.Node, set PodSet) (shares []Share, placed int32) {
	pod := &fit.Pod{Profile: set.Profile}
	hasRoom := func(n *fit.Node) bool {
		room, _ := n.Fits(pod)
		return room > 0
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *fit.Node) bool { return !hasRoom(n) })
	// With its labels, the pod counts for the spreads of later sets and workloads.
	labelled := *set.Spread
	labelled.Profile = set.Profile
	skews := skewsOf(nodes, &labelled)
	shareOf := map[*fit.Node]int{}
	for before := int32(-1); before < placed && placed < set.Count; {
		before = placed
		allows := allowedBy(skews)
		for _, n := range nodes {
			if placed == set.Count || !allows(n) || !hasRoom(n) {
				continue
			}
			n.Take(&labelled, 1)
			for _, skew := range skews {
				skew.Add(n)
			}
			if _, has := shareOf[n]; !has {
				shareOf[n] = len(shares)
				shares = append(shares, Share{Node: n, Pod: &labelled, Set: set.Name})
			}
			shares[shareOf[n]].Pods++
			placed++
		}
	}
	return shares, placed
}

// skewsOf returns the counts of the pod's hard constraints. They include the full nodes that are together with the first one.
func skewsOf(nodes []*fit.Node, pod *fit.Pod) (skews []*fit.Skew) {
	if len(nodes) == 0 {
		return nil
	}
	for _, constraint := range pod.Spread {
		if constraint.WhenUnsatisfiable != corev1.DoNotSchedule {
			continue
		}
		skew := nodes[0].SkewOf(pod, constraint, func(string) bool { return false })
		if skew == nil {
			continue
		}
		for _, n := range nodes {
			skew.Include(n)
		}
		skews = append(skews, skew)
	}
	return skews
}

// allowedBy returns whether a node may get another pod. The result stays safe while pods are added, as the limits only rise with them.
func allowedBy(skews []*fit.Skew) func(*fit.Node) bool {
	most := make([]int64, len(skews))
	for i, skew := range skews {
		most[i] = skew.Most()
	}
	return func(n *fit.Node) bool {
		for i, skew := range skews {
			if !skew.Allows(n, most[i]) {
				return false
			}
		}
		return true
	}
}
