package kubectl

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/pricing"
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
	prices = slices.Compact(prices)
	if len(prices) != 1 {
		return 0, false
	}
	return prices[0], true
}

// costOf returns nil if there are no offerings.
func costOf(o *objects, needs []podneeds.Need) *Cost {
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
		cost.PerHour += price
		if !known {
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

func printCost(out terminal.Printer, cost *Cost, evictions map[string]int) {
	text := "unknown without the offerings"
	if cost != nil {
		text = pricing.Format(cost.PerHour) + " an hour"
		if cost.Unpriced > 0 {
			text += ", and " + count(cost.Unpriced, "machine", "machines") + " without a known price"
		}
		if !cost.NoBound {
			text += "; the lowest possible cost of the pods is " + pricing.Format(cost.BoundPerHour)
		}
	}
	out.Printf("Cost: %s\n", text)
	var causes []string
	for _, cause := range slices.Sorted(maps.Keys(evictions)) {
		causes = append(causes, fmt.Sprintf("%d %s", evictions[cause], cause))
	}
	text = strings.Join(causes, ", ")
	if evictions == nil {
		text = "unknown without the events"
	} else if len(evictions) == 0 {
		text = "none"
	}
	out.Printf("Evictions in the last hour: %s\n\n", text)
}
