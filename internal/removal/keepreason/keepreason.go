// Package keepreason has the reasons for which the autoscaler keeps a machine and which the cluster cannot see by itself. The autoscaler sends
// them in the feed, the manager writes them to the Node, and kubectl drover shows them. No decision depends on them. Start reading at Stay.
package keepreason

import (
	"encoding/json"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Annotation of a Node has its stays as a JSON list. Only the manager writes it.
const Annotation = "fleet.lucy.sh/stays"

// Reason is the kind of a Stay. A newer autoscaler may send others than those below.
type Reason string

// The brakes of these names.
const (
	Disabled Reason = "Disabled"
	Hold     Reason = "Hold"
	Delay    Reason = "Delay"
	Rate     Reason = "Rate"
	Budget   Reason = "Budget"
	Refusal  Reason = "Refusal"
)

const (
	// Headroom means that the plan has a need with headroom on the machine.
	Headroom Reason = "Headroom"
	// Learning means that the autoscaler waits for the machine's ResourceSlices.
	Learning Reason = "Learning"
	// Leaving means that the autoscaler has decided to remove the machine, and that its drain has not begun.
	Leaving Reason = "Leaving"
	// Group means that a rule of the machine's node group, such as a NodePool, keeps it. The message names both.
	Group Reason = "Group"
	// Idle means that the machine has no pods, and that its offering keeps it. The message is that offering.
	Idle Reason = "Idle"
	// Unused means that a node for the machine's pods got none.
	Unused Reason = "Unused"
	// NoSuccessor means that the machine has a Ready pod of a workload whose evicted pod was not replaced. The message is that workload.
	NoSuccessor Reason = "NoSuccessor"
	// Stopped means that the successors of several workloads have failed. The message names some.
	Stopped Reason = "Stopped"
	// Outdated means that the machine has to be replaced, and that this has not begun.
	Outdated Reason = "Outdated"
	// TerminationFails means that the provider fails to terminate the machine. The message says where to find its error.
	TerminationFails Reason = "TerminationFails"
)

// Stay is a reason why a machine is not reclaimed now.
type Stay struct {
	Reason  Reason `json:"reason"`
	Message string `json:"message,omitempty"`
	// Until is when the reason ends. It is not set if that is unknown.
	Until time.Time `json:"until,omitzero"`
}

// Encode returns the value of Annotation.
func Encode(stays []Stay) (string, error) {
	value, err := json.Marshal(stays)
	return string(value), err
}

// Of returns the stays of a node that have not ended.
func Of(node *corev1.Node, now time.Time) (current []Stay, err error) {
	value, set := node.Annotations[Annotation]
	if !set {
		return nil, nil
	}
	var all []Stay
	if err := json.Unmarshal([]byte(value), &all); err != nil {
		return nil, err
	}
	for _, s := range all {
		if s.Until.IsZero() || s.Until.After(now) {
			current = append(current, s)
		}
	}
	return current, nil
}
