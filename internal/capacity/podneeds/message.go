package podneeds

import (
	"regexp"
	"strconv"
	"strings"
)

// pluginTexts assigns texts of scheduler messages to plugins. It lists only texts that decide against a new node and that
// cannot be found in the pod, its claims or the templates.
var pluginTexts = []struct{ text, plugin string }{
	{text: "enough sibling pods", plugin: pluginCoscheduling},
	{text: "gated pods in the same PodGroup", plugin: pluginCoscheduling},
	{text: "PodGroup not found", plugin: pluginCoscheduling},
	{text: "waiting for minCount pods", plugin: pluginGangScheduling},
	{text: "waiting for pods's pod group", plugin: pluginGangScheduling},
	{text: "didn't match Pod's required features", plugin: pluginNodeDeclaredFeatures},
	{text: "resourceclaim in use", plugin: pluginDynamicResources},
	{text: "resourceclaim not available on the node", plugin: pluginDynamicResources},
	{text: "in the process of being allocated", plugin: pluginDynamicResources},
	{text: "device class", plugin: pluginDynamicResources},
	{text: "node allocatable resource claim", plugin: pluginDynamicResources},
	{text: "node-allocatable", plugin: pluginDynamicResources},
	{text: "ElasticQuota", plugin: pluginCapacityScheduling},
}

var (
	noNode  = regexp.MustCompile(`^0/(\d+) nodes are available: `)
	counted = regexp.MustCompile(`^(\d+) (.+)$`)
)

// RejectionsOfMessage parses the message of a pod's condition PodScheduled, for callers that did not see the scheduling
// cycle. It returns nil for messages of another form, as other schedulers may write them. The message does not name plugins:
// Plugin is set only if the text belongs to a known plugin.
func RejectionsOfMessage(message string) []Rejection {
	head := noNode.FindStringSubmatch(message)
	if head == nil {
		return nil
	}
	nodes := count(head[1])
	// Messages of PostFilter plugins follow after the first full stop.
	text, _, _ := strings.Cut(strings.TrimSuffix(message[len(head[0]):], "."), ". ")
	if text == "" {
		return nil
	}
	var out []Rejection
	for part := range strings.SplitSeq(text, ", ") {
		m := counted.FindStringSubmatch(part)
		switch {
		case m != nil:
			out = append(out, rejectionBy(m[2], count(m[1])))
		case len(out) == 0: // a PreFilter plugin rejected the pod for all nodes
			return []Rejection{rejectionBy(text, nodes)}
		default: // a comma within a reason
			last := &out[len(out)-1]
			*last = rejectionBy(last.Reason+", "+part, last.Nodes)
		}
	}
	return out
}

func rejectionBy(reason string, nodes int32) Rejection {
	r := Rejection{Reason: reason, Nodes: nodes}
	for _, s := range pluginTexts {
		if strings.Contains(reason, s.text) {
			r.Plugin = s.plugin
			break
		}
	}
	return r
}

// NodesLeftKey is set in the CycleState if a scheduling cycle did not try all nodes that may run the pod, because the next
// cycle tries the others. No capacity is requested for the pod then.
const NodesLeftKey = "drover.sh/NodesLeft"

// count parses digits. ParseInt returns the largest int32 for larger numbers.
func count(digits string) int32 {
	n, _ := strconv.ParseInt(digits, 10, 32)
	return int32(n)
}
