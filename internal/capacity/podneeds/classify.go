package podneeds

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// Rejection is a reason for which the scheduler rejected nodes. The scheduler records only the first filter that failed on a
// node: the other filters may fail as well.
type Rejection struct {
	// Plugin that rejected the nodes. It is empty if a PreFilterResult excluded them, if an extender rejected them, or if
	// the plugin is unknown.
	Plugin string
	// Reason is the plugin's message.
	Reason string
	// Nodes is how many nodes were rejected for this reason.
	Nodes int32
}

// VolumeState is the state of a PersistentVolumeClaim.
type VolumeState string

// States of a Volume.
const (
	VolumeBound   VolumeState = "Bound"
	VolumeDelayed VolumeState = "Delayed" // WaitForFirstConsumer, and not bound yet
	// VolumeProvisioning waits for its first consumer too, and its volume is being provisioned for a node that the scheduler selected.
	VolumeProvisioning VolumeState = "Provisioning"
	VolumeUnbound      VolumeState = "Unbound"     // binding mode Immediate, and not bound yet
	VolumeNoClaim      VolumeState = "NoClaim"     // the claim does not exist
	VolumeLost         VolumeState = "Lost"        // bound to a volume that does not exist
	VolumeTerminating  VolumeState = "Terminating" // the claim is being deleted
)

// Volume is a PersistentVolumeClaim that a pod mounts.
type Volume struct {
	Claim string
	State VolumeState
	// Ephemeral: a controller creates the claim shortly after the pod.
	Ephemeral bool
	// Requirements on the node: the node affinity of the bound volume, or the allowed topology of the StorageClass.
	Requirements []capacity.Requirement
	// AnyOf: the node also has to meet one of these sets, if there are any. A volume may be available in several places, and
	// a StorageClass may allow several topologies.
	AnyOf [][]capacity.Requirement
}

// Affinity describes the pods that one term of a pod's required affinity selects.
type Affinity struct {
	// Matched: at least one such pod has a node.
	Matched bool
	// Domains are the values of the topology key on the nodes of these pods. They become Decision.ExtraRequirements. Leave them
	// empty if the roll-up tells the planner where the pods are: for Profile.Joins, and for a group on machines.
	Domains []string
	// Expected: a new node may get such a pod, as one is pending or belongs to a DaemonSet.
	Expected bool
}

// Facts is the input of Classify besides the pod. A nil field is unknown and never decides against a new node.
type Facts struct {
	// Rejections by the scheduler; nil if the caller did not see the scheduling cycle.
	Rejections []Rejection
	// Templates of the nodes that can be launched. Nil: unknown, and any node is assumed to be possible. Empty: there are none.
	Templates []Template
	Volumes   []Volume
	// Affinity has one entry for each term of the pod's required pod affinity, in the pod's order.
	Affinity []Affinity
	// MissingClaims are the ResourceClaims and DeviceClasses that the pod needs and that do not exist.
	MissingClaims []string
	// PendingClaim is a ResourceClaim that is not created from its template yet.
	PendingClaim string
	// UnclearClaim describes a request of a ResourceClaim that cannot be compared with offerings. Drover does not set it.
	UnclearClaim string
	// Node returns the node with a name. It is called for pods that can run on only one node.
	Node func(name string) (*corev1.Node, error)
}

// Decision is whether a new node could help a pod.
type Decision struct {
	// Request is true when a new node could help, and a CapacityRequest should be written.
	Request bool
	// Silent is true if no event is needed either: the pod is not waiting for a node now.
	Silent bool
	// Reason is one of the Reason constants. It is suitable for events and for metric labels.
	Reason string
	// Message describes the problem and how to solve it.
	Message string
	// ExtraRequirements have to be added to the pod's profile: the domains of pods that it has required affinity to.
	ExtraRequirements []capacity.Requirement
}

// Reasons of a Decision. Their values do not change between releases.
const (
	// ReasonNewNodeHelps is the only reason with Decision.Request set.
	ReasonNewNodeHelps = "NewNodeHelps"

	// These reasons are silent: the pod is not waiting for a node now.
	ReasonTerminating  = "Terminating"
	ReasonEnded        = "Ended"
	ReasonResizing     = "Resizing"
	ReasonGated        = "Gated"
	ReasonGroupWaiting = "GroupWaiting"
	ReasonClaimPending = "ClaimPending"

	// The pod can run only on nodes that exist.
	ReasonNodeNameSet    = "NodeNameSet"
	ReasonTiedToNode     = "TiedToNode"
	ReasonTiedToPods     = "TiedToPods"
	ReasonNoMatchingPods = "NoMatchingPods"
	ReasonNodesExcluded  = "NodesExcluded"

	// ReasonNoRoomForDaemon: the node of a DaemonSet's pod has no room for it, and the autoscaler may replace the node.
	ReasonNoRoomForDaemon = "NoRoomForDaemon"

	// Storage or devices have to be changed first.
	ReasonVolumeClaimMissing     = "VolumeClaimMissing"
	ReasonVolumeClaimUnbound     = "VolumeClaimUnbound"
	ReasonVolumeClaimTerminating = "VolumeClaimTerminating"
	ReasonVolumeMissing          = "VolumeMissing"
	ReasonVolumeInUse            = "VolumeInUse"
	ReasonResourceClaimMissing   = "ResourceClaimMissing"
	ReasonResourceClaimInUse     = "ResourceClaimInUse"
	ReasonResourceClaimUnclear   = "ResourceClaimUnclear"
	ReasonResourceClaimInvalid   = "ResourceClaimInvalid"

	// The pod or the cluster has to be changed first.
	ReasonPodInvalid          = "PodInvalid"
	ReasonOverQuota           = "OverQuota"
	ReasonNodeFeaturesMissing = "NodeFeaturesMissing"

	// No offering fits.
	ReasonNoOffering            = "NoOffering"
	ReasonNoOfferingMatches     = "NoOfferingMatches"
	ReasonNoOfferingTolerated   = "NoOfferingTolerated"
	ReasonNoOfferingLargeEnough = "NoOfferingLargeEnough"
	ReasonNoOfferingHasTopology = "NoOfferingHasTopology"
	ReasonNoOfferingHasDevices  = "NoOfferingHasDevices"
)

// Classify decides whether a new node could help a pod that failed to schedule. For example, a new node does not help a pod
// that is short of CPU on one node and bound to it by name.
//
// The first check that fails decides: the pod's state, node names, volumes, ResourceClaims, pod affinity, rejections that
// apply to all nodes, templates of new nodes, and at last whether any rejection could be different on a new node.
func Classify(pod *corev1.Pod, facts Facts) Decision {
	extra := extraRequirements(pod, facts)
	facts.Rejections = sortedRejections(facts.Rejections)
	profile := ProfileOfPod(pod).WithVolumes(facts.Volumes).WithRequirements(extra...)
	if d := cmp.Or(
		notWaiting(pod),
		classifyDaemon(pod, facts),
		tiedToNode(pod, profile, facts),
		volumesForbid(facts.Volumes),
		claimsForbid(facts),
		affinityForbids(pod, facts.Affinity),
		rejectionsForbid(facts.Rejections),
		noTemplate(profile, facts.Templates, topologyLabelMissing(facts.Rejections)),
		nothingHelps(facts.Rejections),
	); d != nil {
		return *d
	}
	return Decision{
		Request:           true,
		Reason:            ReasonNewNodeHelps,
		Message:           helpMessage(facts.Rejections),
		ExtraRequirements: extra,
	}
}

func no(reason, format string, args ...any) *Decision {
	return &Decision{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

func silent(reason, format string, args ...any) *Decision {
	d := no(reason, format, args...)
	d.Silent = true
	return d
}

func notWaiting(pod *corev1.Pod) *Decision {
	switch {
	case pod.DeletionTimestamp != nil:
		return silent(ReasonTerminating, "the pod is being deleted")
	case IsTerminal(pod):
		return silent(ReasonEnded, "the pod has ended in phase %s", pod.Status.Phase)
	case pod.Spec.NodeName != "" && resizing(pod):
		return silent(ReasonResizing, "the pod is on node %q and is only being resized", pod.Spec.NodeName)
	case pod.Spec.NodeName != "":
		return no(ReasonNodeNameSet, "spec.nodeName is %q, so no scheduler places the pod, and it can run only on that node"+
			"; create it again without spec.nodeName", pod.Spec.NodeName)
	case len(pod.Spec.SchedulingGates) > 0:
		return silent(ReasonGated, "the pod is held by the scheduling gate %q", pod.Spec.SchedulingGates[0].Name)
	}
	return nil
}

func resizing(pod *corev1.Pod) bool {
	return conditions.PodHas(pod, corev1.PodResizePending) || conditions.PodHas(pod, corev1.PodResizeInProgress)
}

// tiedToNode rejects pods whose every set of requirements names existing nodes, by field or by hostname label.
func tiedToNode(pod *corev1.Pod, profile Profile, facts Facts) *Decision {
	var names capacity.Requirement
	for _, set := range profile.Sets() {
		at := slices.IndexFunc(set, namesNodes)
		if at < 0 {
			return nil
		}
		names = set[at]
	}
	if strings.Join(names.Values, "") == "" {
		return no(ReasonTiedToNode, "the pod's required node affinity has no term that selects a node")
	}
	if slices.ContainsFunc(requirementSetsOf(&pod.Spec), func(set []capacity.Requirement) bool {
		return slices.ContainsFunc(set, namesNodes)
	}) {
		return no(ReasonTiedToNode, "the pod's node selector or affinity asks for %s, and no new node has that name; "+
			"correct it", names)
	}
	return no(ReasonTiedToNode, "the pod uses a volume or a shared device that exists only on one node (claim %s on %s), and can run "+
		"only there; %s", claimThatNamesNodes(facts.Volumes), strings.Join(names.Values, " or "), tiedPodAdvice(names.Values, facts))
}

// claimThatNamesNodes returns the first claim that ties its pod to nodes by their names.
func claimThatNamesNodes(volumes []Volume) string {
	for _, v := range volumes {
		if slices.ContainsFunc(slices.Concat(v.Requirements, slices.Concat(v.AnyOf...)), namesNodes) {
			return v.Claim
		}
	}
	return ""
}

// tiedPodAdvice says what helps a pod whose claim is on one of these nodes. A host name may differ from the name of its Node.
func tiedPodAdvice(nodes []string, facts Facts) string {
	const freeCapacity = "free capacity there, or use another volume or device"
	const ifLost = "If the node does not return, delete the claim and the pod, which gives up the volume's data"
	if facts.Node == nil || len(nodes) != 1 {
		return freeCapacity
	}
	node, err := facts.Node(nodes[0])
	switch {
	case apierrors.IsNotFound(err):
		return "no Node has that name. " + ifLost
	case err == nil && !IsReady(node):
		return "that node is not Ready. " + ifLost
	}
	return freeCapacity
}

func namesNodes(r capacity.Requirement) bool {
	return r.Key == fieldNodeName || (r.Key == corev1.LabelHostname && r.Operator == capacity.OperatorIn)
}

// extraRequirements returns the known domains of pods that the pod has required affinity to.
func extraRequirements(pod *corev1.Pod, facts Facts) []capacity.Requirement {
	var reqs []capacity.Requirement
	terms := requiredAffinity(pod)
	if len(facts.Affinity) == len(terms) {
		for i := range terms {
			// affinityForbids decides about affinity to a single node.
			if a := facts.Affinity[i]; len(a.Domains) > 0 && terms[i].TopologyKey != corev1.LabelHostname {
				reqs = append(reqs, capacity.Requirement{Key: terms[i].TopologyKey, Operator: capacity.OperatorIn, Values: a.Domains})
			}
		}
	}
	return canonicalRequirements(reqs)
}

func requiredAffinity(pod *corev1.Pod) []corev1.PodAffinityTerm {
	if pod.Spec.Affinity == nil || pod.Spec.Affinity.PodAffinity == nil {
		return nil
	}
	return pod.Spec.Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution
}

func volumesForbid(volumes []Volume) *Decision {
	for _, v := range volumes {
		switch v.State {
		case VolumeNoClaim:
			if v.Ephemeral {
				return silent(ReasonClaimPending, "the PersistentVolumeClaim %q of an ephemeral volume is not created yet", v.Claim)
			}
			return no(ReasonVolumeClaimMissing, "the PersistentVolumeClaim %q does not exist: create it", v.Claim)
		case VolumeLost:
			return no(ReasonVolumeMissing, "the PersistentVolumeClaim %q is bound to a PersistentVolume that does not exist",
				v.Claim)
		case VolumeTerminating:
			return no(ReasonVolumeClaimTerminating, "the PersistentVolumeClaim %q is being deleted", v.Claim)
		case VolumeProvisioning:
			return silent(ReasonClaimPending, "the volume of PersistentVolumeClaim %q is being provisioned for a selected node",
				v.Claim)
		case VolumeUnbound:
			return no(ReasonVolumeClaimUnbound, "the PersistentVolumeClaim %q is not bound, and does not wait for a node: "+
				"see its events and its StorageClass", v.Claim)
		}
	}
	return nil
}

func claimsForbid(facts Facts) *Decision {
	switch {
	case len(facts.MissingClaims) > 0:
		return no(ReasonResourceClaimMissing, "the pod needs devices from %s, which does not exist",
			strings.Join(facts.MissingClaims, ", "))
	case facts.PendingClaim != "":
		return silent(ReasonClaimPending, "the ResourceClaim for %q is not created yet", facts.PendingClaim)
	case facts.UnclearClaim != "":
		return no(ReasonResourceClaimUnclear, "%s, and offerings list devices by DeviceClass only: "+
			"create a DeviceClass for these devices", facts.UnclearClaim)
	}
	return nil
}

// affinityForbids applies the scheduler's rule: a running pod has to match each term. Only if no pod matches any term, and
// the pod matches all of its own terms, it may be the first. The planner decides about pods that may still come.
func affinityForbids(pod *corev1.Pod, known []Affinity) *Decision {
	terms := requiredAffinity(pod)
	if len(known) != len(terms) {
		return nil
	}
	first := true
	for i := range terms {
		first = first && SelectsItself(&terms[i], pod)
	}
	for i := range terms {
		switch {
		case known[i].Expected:
		case !known[i].Matched && !first:
			return no(ReasonNoMatchingPods, "the pod's required affinity on %s selects no running pod and not the pod "+
				"itself: start the selected pods first, or correct the selector", terms[i].TopologyKey)
		case known[i].Matched && terms[i].TopologyKey == corev1.LabelHostname:
			return no(ReasonTiedToPods, "the pod has to run on the node of the pods that its required affinity selects: "+
				"only free capacity on that node helps")
		}
	}
	return nil
}

func topologyLabelMissing(rejections []Rejection) bool {
	return slices.ContainsFunc(rejections, func(r Rejection) bool {
		return r.Plugin == pluginPodTopologySpread && strings.Contains(r.Reason, reasonMissingLabel)
	})
}
