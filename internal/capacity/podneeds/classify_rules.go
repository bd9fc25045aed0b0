package podneeds

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Names of scheduler plugins. They are copied because this package must not import the scheduler.
const (
	pluginCapacityScheduling   = "CapacityScheduling"
	pluginCoscheduling         = "Coscheduling"
	pluginDynamicResources     = "DynamicResources"
	pluginGangScheduling       = "GangScheduling"
	pluginInterPodAffinity     = "InterPodAffinity"
	pluginNodeAffinity         = "NodeAffinity"
	pluginNodeDeclaredFeatures = "NodeDeclaredFeatures"
	pluginNodeName             = "NodeName"
	pluginNodePorts            = "NodePorts"
	pluginNodeResourcesFit     = "NodeResourcesFit"
	pluginNodeUnschedulable    = "NodeUnschedulable"
	pluginNodeVolumeLimits     = "NodeVolumeLimits"
	pluginPodTopologySpread    = "PodTopologySpread"
	pluginSchedulingGates      = "SchedulingGates"
	pluginTaintToleration      = "TaintToleration"
	pluginVolumeBinding        = "VolumeBinding"
	pluginVolumeRestrictions   = "VolumeRestrictions"
	pluginVolumeZone           = "VolumeZone"
)

const (
	reasonMissingLabel = "missing required label"
	// nodeReason is part of every reason that a Filter plugin gives for a node. A reason without it comes from a PreFilter
	// plugin and concerns the pod.
	nodeReason = "node(s)"
)

// effect is how a new node changes a rejection.
type effect int

const (
	// helps: the rejection concerns the current state of existing nodes, and a new node may be accepted.
	helps effect = iota
	// unchanged: a new node of the same kind would be rejected too. A new node may still help with another rejection.
	unchanged
	// waits: the rejection is temporary, and no node is needed for now.
	waits
	// never: no node can help, whatever the other rejections are.
	never
)

// rule applies to rejections whose reason contains a text. An empty text matches every reason.
type rule struct {
	contains string
	effect   effect
	reason   string
	advice   string
}

// rules lists the known plugins. The first rule that matches applies, so the most specific text comes first. For unlisted
// plugins and texts, a new node is assumed to help.
//
// For TaintToleration, NodeAffinity, volumes and missing topology labels, a new node helps only if a template matches.
// noTemplate checks that for the profile as a whole.
var rules = map[string][]rule{
	// The scheduler's own PreFilterResults come from node names in affinity and from local volumes, which are checked before. Other plugins
	// and extenders may exclude new nodes as well.
	"": {
		{contains: "didn't satisfy plugin", effect: unchanged, reason: ReasonNodesExcluded,
			advice: "a scheduler plugin allows only certain existing nodes"},
		{contains: "filtered out by the prefilter result", effect: unchanged, reason: ReasonNodesExcluded,
			advice: "a scheduler plugin allows only certain existing nodes"},
	},
	pluginNodeResourcesFit: {
		{contains: "SidecarContainers", effect: never, reason: ReasonPodInvalid,
			advice: "the scheduler does not support sidecar containers"},
	},
	pluginNodePorts:         {{effect: helps}},
	pluginNodeUnschedulable: {{effect: helps}},
	pluginTaintToleration:   {{effect: helps}},
	pluginPodTopologySpread: {{effect: helps}},
	pluginNodeVolumeLimits: {
		{contains: "not found", effect: never, reason: ReasonVolumeClaimMissing, advice: "create what is missing"},
	},
	pluginNodeName: {{effect: never, reason: ReasonNodeNameSet, advice: "the pod has spec.nodeName set"}},
	pluginNodeAffinity: {
		{contains: "terms conflict", effect: never, reason: ReasonTiedToNode,
			advice: "the pod's node affinity requires two different nodes at once"},
	},
	pluginInterPodAffinity: {
		{contains: "parsing pod", effect: never, reason: ReasonPodInvalid, advice: "correct the pod's affinity"},
	},
	pluginVolumeBinding: {
		{contains: "non-existent p", effect: never, reason: ReasonVolumeMissing,
			advice: "restore the PersistentVolume or create a new claim"},
		{contains: "unbound immediate", effect: never, reason: ReasonVolumeClaimUnbound,
			advice: "the claim does not wait for a node; see its events and its StorageClass"},
		{contains: "waiting for ephemeral volume controller", effect: waits, reason: ReasonClaimPending},
		{contains: "being deleted", effect: never, reason: ReasonVolumeClaimTerminating,
			advice: "wait, or use another claim"},
		{contains: nodeReason, effect: helps},
		{effect: never, reason: ReasonVolumeClaimMissing, advice: "create the claim or correct the pod"},
	},
	pluginVolumeZone: {
		{contains: nodeReason, effect: helps},
		{effect: never, reason: ReasonVolumeClaimMissing, advice: "create the claim or correct the pod"},
	},
	pluginVolumeRestrictions: {
		{contains: "ReadWriteOncePod", effect: never, reason: ReasonVolumeInUse,
			advice: "another pod uses the claim; wait until that pod has ended"},
		{contains: nodeReason, effect: helps},
		{effect: never, reason: ReasonVolumeClaimMissing, advice: "create the claim or correct the pod"},
	},
	pluginDynamicResources: {
		{contains: "cannot allocate all claims", effect: helps},
		{contains: "cannot schedule extended resource claim", effect: helps},
		{contains: "cannot fit resource", effect: helps},
		{contains: "Insufficient ", effect: helps},
		{contains: "invalid resource pools", effect: helps}, // temporary: the node's driver is publishing them
		{contains: "asked by caller to stop", effect: helps},
		// The devices of the claim are allocated and cannot be reached from this node, nor from a new one.
		{contains: "not available on the node", effect: unchanged, reason: ReasonResourceClaimInUse,
			advice: "the claim's devices are on other nodes"},
		{contains: "in use", effect: never, reason: ReasonResourceClaimInUse,
			advice: "wait until the pods that use it have ended"},
		{contains: "used by another pod", effect: never, reason: ReasonResourceClaimInUse,
			advice: "wait until the pods that use it have ended"},
		{contains: "shared by multiple pods", effect: never, reason: ReasonResourceClaimInUse,
			advice: "give each pod a claim of its own"},
		{contains: "pod level request", effect: never, reason: ReasonPodInvalid,
			advice: "raise the pod's own requests, or leave them out"},
		{contains: "not referenced by any container", effect: never, reason: ReasonPodInvalid,
			advice: "name the claim in a container that uses it"},
		{contains: "being allocated", effect: waits, reason: ReasonClaimPending},
		{contains: "unreserved", effect: waits, reason: ReasonClaimPending},
		{effect: never, reason: ReasonResourceClaimMissing, advice: "create or correct the ResourceClaim or its DeviceClass"},
	},
	// Nodes of one kind declare the same features, but a node with another rejection may have the feature.
	pluginNodeDeclaredFeatures: {{effect: unchanged, reason: ReasonNodeFeaturesMissing,
		advice: "no node supports what the pod needs; upgrade the nodes or change the pod"}},
	pluginSchedulingGates: {{effect: waits, reason: ReasonGated}},
	pluginGangScheduling:  {{effect: waits, reason: ReasonGroupWaiting}},
	pluginCoscheduling: {
		{contains: "enough sibling pods", effect: waits, reason: ReasonGroupWaiting},
		{contains: "gated pods", effect: waits, reason: ReasonGroupWaiting},
		{contains: "PodGroup not found", effect: waits, reason: ReasonGroupWaiting},
		// A PodGroup in back-off is not listed: one of its pods had no room, so all of them need new nodes.
	},
	pluginCapacityScheduling: {{contains: "ElasticQuota", effect: never, reason: ReasonOverQuota,
		advice: "raise the quota or wait for other pods to end"}},
}

func ruleOf(r Rejection) rule {
	for _, rule := range rules[r.Plugin] {
		if strings.Contains(r.Reason, rule.contains) {
			return rule
		}
	}
	return rule{effect: helps}
}

// mostFrequent returns the first of the sorted rejections that has the effect.
func mostFrequent(sorted []Rejection, want effect) (Rejection, rule, bool) {
	for _, r := range sorted {
		if rule := ruleOf(r); rule.effect == want {
			return r, rule, true
		}
	}
	return Rejection{}, rule{}, false
}

// rejectionsForbid looks for rejections that no node changes, then for temporary ones.
func rejectionsForbid(sorted []Rejection) *Decision {
	if r, rule, found := mostFrequent(sorted, never); found {
		return no(rule.reason, "%s: %s", describe(r), rule.advice)
	}
	if r, rule, found := mostFrequent(sorted, waits); found {
		return silent(rule.reason, "%s", describe(r))
	}
	return nil
}

// nothingHelps rejects pods if there are rejections and a new node would change none of them.
func nothingHelps(sorted []Rejection) *Decision {
	if _, _, found := mostFrequent(sorted, helps); found || len(sorted) == 0 {
		return nil
	}
	r, rule, _ := mostFrequent(sorted, unchanged)
	return no(rule.reason, "%s: %s", describe(r), rule.advice)
}

// sortedRejections sorts the most frequent rejection first, so that the same failure always gives the same message.
func sortedRejections(rejections []Rejection) []Rejection {
	return slices.SortedFunc(slices.Values(rejections), func(a, b Rejection) int {
		return cmp.Or(cmp.Compare(b.Nodes, a.Nodes), cmp.Compare(a.Plugin, b.Plugin), cmp.Compare(a.Reason, b.Reason))
	})
}

func describe(r Rejection) string {
	reason := cmp.Or(r.Reason, "nodes were excluded")
	if r.Plugin == "" {
		return reason
	}
	return fmt.Sprintf("%s: %s", r.Plugin, reason)
}

func helpMessage(sorted []Rejection) string {
	var causes []string
	for _, r := range sorted {
		if ruleOf(r).effect == helps && len(causes) < 3 {
			causes = append(causes, fmt.Sprintf("%s (%d nodes)", r.Reason, r.Nodes))
		}
	}
	return strings.TrimSuffix("a new node could run the pod: "+strings.Join(causes, ", "), ": ")
}
