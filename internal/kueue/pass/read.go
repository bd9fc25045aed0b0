package pass

import (
	"maps"
	"slices"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/kueue/pkg/util/tas"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/reservationmark"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// workload reads a workload with quota, in the flavors that Kueue has assigned.
func (c *cluster) workload(wl *kueue.Workload, k *checks.Check, state *kueue.AdmissionCheckState) assess.Workload {
	return c.workloadIn(wl, k, state, wl.Status.Admission, assignedChoice)
}

// Names for workloadIn, which no choice of flavors has.
const (
	assignedChoice = "(assigned)"
	noChoice       = "(none)"
)

// workloadIn reads a workload as if it had the admission. choice is the name of that admission in the workload's cache entry.
func (c *cluster) workloadIn(wl *kueue.Workload, k *checks.Check, state *kueue.AdmissionCheckState, admission *kueue.Admission, choice string) assess.Workload {
	w := assess.Workload{
		UID: wl.UID, Priority: ptr.Deref(wl.Spec.Priority, 0), QueuedAt: wl.CreationTimestamp.Time,
		Retries: workloads.BackoffsOf(wl, state), Config: k.Config,
		StrictQueue: c.strictQueue(string(admission.ClusterQueue)), Interrupted: workloads.Interrupted(wl),
		Dispatched: wl.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors] != "",
		Running:    apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted),
	}
	if cond := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadQuotaReserved); cond != nil {
		w.QuotaReservedAt = cond.LastTransitionTime.Time
	}
	w.AwaitedCheck = c.awaitedCheck(wl, k.Object.Name)
	w.KeepsApproval = c.approved(wl) && c.Now.Sub(w.QuotaReservedAt) >= k.Config.Timeout.Duration
	ofCheck := slices.Contains(c.Checks, k)
	passed := state.State == kueue.CheckStateReady && w.AwaitedCheck == ""
	cached := c.cachedWorkloadOf(wl)
	key := podSetsKey{check: k.Object.Name, ofCheck: ofCheck, passed: passed, queue: string(admission.ClusterQueue), choice: choice}
	read := readOnce(c, cached, &cached.podSets, key, key.queue, func() readPodSets { return c.readPodSets(wl, k, key, admission, cached.isCacheable()) })
	w.Key = read.key
	w.Name = read.name
	w.PodSets = read.sets
	w.HasOldReservation = read.hasOldReservation
	w.PodPriority = read.priority
	w.Victims = read.victims
	c.countAdded(&w, wl, state)
	if !passed && !w.Running {
		c.countRemaining(&w, wl, admission)
	}
	if !passed && (!ofCheck || !c.mayShrink(&w, string(admission.ClusterQueue))) {
		countMinimum(&w, wl)
	}
	if ofCheck { // a ProvisioningRequest has all pod sets
		w.SetStages(c.Stages[wl.UID].Sets)
	}
	return w
}

// podSetsKey has the arguments of workloadIn on which the pod sets depend.
type podSetsKey struct {
	check, queue, choice string
	// ofCheck is false for the ProvisioningRequest class.
	ofCheck, passed bool
}

// readPodSets has the fields of assess.Workload that are costly to read.
type readPodSets struct {
	key, name         string
	sets              []assess.PodSet
	hasOldReservation bool
	priority          int32
	victims           ledger.Victims
}

// readPodSets is called by readOnce. The sets are sealed only if they are kept, as that is costly.
func (c *cluster) readPodSets(wl *kueue.Workload, k *checks.Check, key podSetsKey, admission *kueue.Admission, seal bool) readPodSets {
	w := assess.Workload{Priority: ptr.Deref(wl.Spec.Priority, 0)}
	onFlavors := c.onFlavors(key.queue, key.check)
	sets := podsets.Read(podsets.WithPodLabels(wl, c.inputs.podByUID), admission.PodSetAssignments, c.flavors, c.inputs.devices)
	for _, set := range sets {
		out := c.podSet(wl, &set, onFlavors)
		if chosen := chosenNodes(wl, set.Assignment); chosen != nil && key.ofCheck { // the class gives pods no selector
			out.Chosen = chosen
			out.Profile = podsets.Select(out.Profile, chosen)
		}
		applyUpdates(&out, wl, key.check, key.passed)
		if key.ofCheck && c.leavesToOthers(k, wl, key.queue, &out, set.Assignment) {
			out.Concerned = false
		}
		if !key.passed {
			c.inputs.note(inputTaints, "")
			out.ExtraTolerations = assess.ExtraTolerations(&out, c.offerings, c.deviceTaints())
		}
		if seal {
			out.Seal()
		}
		_, annotated := set.Template.Annotations[reservationmark.Annotation(key.check)]
		w.HasOldReservation = w.HasOldReservation || annotated
		w.PodSets = append(w.PodSets, out)
	}
	c.readPriority(&w, sets, key.queue)
	return readPodSets{
		key: booking.KeyOf(reservationmark.CheckID(key.check), wl.UID), name: wl.Namespace + "/" + wl.Name,
		sets: w.PodSets, hasOldReservation: w.HasOldReservation, priority: w.PodPriority, victims: w.Victims,
	}
}

// chosenNodes returns the labels of the nodes that the dispatcher has chosen, unless Kueue has assigned other flavors, or nodes.
func chosenNodes(wl *kueue.Workload, a *kueue.PodSetAssignment) map[string]string {
	if podsets.PlacedByKueue(a) {
		return nil
	}
	dispatched := flavors.Parse(wl.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors])
	for _, flavor := range a.Flavors {
		if !slices.Contains(dispatched, string(flavor)) {
			return nil
		}
	}
	return podsets.DispatchedNodes(wl)
}

// applyUpdates adds what the checks that are Ready give the pods. Kueue rejects a workload for good if two checks set the same key.
func applyUpdates(p *assess.PodSet, wl *kueue.Workload, check string, passed bool) {
	for i := range wl.Status.AdmissionChecks {
		s := &wl.Status.AdmissionChecks[i]
		for _, u := range s.PodSetUpdates {
			if string(u.Name) != p.Name || (string(s.Name) == check && !passed) {
				continue
			}
			if string(s.Name) != check {
				maps.Copy(p.Pinned, u.NodeSelector)
				maps.Copy(p.Annotated, u.Annotations)
			}
			if s.State == kueue.CheckStateReady && len(u.Tolerations)+len(u.NodeSelector) > 0 {
				p.Profile.Tolerations = slices.Concat(p.Profile.Tolerations, u.Tolerations)
				p.Profile = podsets.Select(p.Profile, u.NodeSelector)
			}
		}
	}
}

// onFlavors returns the flavors for which a queue uses the check; none: all.
func (c *cluster) onFlavors(queue, check string) []kueue.ResourceFlavorReference {
	cq := c.queues[queue]
	if cq == nil || cq.Spec.AdmissionChecksStrategy == nil {
		return nil
	}
	for _, rule := range cq.Spec.AdmissionChecksStrategy.AdmissionChecks {
		if string(rule.Name) == check {
			return rule.OnFlavors
		}
	}
	return nil
}

// appliesTo reports whether a check for some flavors applies to a pod set.
func appliesTo(onFlavors []kueue.ResourceFlavorReference, a *kueue.PodSetAssignment) bool {
	for _, name := range a.Flavors {
		if slices.Contains(onFlavors, name) {
			return true
		}
	}
	return len(onFlavors) == 0
}

func (c *cluster) podSet(wl *kueue.Workload, set *podsets.Set, onFlavors []kueue.ResourceFlavorReference) assess.PodSet {
	out := assess.PodSet{
		Name: set.Name, Count: set.Count, Profile: set.Profile, Slices: set.Slices, OwnRequests: set.Own,
		Concerned: appliesTo(onFlavors, set.Assignment), PlacedByKueue: podsets.HasTopology(set.Assignment, c.flavors),
		Pinned: map[string]string{}, Annotated: map[string]string{},
	}
	out.Levels = c.levelsOf(set.Assignment)
	out.Spread = podsets.SpreadOf(wl.Namespace, set.Template)
	if c.inputs.fence.Applies(wl.Namespace, set.Template, set.NodeLabels) {
		out.Fenced = true
		out.Concerned = false
	}
	out.Profile = c.inputs.references.Apply(out.Profile, wl.Namespace, podsets.CommonSpec(wl, &set.Template.Spec, set.Count))
	out.UnusableVolume = c.inputs.references.UnusableVolume(wl, &set.Template.Spec)
	maps.Copy(out.Pinned, set.Template.Spec.NodeSelector)
	maps.Copy(out.Pinned, set.NodeLabels)
	maps.Copy(out.Annotated, set.Template.Annotations)
	flavors := set.Assignment.Flavors
	name, _ := describe.Dominant(out.Profile.Resources)
	out.Flavor = string(flavors[name])
	if out.Flavor == "" && len(flavors) > 0 {
		out.Flavor = string(flavors[slices.Sorted(maps.Keys(flavors))[0]])
	}
	return out
}

// levelsOf returns the node labels of the Topology of an assignment's flavors; none if they have no Topology.
func (c *cluster) levelsOf(a *kueue.PodSetAssignment) []string {
	for _, name := range a.Flavors {
		flavor := c.flavors[string(name)]
		if flavor == nil || flavor.Spec.TopologyName == nil {
			continue
		}
		if i := slices.IndexFunc(c.Topologies, func(t kueue.Topology) bool { return t.Name == string(*flavor.Spec.TopologyName) }); i >= 0 {
			return tas.Levels(&c.Topologies[i])
		}
	}
	return nil
}
