package kubectl

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/pricing"
	"github.com/drover-sh/drover/internal/removal/drain"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

// excessFactor is how many times its lower bound a cost has to be to need an explanation.
const excessFactor = 2

// Excess is a reason why some nodes cost much more than their pods need. Each node has only its first reason.
type Excess struct {
	Blocker
	// PerHour is what the nodes cost above the lower bound for their pods.
	PerHour float64 `json:"perHour"`
}

func (c *Cost) isExcessive() bool {
	return c != nil && !c.NoBound && c.PerHour > 0 && c.PerHour >= excessFactor*c.BoundPerHour
}

// dearNode is a node that costs much more than its pods need.
type dearNode struct {
	*corev1.Node
	// excess is its price above the lower bound for its pods.
	excess  float64
	cheaper []podneeds.Template
	blocked []blocker
	// fits and rule are the results of checkRoom. They are unset for a node that it has left out.
	fits bool
	rule *blocker
}

func (s *clusterSnapshot) dearNodes(search *blockerSearch) (found []*dearNode) {
	offerings := catalogueOf(s.objects)
	bound := offerings.bound(s.devices)
	for _, node := range all[*corev1.Node](s.objects) {
		if search.unmanaged[node.Name] != "" {
			continue
		}
		price, _ := offerings.priceOf(node.Labels[fleetv1alpha1.LabelMachine], node.Labels)
		var needs []podneeds.Need
		for _, pod := range search.pods[node.Name] {
			needs = append(needs, podneeds.Need{Count: 1, Profile: s.profileOf(pod)})
		}
		least := bound(needs)
		if price == 0 || price < excessFactor*least {
			continue
		}
		blocked := search.ofNode(node, search.pods[node.Name])
		found = append(found, &dearNode{Node: node, excess: price - least, cheaper: offerings.farCheaper(price, needs), blocked: blocked})
	}
	return found
}

// maxRoomChecks bounds the time for a large cluster, as each pod is compared with all nodes.
const maxRoomChecks = 50

// checkRoom checks the dearest nodes that are not blocked, as if they were drained together.
func (s *clusterSnapshot) checkRoom(nodes []*dearNode) {
	checked := slices.DeleteFunc(slices.Clone(nodes), func(node *dearNode) bool { return len(node.blocked) > 0 })
	slices.SortStableFunc(checked, func(a, b *dearNode) int { return cmp.Compare(b.excess, a.excess) })
	checked = checked[:min(len(checked), maxRoomChecks)]
	check := roomCheck{cluster: s}
	for _, node := range checked {
		check.drained = append(check.drained, node.Node)
	}
	refusals := check.run()
	for _, node := range checked {
		refusal, refused := refusals[node.Name]
		node.fits = !refused
		node.rule = refusal.rule
	}
}

// excess explains the nodes that cost much more than their pods need. The dearest reason comes first.
func (s *clusterSnapshot) excess() (found []Excess) {
	unmanaged := map[string]string{}
	for _, node := range all[*corev1.Node](s.objects) {
		if node.Labels[fleetv1alpha1.LabelMachine] == "" {
			unmanaged[node.Name] = "is not Drover's"
		}
	}
	search := newBlockerSearch(s.objects, unmanaged, s.now)
	nodes := s.dearNodes(search)
	s.checkRoom(nodes)
	for _, node := range nodes {
		cause := s.causeOfExcess(node, search.pods[node.Name])
		at := slices.IndexFunc(found, func(e Excess) bool { return e.Reason == cause.why })
		if at < 0 {
			at = len(found)
			found = append(found, Excess{Blocker: Blocker{Reason: cause.why, Remedy: cause.remedy}})
		}
		found[at].add(node.Node, cause.pod)
		found[at].PerHour = round(found[at].PerHour + node.excess)
	}
	slices.SortStableFunc(found, func(a, b Excess) int { return cmp.Compare(b.PerHour, a.PerHour) })
	return found
}

// farCheaper returns the offerings of which one node holds some pods for a fraction of a price. Each need is one pod.
func (c catalogue) farCheaper(price float64, needs []podneeds.Need) (cheaper []podneeds.Template) {
	var requests capacity.Resources
	for i := range needs {
		requests = requests.Add(needs[i].Profile.Resources)
	}
	for _, o := range c {
		if excessFactor*o.Spec.Cost > price {
			continue
		}
		if t := podneeds.TemplateOf(o); requests.Fits(t.Room()) {
			cheaper = append(cheaper, t)
		}
	}
	return cheaper
}

// overridesPods reports whether a reason applies whether or not the node's pods may move.
func overridesPods(s keepreason.Stay) bool {
	return slices.Contains([]keepreason.Reason{keepreason.Disabled, keepreason.Hold, keepreason.Group, keepreason.Leaving}, s.Reason)
}

func stayText(s keepreason.Stay) string {
	text := fmt.Sprintf("the autoscaler gives the reason %s", s.Reason)
	if s.Reason == keepreason.Leaving {
		text = "the autoscaler has decided on a drain, which has not begun"
	}
	if s.Message != "" {
		text += " (" + s.Message + ")"
	}
	return text
}

func (s *clusterSnapshot) causeOfExcess(node *dearNode, pods []*corev1.Pod) blocker {
	ask := "See kubectl drover why node/" + node.Name + "."
	if drain.ReclaimOf(node.Node) != "" {
		return blocker{why: "a drain is in progress", remedy: ask}
	}
	stays, _ := keepreason.Of(node.Node, s.now) // the command why reports an invalid annotation
	if at := slices.IndexFunc(stays, overridesPods); at >= 0 {
		return blocker{why: stayText(stays[at]), remedy: ask}
	}
	if len(node.blocked) > 0 {
		first := node.blocked[0]
		if slices.ContainsFunc(node.blocked, func(b blocker) bool { return b.why != first.why }) {
			first.remedy += " There are further reasons. " + ask
		}
		return first
	}
	if len(stays) > 0 {
		return blocker{why: stayText(stays[0]), remedy: ask}
	}
	if len(pods) == 0 {
		return blocker{why: "no workload runs there", remedy: ask}
	}
	if node.rule != nil {
		return *node.rule
	}
	if found := applyToAll(pods, s.requestsNothing); 2*len(found) > len(pods) {
		return found[0]
	}
	if node.fits {
		return blocker{why: "the pods fit on other nodes, but the autoscaler has not found that the saving pays for their eviction",
			remedy: "Wait, or lower policy.evictionPrice or the pods' eviction weight. " + ask}
	}
	if found := applyToAll(pods, s.selectsNoneOf(node.cheaper)); len(found) > 0 {
		return found[0]
	}
	return blocker{why: "the pods may move, but the autoscaler has found no cheaper place that pays for their eviction", remedy: ask}
}

func applyToAll(pods []*corev1.Pod, rule podRule) (found []blocker) {
	for _, pod := range pods {
		found = append(found, apply(pod, rule)...)
	}
	return found
}

func (s *clusterSnapshot) requestsNothing(pod *corev1.Pod) (why, remedy string) {
	if r := s.profileOf(pod).Resources; r[corev1.ResourceCPU] > 0 || r[corev1.ResourceMemory] > 0 {
		return "", ""
	}
	return "requests no CPU and no memory, so the lowest possible cost is too low", "Give the pod requests."
}

// selectsNoneOf blames a pod's selector only if it excludes all cheaper offerings whose taints the pod tolerates.
func (s *clusterSnapshot) selectsNoneOf(cheaper []podneeds.Template) podRule {
	return func(pod *corev1.Pod) (why, remedy string) {
		profile := s.profileOf(pod)
		tolerated := func(t podneeds.Template) bool { return podneeds.Tolerates(profile.Tolerations, t.Taints) }
		admits := func(t podneeds.Template) bool { return t.Admits(profile) }
		if !slices.ContainsFunc(cheaper, tolerated) || slices.ContainsFunc(cheaper, admits) {
			return "", ""
		}
		return "can run only on certain nodes, which the lowest possible cost ignores", "Widen its node selector or affinity, or offer smaller nodes that match."
	}
}

func printExcess(out terminal.Printer, cost *Cost, excess []Excess) {
	if len(excess) == 0 {
		return
	}
	title := "Why the cost is far above the lowest possible cost:"
	if cost.BoundPerHour > 0 {
		title = fmt.Sprintf("Why the cost is %.1f times the lowest possible cost:", cost.PerHour/cost.BoundPerHour)
	}
	rows := []terminal.Text{"NODES\tEXCESS/H\tREASON"}
	for _, e := range excess[:min(len(excess), maxRows)] {
		rows = append(rows, terminal.Sprintf("%d\t%s\t%s", len(e.Nodes), pricing.Format(e.PerHour), e.text()), terminal.Sprintf("\t\t%s", e.Remedy))
	}
	if more := len(excess) - maxRows; more > 0 {
		rows = append(rows, terminal.Sprintf("and %d more", more))
	}
	table(out, title, rows)
}
