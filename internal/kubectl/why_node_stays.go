package kubectl

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/pricing"
	"github.com/drover-sh/drover/internal/removal/drain"
	"github.com/drover-sh/drover/internal/removal/keepreason"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// explainDrain explains a node that is being drained.
func (a *nodeAnswer) explainDrain() {
	if event := a.lastEvent(); event != nil && isCause(event) {
		a.add("drain", "%s ago: %s", a.cluster.since(timeOf(event)), sentence(event.Message))
	} else {
		a.add("drain", "It is being drained for removal %s. No event with the cause was found.", drain.ReclaimOf(a.node))
	}
	rules := newPodRules(a.cluster.objects, a.cluster.now)
	for _, pod := range a.pods {
		if _, released := pod.Annotations[fleetv1alpha1.AnnotationReleased]; released {
			a.add("keeps", "Pod %s/%s is evicted when its replacement pod is Ready.", pod.Namespace, pod.Name)
			a.explainGatedSuccessor(rules.pods[eviction.WorkloadOf(pod)])
		} else if why, remedy := rules.budget(pod); why != "" {
			a.add("keeps", "Pod %s/%s %s.", pod.Namespace, pod.Name, why)
			a.remedy("%s", remedy)
		}
	}
	a.explainShortages(rules)
	a.remedy("The autoscaler terminates the machine when the drain has ended.")
}

// explainGatedSuccessor names a pod of a workload that waits for Kueue, if there is one.
func (a *nodeAnswer) explainGatedSuccessor(pods []*corev1.Pod) {
	if i := slices.IndexFunc(pods, eviction.IsGatedByKueue); i >= 0 {
		a.add("keeps", "The replacement pod %s waits for Kueue to admit it.", podName(pods[i]))
		a.remedy("Give its queue unused quota for one more pod. See kubectl drover why -n %s pod/%s.", pods[i].Namespace, pods[i].Name)
	}
}

func (a *nodeAnswer) lastEvent() *corev1.Event {
	return lastEvent(a.cluster.objects, func(e *corev1.Event) bool {
		return e.InvolvedObject.Name == a.node.Name && e.InvolvedObject.UID == a.node.UID
	})
}

// explainStay explains a node that is not being drained.
func (a *nodeAnswer) explainStay() {
	var refusal noRoom
	if len(a.pods) > 0 {
		refusal = roomCheck{cluster: a.cluster, drained: []*corev1.Node{a.node}}.run()[a.node.Name]
	}
	fits := refusal.reason == ""
	figures, retiring := retire.FiguresOf(a.node)
	if retiring {
		a.explainRetiring(figures, fits)
	}
	if drain.Closed(a.node) {
		a.add("drain", "It takes no new pods, so that it can be removed. Drover lifts that for a pod that gets no other node.")
	}
	kept := a.explainKeepers()
	if !fits {
		a.add("room", "At the moment, %s.", refusal.reason)
		if rule := refusal.rule; rule != nil {
			a.remedy("Pod %s %s. %s", podName(rule.pod), rule.why, rule.remedy)
		}
	} else if len(a.pods) > 0 {
		a.add("room", "Its pods would fit on the other nodes.")
	}
	stays, err := keepreason.Of(a.node, a.cluster.now)
	if err != nil {
		a.add("brake", "The annotation %s cannot be read: %v.", keepreason.Annotation, err)
	}
	for _, s := range stays {
		a.explainBrake(s)
		kept = kept || slices.Contains([]keepreason.Reason{keepreason.Group, keepreason.NoSuccessor, keepreason.Stopped}, s.Reason)
	}
	if event := a.lastEvent(); event != nil && event.Reason == "DrainRefused" {
		a.add("drain", "%s ago: %s", a.cluster.since(timeOf(event)), sentence(event.Message))
	}
	switch {
	case len(a.pods) == 0 && !retiring && len(stays) == 0 && !kept:
		a.add("brake", "The autoscaler has not reported it as surplus. It keeps a node on which it expects pods, as it does just after the launch.")
		a.remedy("It is removed if no pod comes.")
	case len(a.pods) == 0 && len(stays) == 0 && !kept:
		a.remedy("The autoscaler reports no brake. It removes the node unless pods need it.")
	case len(a.pods) == 0:
	case kept:
		a.remedy("It is removed when nothing keeps it, and its pods have ended or moving them pays.")
	case retiring && figures.EvictionPrice > 0:
		a.remedy("It is removed when its pods have ended. They are evicted earlier only if the saving is likely to pay for that: to "+
			"make it cheaper, lower policy.evictionPrice, or the annotation %s of the pods or their namespace.", fleetv1alpha1.AnnotationEvictionWeight)
	case fits || retiring:
		a.remedy("It is removed when its pods have ended, or when the autoscaler finds that moving them pays.")
	default:
		a.remedy("It is removed when its pods have ended, or when other nodes have room for them or cost less, and moving them pays.")
	}
}

// explainRetiring explains the marks of a node. One that is little used may have them although its pods fit on no other node yet.
func (a *nodeAnswer) explainRetiring(f retire.Figures, fits bool) {
	when := ""
	if !fits {
		when = ", once its pods have ended or fit elsewhere"
	}
	a.add("retiring", "It gets new pods only if they fit nowhere else. Removing it saves about %s an hour%s.", pricing.Format(f.SavingPerHour), when)
	const rounding = 0.0001 // of the annotation
	price, known := catalogueOf(a.cluster.objects).priceOf(a.node.Labels[fleetv1alpha1.LabelMachine], a.node.Labels)
	if known && f.SavingPerHour > price+rounding {
		a.add("retiring", "That saving includes the overhead of a node, policy.nodeCostPerHour.")
	}
	if len(a.pods) == 0 || f.EvictionPrice <= 0 {
		return
	}
	payback := ""
	if hours := f.EvictionPrice / f.SavingPerHour; f.SavingPerHour > 0 && hours < 365*24 {
		payback = " The saving pays for that in " + duration.HumanDuration(time.Duration(hours*float64(time.Hour)).Round(time.Second)) + "."
	}
	a.add("retiring", "Evicting its pods has a price of about %s.%s", pricing.Format(f.EvictionPrice), payback)
}

// explainKeepers names the node's protection, its local volume and the pods that must not be moved, and reports whether there are any.
func (a *nodeAnswer) explainKeepers() (kept bool) {
	if why := podneeds.DoNotDrainReason(a.node); why != "" {
		kept = true
		a.add("keeps", "It must not be drained: %s.", why)
		a.remedy("Remove the annotation from the node.")
	}
	if claim := a.localClaim(); claim != "" {
		kept = true
		a.add("keeps", "It has the local volume of the claim %s.", claim)
		a.remedy(remedyLocalClaim)
	}
	want[*corev1.Pod](a.cluster.objects, onNode(""))
	rules := newPodRules(a.cluster.objects, a.cluster.now)
	for _, pod := range all[*corev1.Pod](a.cluster.objects) {
		if claim, node := rules.cluster.Provisioning(pod); node == a.node.Name {
			kept = true
			a.add("keeps", "Pod %s waits here for the volume of its claim %s.", podName(pod), claim)
		}
	}
	for _, pod := range a.pods {
		for _, rule := range []podRule{rules.protection, rules.workload, rules.localVolume, rules.sharedClaim, rules.budget, rules.admission} {
			if why, remedy := rule(pod); why != "" {
				kept = true
				a.add("keeps", "Pod %s/%s %s.", pod.Namespace, pod.Name, why)
				a.remedy("%s", remedy)
			}
		}
	}
	kept = a.explainReservation() || kept
	return a.explainShortages(rules) || kept
}

// explainShortages names the workloads that have no pod to spare, and reports whether there are any.
func (a *nodeAnswer) explainShortages(rules *podRules) (kept bool) {
	named := sets.New[string]()
	stays, _ := keepreason.Of(a.node, a.cluster.now) // explainStay reports an invalid annotation
	for _, s := range stays {
		if s.Reason == keepreason.NoSuccessor && drain.ReclaimOf(a.node) == "" {
			named.Insert(s.Message) // explainBrake names it
		}
	}
	for _, pod := range a.pods {
		workload, shortage := rules.shortage(pod)
		if shortage == "" || named.Has(workload.String()) {
			continue
		}
		named.Insert(workload.String())
		a.add("keeps", "%s has no pod to spare: %s.", workload, shortage)
		a.remedy("Get the missing replicas of %s running, undo its rollout, or scale it down.", workload)
		if shortage.EndsAtDeadline() {
			a.remedy("When the node expires, by policy.replacement.expireAfter, the pods of such a workload move one at a time.")
		}
	}
	return named.Len() > 0
}

func (a *nodeAnswer) explainBrake(s keepreason.Stay) {
	until := ""
	if !s.Until.IsZero() {
		until = " for another " + duration.HumanDuration(s.Until.Sub(a.cluster.now)) + ", until " + s.Until.UTC().Format(time.RFC3339)
	}
	switch s.Reason {
	case keepreason.Disabled:
		a.add("brake", "The autoscaler removes no nodes: %s.", s.Message)
		a.remedy("Switch off policy.disableReclaim and policy.dryRun.")
	case keepreason.Hold:
		a.add("brake", "The autoscaler holds back the removal of this cluster's nodes: %s.", s.Message)
		a.remedy("A hold ends by itself when the demand reports are complete and can be planned. If it does not, see the autoscaler's log.")
	case keepreason.Delay:
		a.add("brake", "No pod needs it. It is kept%s, in case the demand returns.", until)
		a.remedy("Wait. The time is at least policy.consolidationDelay, and longer if a removed node of this type and zone was soon needed again.")
	case keepreason.Idle:
		a.add("keeps", "No pod needs it. The offering %s keeps it%s, unless another cluster wants it.", s.Message, until)
		a.remedy("To remove idle machines sooner, set keepIdleFor in the offering. Without it, a prepaid machine has no time limit.")
	case keepreason.Rate:
		a.add("brake", "No pod needs it, but policy.maxReclaimsPerMinute is used up.")
		a.remedy("Wait, or raise policy.maxReclaimsPerMinute.")
	case keepreason.Budget:
		a.add("brake", "The disruption budgets allow no further removal now.")
		a.remedy("Wait for other drains or the end of the budget's schedule, or raise policy.disruptionBudgets.")
	case keepreason.Refusal:
		a.add("brake", "The manager has refused to drain it, so the autoscaler moves no pods off it%s.", until)
	case keepreason.Unused:
		a.add("brake", "A node that was launched for its pods got none. The autoscaler moves no pods off it%s.", until)
	case keepreason.NoSuccessor:
		a.add("keeps", "%s has no pod to spare: the replacement of an evicted pod is not available.", s.Message)
		a.remedy("Get the missing replicas of %s running, undo its rollout, or scale it down.", s.Message)
	case keepreason.Stopped:
		a.add("brake", "Consolidations and node replacements are stopped: %s.", s.Message)
		a.remedy("Find out why the new pods of these workloads do not run. Drains resume when they do.")
	case keepreason.Headroom:
		if len(a.pods) == 0 {
			a.add("brake", "It is kept as headroom, for pods to come.")
		} else {
			a.add("brake", "The capacity that its pods leave free may be kept as headroom, for pods to come.")
		}
		a.remedy("Reduce or delete the CapacityBuffer: see kubectl get capacitybuffers -A.")
	case keepreason.Learning:
		a.add("devices", "The autoscaler keeps it to learn its devices, for pods with ResourceClaims.")
		a.remedy("If it has no ResourceSlices after a few minutes, check that their DRA driver runs on it.")
	case keepreason.Group:
		a.add("brake", "It is kept, as %s.", s.Message)
		a.remedy("For a NodePool, these settings are in spec.disruption.")
	case keepreason.Outdated:
		a.add("brake", "It has to be replaced: %s. That has not begun.", s.Message)
		a.remedy("A replacement waits for the budgets, for protected pods and gangs, and until the limits and the stock allow another node.")
	case keepreason.Leaving:
		a.add("drain", "The autoscaler is going to remove it (%s). The drain has not begun.", s.Message)
	default:
		a.add("brake", "The autoscaler keeps it%s: %s", until, sentence(string(s.Reason)+" "+s.Message))
	}
}
