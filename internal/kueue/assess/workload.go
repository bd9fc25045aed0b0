package assess

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// PodSet is what a pod set of a workload needs, including its flavors.
type PodSet struct {
	Name  string
	Count int32
	// Profile has the pod's own needs, and the labels and tolerations of its flavors.
	Profile podneeds.Profile
	// Flavor is the flavor for messages: the flavor of the dominant resource.
	Flavor string
	// OwnRequests are the requests of the template itself, without resources that only the quota has. A rejection depends only on these.
	OwnRequests capacity.Resources
	// ExtraTolerations are the tolerations that the check adds for the devices of the pods.
	ExtraTolerations []corev1.Toleration
	// Pinned are the node labels that the pod, its flavors and other checks already select.
	Pinned map[string]string
	// Annotated are the annotations that the pod has, or gets from other checks.
	Annotated map[string]string
	// Concerned is false if the check does not apply to any flavor of the pod set (onFlavors), or leaves it to another check or
	// stage.
	Concerned bool
	// Fenced is true if the fence for Karpenter keeps the pods off Drover's nodes. The set is not Concerned then.
	Fenced bool

	// Slices are the layers of slices whose pods have to share a domain, the largest first. A set with slices is a gang.
	Slices []nodefit.Slice
	// Spread is as in nodefit.PodSet.
	Spread *fit.Pod
	// Chosen are the labels of the nodes that the dispatcher has chosen. They are part of Profile, and the pods get them as a node selector.
	Chosen map[string]string
	// PlacedByKueue: a flavor has a topology, so Kueue chooses the nodes.
	PlacedByKueue bool
	// Levels are the node labels of that topology. Kueue uses only nodes that have all of them.
	Levels []string
	// Started is how many pods an elastic job had before it grew. They are not part of Count.
	Started int32
	// Optional is how many pods Kueue admits beyond the minimum that the job states. They are not part of Count until the workload has passed.
	Optional int32
	// UnusableVolume says why no pod of the set can start.
	UnusableVolume string

	// sealed is nil before Seal.
	sealed *sealed
}

// nested reports whether the pods have to share domains on several levels, such as each slice a rack and all of them a zone.
func (p *PodSet) nested() bool {
	return len(p.Slices) > 1 || (len(p.Slices) == 1 && p.Profile.Group.TopologyKey != "")
}

// OnNodes returns the pod set for placement on existing nodes.
func (p *PodSet) OnNodes(policy fleetv1alpha1.AtomicProvisioningPolicy) nodefit.PodSet {
	profile := p.profileOnNodes()
	if profile.Group != nil && policy != fleetv1alpha1.AtomicWaive {
		profile = profile.WithMinCount(p.Count)
	}
	return nodefit.PodSet{Name: p.Name, Profile: profile, Count: p.Count, Slices: p.Slices, Spread: p.Spread}
}

// profileOnNodes returns the canonical profile with the extra tolerations.
func (p *PodSet) profileOnNodes() podneeds.Profile {
	if p.sealed != nil {
		return p.sealed.onNodes
	}
	profile := p.Profile
	profile.Tolerations = slices.Concat(profile.Tolerations, p.ExtraTolerations)
	return profile.Canonical()
}

// OnOffering returns a pod of the set for placement on nodes of a matching offering.
func (p *PodSet) OnOffering() *fit.Pod {
	return &fit.Pod{Profile: podneeds.Profile{Resources: p.Profile.Resources, AntiAffinity: p.Profile.AntiAffinity, Devices: p.Profile.Devices}}
}

// Gang reports whether the pods have to run together.
func (p *PodSet) Gang() bool { return p.Profile.Group != nil }

// requestText returns what a pod set needs, as text.
func requestText(set *PodSet) string {
	return describe.Pods(set.Count, set.Profile.Resources, set.Flavor)
}

// NeedsText returns the start of a message about a pod set that waits.
func NeedsText(set *PodSet) string { return "needs " + requestText(set) + "; " }

// NeedsText returns the start of a message about a workload that waits. It names the pod set that is hardest to place.
func (w *Workload) NeedsText() string { return NeedsText(hardestFirst(w.ConcernedSets())[0]) }

// ConcernedSets returns the pod sets that the check applies to.
func (w *Workload) ConcernedSets() []*PodSet {
	var out []*PodSet
	for i := range w.PodSets {
		if w.PodSets[i].Concerned && w.PodSets[i].Count > 0 {
			out = append(out, &w.PodSets[i])
		}
	}
	return out
}

// Workload is a workload with quota reserved. A field that an assessment reads has to be in encodeShape.
type Workload struct {
	// Key identifies the workload and the check.
	Key string
	UID types.UID
	// Name is "<namespace>/<name>", for messages.
	Name     string
	Priority int32
	// QueuedAt is the time by which workloads of equal priority are sorted.
	QueuedAt time.Time
	// QuotaReservedAt is when the quota was reserved.
	QuotaReservedAt time.Time
	// Retries is how often the check has returned Retry for the workload.
	Retries int32
	// Running: the workload was admitted before the check was added.
	Running bool
	// PodSets may be shared with later passes. Change them only through Edit.
	PodSets []PodSet
	Config  fleetv1alpha1.CapacityCheckConfigSpec // with defaults

	// Replaces: the workload replaces an earlier one of an elastic job.
	Replaces bool
	// HasOldReservation: its template has the check's reservation for another workload, as the job is a copy of one that was admitted.
	HasOldReservation bool
	// HasPods: pods of that job run. PodSets then count only the added pods.
	HasPods bool
	// PartialGroup is the result of podsets.IsPartialGroup.
	PartialGroup bool
	// PodsMissing says why a group of plain pods needs no nodes for now; empty otherwise. PodsCompleteAt is when no more pods are expected.
	PodsMissing    string
	PodsCompleteAt time.Time
	// Dispatched: the dispatcher has reserved stock for the workload.
	Dispatched bool
	// StrictQueue is its ClusterQueue if that is StrictFIFO, and otherwise empty.
	StrictQueue string
	// PodPriority is the lowest priority of its pods. Priority is Kueue's, which the scheduler does not know.
	PodPriority int32
	// Victims are the pods that are preempted for it once it has passed the check.
	Victims ledger.Victims
	// Interrupted: it was running until Kueue evicted it for a lost node.
	Interrupted bool
	// Stages have the pod sets that run at the same time, in the order of their starts; nil if all do.
	Stages [][]PodSet
	// AwaitedCheck is another check that comes before this one and is not Ready; empty if there is none.
	AwaitedCheck string
	// KeepsApproval: its timeout is over, and a back-off would make Kueue reset another check that it has passed.
	KeepsApproval bool
	// StartBasis is the basis of the start that the last pass has found.
	StartBasis collect.Basis
}

// Edit returns a pod set that may be changed.
func (w *Workload) Edit(i int) *PodSet {
	w.PodSets = slices.Clone(w.PodSets)
	return &w.PodSets[i]
}

// HasSeveralPods reports whether Kueue admits more than one pod with the workload.
func (w *Workload) HasSeveralPods() bool {
	var pods int64
	for i := range w.PodSets {
		if set := &w.PodSets[i]; set.Concerned {
			pods += int64(max(set.Count, 0))
		}
	}
	return pods > 1
}
