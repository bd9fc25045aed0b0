package karpenter

import (
	"fmt"
	"maps"
	"math"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// From version 1.15, Karpenter's node repair launches the replacement first, which Drover's limit would forbid. So a NodePool falls back while
// one of its Nodes is overdue, and Karpenter decides by its own rules. Drover itself replaces Nodes that are not Ready.

// repairedAfter has the conditions of EKS's node monitoring agent, and the shortest time for which Karpenter tolerates that each is False.
var repairedAfter = map[string]time.Duration{
	"AcceleratedHardwareReady": 10 * time.Minute,
	"ContainerRuntimeReady":    30 * time.Minute,
	"KernelReady":              30 * time.Minute,
	"NetworkingReady":          30 * time.Minute,
	"StorageReady":             30 * time.Minute,
}

const (
	// repairMargin is the time for a repair that needs no launch.
	repairMargin = time.Minute
	// repairWindow ends the fallback for a Node that Karpenter does not repair. It includes the longest toleration.
	repairWindow = time.Hour
	// repairedShare is the part of a NodePool's Nodes, rounded up, above which Karpenter repairs none.
	repairedShare = 0.2
)

const annotationDoNotRepair = "karpenter.sh/do-not-repair"

// noRepair returns why Drover must not terminate a NodeClaim whose Node is not Ready; empty if it may. The Node may be nil.
func noRepair(claim, node *unstructured.Unstructured) string {
	switch {
	case node != nil && annotation(node, annotationDoNotRepair) == "true":
		return "it has the annotation " + annotationDoNotRepair
	case condition(claim, "Rebooting").Status == metav1.ConditionTrue: // Karpenter ends a reboot that takes too long
		return "Karpenter is rebooting it"
	}
	return ""
}

// faultsOf returns those conditions of a Node that lead to a repair.
func faultsOf(node *unstructured.Unstructured) (faults []any) {
	for _, c := range items(node.Object, "status", "conditions") {
		if repairedAfter[text(c, "type")] > 0 && c["status"] == "False" {
			faults = append(faults, c)
		}
	}
	return faults
}

// followRepairBudgets updates repairsForbiddenAt, and returns it by NodePool.
func followRepairBudgets(pools map[string]*poolState, now time.Time) map[string]time.Time {
	forbiddenAt := map[string]time.Time{}
	for name, s := range pools {
		if s.parsed != nil && s.parsed.ForbidsRepairs(now) {
			s.repairsForbiddenAt = now
		}
		forbiddenAt[name] = s.repairsForbiddenAt
	}
	return forbiddenAt
}

// overdueRepairs describes one such Node of each NodePool. forbiddenAt is when the budgets of each last forbade all repairs: the window
// does not begin before that.
func overdueRepairs(allNodes byName, forbiddenAt map[string]time.Time, now time.Time) map[string]string {
	out := map[string]string{}
	total := map[string]float64{}
	unhealthy := map[string]float64{}
	for name, node := range allNodes {
		pool := label(node, labelNodePool)
		faults := items(node.Object, "status", "conditions") // the watch keeps no others
		total[pool]++
		if len(faults) > 0 {
			unhealthy[pool]++
		}
		if node.GetDeletionTimestamp() != nil || annotation(node, annotationDoNotRepair) == "true" {
			continue
		}
		for _, fault := range faults {
			kind := text(fault, "type")
			since, _ := time.Parse(time.RFC3339, text(fault, "lastTransitionTime"))
			overdue := now.Sub(since) >= repairedAfter[kind]+repairMargin
			repairableFor := min(now.Sub(since), now.Sub(forbiddenAt[pool]))
			if overdue && repairableFor > 0 && repairableFor < repairWindow {
				out[pool] = max(out[pool], fmt.Sprintf("its node repair has to replace Node %s, which has %s=False", name, kind))
			}
		}
	}
	maps.DeleteFunc(out, func(pool, _ string) bool { return unhealthy[pool] > math.Ceil(repairedShare*total[pool]) })
	return out
}
