package kubectl

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/money"
	"github.com/drover-sh/drover/internal/removal/drain"
	"github.com/drover-sh/drover/internal/removal/stay"
)

// Cost compares the price of Drover's machines with the least that their pods could cost.
type Cost struct {
	// PerHour includes the machines on their way.
	PerHour      float64 `json:"perHour"`
	BoundPerHour float64 `json:"boundPerHour"`
	// NoBound: the catalogue has summaries, so BoundPerHour is not known.
	NoBound bool `json:"noBound,omitempty"`
	// Unpriced is the number of machines whose offering was not found. PerHour lacks them.
	Unpriced int `json:"unpriced,omitempty"`
}

// catalogue has the offerings that the autoscaler has published in a cluster.
type catalogue []*fleetv1alpha1.AvailableCapacity

func catalogueOf(o *objects) catalogue { return all[*fleetv1alpha1.AvailableCapacity](o) }

// priceOf returns the price of a machine. Its id is the name of its offering and a suffix, unless that name is long or the autoscaler has
// taken the machine over. Then the labels decide, if all offerings that match them have the same price.
func (c catalogue) priceOf(machine string, nodeLabels map[string]string) (price float64, known bool) {
	var prices []float64
	for _, o := range c {
		at := slices.IndexFunc(o.Spec.Requirements, func(r fleetv1alpha1.NodeSelectorRequirement) bool { return r.Key == corev1.LabelInstanceTypeStable })
		instanceType := nodeLabels[corev1.LabelInstanceTypeStable]
		ofType := at >= 0 && slices.Contains(o.Spec.Requirements[at].Values, instanceType)
		// The name is that of the planned offering, but the cloud may have launched an alternative.
		if suffix, named := strings.CutPrefix(machine, o.Name+"-"); named && !strings.Contains(suffix, "-") && (ofType || at < 0 || instanceType == "") {
			return o.Spec.Cost, true
		}
		if ofType && o.Spec.Summarizes == 0 && labels.ValidatedSetSelector(o.Spec.NodeTemplate.Labels).Matches(labels.Set(nodeLabels)) {
			prices = append(prices, o.Spec.Cost)
		}
	}
	if prices = slices.Compact(prices); len(prices) != 1 {
		return 0, false
	}
	return prices[0], true
}

// costOf returns nil if there are no offerings.
func costOf(o *objects, needs []capacity.Need) *Cost {
	offerings := catalogueOf(o)
	if len(offerings) == 0 {
		return nil
	}
	machines := map[string]map[string]string{}
	for _, un := range all[*fleetv1alpha1.UpcomingNode](o) {
		if un.Status.Phase != fleetv1alpha1.UpcomingNodeFailed {
			machines[un.Name] = un.Spec.Labels
		}
	}
	for _, node := range all[*corev1.Node](o) {
		if machine := node.Labels[fleetv1alpha1.LabelMachine]; machine != "" {
			machines[machine] = node.Labels
		}
	}
	cost := &Cost{NoBound: slices.ContainsFunc(offerings, func(o *fleetv1alpha1.AvailableCapacity) bool { return o.Spec.Summarizes > 0 })}
	if !cost.NoBound {
		cost.BoundPerHour = round(offerings.bound(devicesOf(o))(needs))
	}
	for machine, nodeLabels := range machines {
		price, known := offerings.priceOf(machine, nodeLabels)
		if cost.PerHour += price; !known {
			cost.Unpriced++
		}
	}
	cost.PerHour = round(cost.PerHour)
	return cost
}

// evictionsOf counts the events of the pods that the manager has evicted in the last hour, by their reason, which is the cause. By default
// the API server keeps events for just that time. The result is nil if they could not be read.
func evictionsOf(o *objects, now time.Time) map[string]int {
	if o.unread[reflect.TypeFor[*corev1.Event]()] != nil {
		return nil
	}
	byCause := map[string]int{}
	for _, event := range all[*corev1.Event](o) {
		if event.InvolvedObject.Kind == "Pod" && event.Action == "Evict" && now.Sub(timeOf(event)) <= time.Hour {
			byCause[event.Reason]++
		}
	}
	return byCause
}

func printCost(out io.Writer, cost *Cost, evictions map[string]int) {
	text := "unknown without the offerings"
	if cost != nil {
		text = money.Format(cost.PerHour) + " an hour"
		if cost.Unpriced > 0 {
			text += ", and " + count(cost.Unpriced, "machine", "machines") + " without a known price"
		}
		if !cost.NoBound {
			text += "; the lower bound for the pods is " + money.Format(cost.BoundPerHour)
		}
	}
	fmt.Fprintf(out, "Cost: %s\n", text)
	var causes []string
	for _, cause := range slices.Sorted(maps.Keys(evictions)) {
		causes = append(causes, fmt.Sprintf("%d %s", evictions[cause], cause))
	}
	if text = strings.Join(causes, ", "); evictions == nil {
		text = "unknown without the events"
	} else if len(evictions) == 0 {
		text = "none"
	}
	fmt.Fprintf(out, "Evictions in the last hour: %s\n\n", text)
}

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

// excess explains the nodes that cost much more than their pods need. The dearest reason comes first.
func (s *survey) excess() (found []Excess) {
	unmanaged := map[string]string{}
	for _, node := range all[*corev1.Node](s.objects) {
		if node.Labels[fleetv1alpha1.LabelMachine] == "" {
			unmanaged[node.Name] = "is not Drover's"
		}
	}
	search := newBlockerSearch(s.objects, unmanaged, s.now)
	offerings := catalogueOf(s.objects)
	bound := offerings.bound(s.devices)
	for _, node := range all[*corev1.Node](s.objects) {
		if unmanaged[node.Name] != "" {
			continue
		}
		price, _ := offerings.priceOf(node.Labels[fleetv1alpha1.LabelMachine], node.Labels)
		var needs []capacity.Need
		for _, pod := range search.pods[node.Name] {
			needs = append(needs, capacity.Need{Count: 1, Profile: s.profileOf(pod)})
		}
		least := bound(needs)
		if price == 0 || price < excessFactor*least {
			continue
		}
		cause := s.causeOfExcess(node, search, offerings.farCheaper(price, needs))
		at := slices.IndexFunc(found, func(e Excess) bool { return e.Reason == cause.why })
		if at < 0 {
			at = len(found)
			found = append(found, Excess{Blocker: Blocker{Reason: cause.why, Remedy: cause.remedy}})
		}
		found[at].add(node, cause.pod)
		found[at].PerHour = round(found[at].PerHour + price - least)
	}
	slices.SortStableFunc(found, func(a, b Excess) int { return cmp.Compare(b.PerHour, a.PerHour) })
	return found
}

// farCheaper returns the offerings of which one node holds some pods for a fraction of a price. Each need is one pod.
func (c catalogue) farCheaper(price float64, needs []capacity.Need) (cheaper []capacity.Template) {
	var requests capacity.Resources
	for i := range needs {
		requests = requests.Add(needs[i].Profile.Resources)
	}
	for _, o := range c {
		if excessFactor*o.Spec.Cost > price {
			continue
		}
		if t := capacity.TemplateOf(o); requests.Fits(t.Room()) {
			cheaper = append(cheaper, t)
		}
	}
	return cheaper
}

// overridesPods reports whether a reason applies whether or not the node's pods may move.
func overridesPods(s stay.Stay) bool {
	return slices.Contains([]stay.Reason{stay.Disabled, stay.Hold, stay.Group, stay.Leaving}, s.Reason)
}

func stayText(s stay.Stay) string {
	text := fmt.Sprintf("the autoscaler gives the reason %s", s.Reason)
	if s.Message != "" {
		text += " (" + s.Message + ")"
	}
	return text
}

func (s *survey) causeOfExcess(node *corev1.Node, search *blockerSearch, cheaper []capacity.Template) blocker {
	pods := search.pods[node.Name]
	ask := "See kubectl drover why node/" + node.Name + "."
	if drain.ReclaimOf(node) != "" {
		return blocker{why: "a drain is in progress", remedy: ask}
	}
	stays, _ := stay.Of(node, s.now) // the command why reports an invalid annotation
	if at := slices.IndexFunc(stays, overridesPods); at >= 0 {
		return blocker{why: stayText(stays[at]), remedy: ask}
	}
	if blocked := search.ofNode(node, pods); len(blocked) > 0 {
		first := blocked[0]
		if slices.ContainsFunc(blocked, func(b blocker) bool { return b.why != first.why }) {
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
	if found := applyToAll(pods, s.keepsApart); len(found) > 0 {
		return found[0]
	}
	if found := applyToAll(pods, s.requestsNothing); 2*len(found) > len(pods) {
		return found[0]
	}
	if found := applyToAll(pods, s.selectsNoneOf(cheaper)); len(found) > 0 {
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

func (s *survey) keepsApart(pod *corev1.Pod) (why, remedy string) {
	if p := s.profileOf(pod); len(p.AntiAffinity)+len(p.Avoids)+len(p.Spread) == 0 {
		return "", ""
	}
	return "has a spread, an anti-affinity or a host port, which the bound ignores", "Relax the rule, or offer smaller nodes."
}

func (s *survey) requestsNothing(pod *corev1.Pod) (why, remedy string) {
	if r := s.profileOf(pod).Resources; r[corev1.ResourceCPU] > 0 || r[corev1.ResourceMemory] > 0 {
		return "", ""
	}
	return "requests no CPU and no memory, so the bound is too low", "Give the pod requests."
}

// selectsNoneOf blames a pod's selector only if it excludes all cheaper offerings whose taints the pod tolerates.
func (s *survey) selectsNoneOf(cheaper []capacity.Template) podRule {
	return func(pod *corev1.Pod) (why, remedy string) {
		profile := s.profileOf(pod)
		tolerated := func(t capacity.Template) bool { return capacity.Tolerates(profile.Tolerations, t.Taints) }
		admits := func(t capacity.Template) bool { return t.Admits(profile) }
		if !slices.ContainsFunc(cheaper, tolerated) || slices.ContainsFunc(cheaper, admits) {
			return "", ""
		}
		return "can run only on certain nodes, which the bound ignores", "Widen its node selector or affinity, or offer smaller nodes that match."
	}
}

func printExcess(out io.Writer, cost *Cost, excess []Excess) {
	if len(excess) == 0 {
		return
	}
	title := "Why the cost is far above the bound:"
	if cost.BoundPerHour > 0 {
		title = fmt.Sprintf("Why the cost is %.1f times the bound:", cost.PerHour/cost.BoundPerHour)
	}
	rows := []string{"NODES\tEXCESS/H\tREASON"}
	for _, e := range excess[:min(len(excess), maxRows)] {
		rows = append(rows, fmt.Sprintf("%d\t%s\t%s", len(e.Nodes), money.Format(e.PerHour), e.text()), "\t\t"+e.Remedy)
	}
	if more := len(excess) - maxRows; more > 0 {
		rows = append(rows, fmt.Sprintf("and %d more", more))
	}
	table(out, title, rows)
}
