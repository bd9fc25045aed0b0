package pass

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// This file finds the pods for which an admitted workload with stages keeps capacity. Those of a later stage do not exist until the last pod
// of the one before it has succeeded, and other workloads must not take their machines meanwhile.

// stagePods counts the pods of a workload by set.
type stagePods struct {
	created, placed, succeeded map[string]int32
	// ending are the running pods whose end a later stage awaits.
	ending []*corev1.Pod
}

func (a *admitted) stagePods(c *cluster) stagePods {
	p := stagePods{created: map[string]int32{}, placed: map[string]int32{}, succeeded: map[string]int32{}}
	for _, pod := range c.podsByWorkload()[a.w.UID] {
		set := pod.Labels[podsets.LabelPodSet]
		p.created[set]++
		switch {
		case pod.Status.Phase == corev1.PodSucceeded:
			p.succeeded[set]++
		case !podneeds.IsTerminal(pod) && a.isUsable(c.nodeByName()[pod.Spec.NodeName]):
			p.placed[set]++
			if slices.Contains(c.Stages[a.w.UID].Awaited, set) {
				p.ending = append(p.ending, pod)
			}
		}
	}
	return p
}

// countStages sets the lacking pods: the pods of the present stage, and of the largest one to come.
func (a *admitted) countStages(c *cluster) {
	pods := a.stagePods(c)
	open := func(set assess.PodSet) int32 {
		return podsets.Unfinished(a.object, set.Name, set.Count, pods.succeeded[set.Name])
	}
	delaysNextStage := func(set assess.PodSet) bool {
		return open(set) > 0 && slices.Contains(c.Stages[a.w.UID].Awaited, set.Name)
	}
	stages := a.w.Stages
	for len(stages) > 1 && !slices.ContainsFunc(stages[0], delaysNextStage) {
		stages = stages[1:]
	}
	a.lacking = nil
	counted := map[string]bool{}
	next := assess.Largest(stages[1:])
	if slices.ContainsFunc(stages[0], func(set assess.PodSet) bool { return open(set) > pods.placed[set.Name] }) {
		next = assess.Largest(stages) // a smaller one will use the machines of these pods
	}
	for i, set := range slices.Concat(stages[0], next) {
		lacking := a.members(&set, open(set)-pods.placed[set.Name])
		if i >= len(stages[0]) && pods.created[set.Name] == 0 && len(pods.ending) > 0 {
			lacking.Count -= c.roomOf(pods.ending, lacking)
			a.offeredSince = time.Time{} // it cannot use the capacity yet
		}
		if set.Concerned && lacking.Count > 0 && !counted[set.Name] {
			a.lacking = append(a.lacking, lacking)
		}
		counted[set.Name] = true
	}
}

// roomOf returns how many more pods of a set fit when some others have ended.
func (c *cluster) roomOf(ending []*corev1.Pod, set nodefit.PodSet) (more int32) {
	gone := sets.New(ending...)
	seen := map[string]bool{}
	for _, pod := range ending {
		name := pod.Spec.NodeName
		if seen[name] {
			continue
		}
		seen[name] = true
		roomBeside := func(others []*corev1.Pod) int32 {
			node := c.NodeWith(c.nodeByName()[name], others)
			pods, _ := node.Fits(&fit.Pod{Profile: set.Profile})
			return pods
		}
		all := c.podsByNode()[name]
		more += roomBeside(slices.DeleteFunc(slices.Clone(all), gone.Has)) - roomBeside(all)
	}
	return more
}

func (c *cluster) indexPodsByWorkload() map[types.UID][]*corev1.Pod {
	index := map[types.UID][]*corev1.Pod{}
	for _, pod := range c.Pods {
		if wl := c.owners().Of(pod); wl != nil && pod.DeletionTimestamp == nil {
			index[wl.UID] = append(index[wl.UID], pod)
		}
	}
	return index
}

func (c *cluster) indexPodsByNode() map[string][]*corev1.Pod {
	index := map[string][]*corev1.Pod{}
	for _, pod := range c.Pods {
		index[pod.Spec.NodeName] = append(index[pod.Spec.NodeName], pod)
	}
	return index
}
