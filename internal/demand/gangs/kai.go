package gangs

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/internal/capacity/conditions"
)

type subGroup struct {
	Name        string `json:"name"`
	Parent      string `json:"parent"`
	MinMember   int32  `json:"minMember"`
	MinSubGroup *int   `json:"minSubGroup"`
}

type explanation struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

type schedulingCondition struct {
	Status       corev1.ConditionStatus `json:"status"`
	TransitionID string                 `json:"transitionID"`
	Reason       string                 `json:"reason"`
	Reasons      []explanation          `json:"reasons"`
}

func parseKAIGroup(u *unstructured.Unstructured) (podGroup, error) {
	var (
		g          podGroup
		root       subGroup
		subGroups  []subGroup
		conditions []schedulingCondition
	)
	err := cmp.Or(
		decode(u, "spec.minMember", &root.MinMember),
		decode(u, "spec.minSubGroup", &root.MinSubGroup),
		decode(u, "spec.subGroups", &subGroups),
		decode(u, "spec.topologyConstraint.topology", &g.topology),
		decode(u, "spec.topologyConstraint.requiredTopologyLevel", &g.level),
		decode(u, "status.schedulingConditions", &conditions))
	children := map[string][]subGroup{}
	for _, s := range subGroups {
		children[s.Parent] = append(children[s.Parent], s)
	}
	g.parts = map[string]int{}
	for _, s := range subGroups {
		if len(children[s.Name]) == 0 {
			g.parts[s.Name] = int(s.MinMember)
		}
	}
	g.minMember = root.fewestPods(children)
	g.refusal = refusalOf(conditions)
	return g, err
}

// fewestPods returns with how many pods the group can start. It deletes the children that it visits, so it ends if they form a cycle.
func (s subGroup) fewestPods(children map[string][]subGroup) int {
	own := children[s.Name]
	if len(own) == 0 {
		return int(s.MinMember)
	}
	delete(children, s.Name)
	var sizes []int
	for _, child := range own {
		sizes = append(sizes, child.fewestPods(children))
	}
	slices.Sort(sizes)
	sum := 0
	for i, size := range sizes {
		if s.MinSubGroup == nil || i < *s.MinSubGroup {
			sum += size
		}
	}
	return sum
}

// refusalOf reads only the newest condition. The others are from node pools that KAI has tried before.
func refusalOf(conditions []schedulingCondition) string {
	var newest schedulingCondition
	highest := 0
	for _, c := range conditions {
		id, _ := strconv.Atoi(c.TransitionID) // without IDs, the last one is the newest
		if id >= highest {
			newest = c
			highest = id
		}
	}
	if newest.Status == corev1.ConditionFalse {
		return ""
	}
	for _, e := range append(newest.Reasons, explanation{Reason: newest.Reason}) {
		switch e.Reason {
		case "OverLimit", "NonPreemptibleOverQuota", "QueueDoesNotExist":
			return strings.TrimSuffix(e.Reason+": "+e.Message, ": ")
		}
	}
	return ""
}

// kaiRefusal returns why KAI does not schedule the pending members, whatever nodes there are; empty if it would. KAI does not update
// the PodGroup's conditions while a member has a node. Then only the pods have its current reason.
func (g *gang) kaiRefusal() string {
	if g.key.Kind != kaiGroup || len(g.bound) == 0 {
		return g.refusal
	}
	for _, m := range g.pending {
		message := conditions.SchedulerMessage(m.pod)
		if strings.Contains(message, "reached the allowable limit") || strings.Contains(message, "is over quota") {
			return message
		}
	}
	return ""
}

func parseTopology(u *unstructured.Unstructured) (map[string]string, error) {
	var levels []struct {
		NodeLabel string `json:"nodeLabel"`
		Alias     string `json:"alias"`
	}
	err := decode(u, "spec.levels", &levels)
	labels := map[string]string{}
	for _, level := range levels {
		labels[level.Alias] = level.NodeLabel
	}
	return labels, err
}
