package capacity

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// HostPortsOf returns the host ports of a pod as anti-affinity by host name.
//
// Deprecated: Use AntiAffinityOf, which also returns the pod's own anti-affinity.
func HostPortsOf(spec *corev1.PodSpec) []AntiAffinity { return hostPortsOf(spec) }

// The marks that one of several active schedulers set while another one could still place the pod: NotYetRefusedByAll in
// the message of the condition PodScheduled, and NotYetRefusedKey in the state of the scheduling cycle.
//
// Deprecated: One scheduler is active, and it sets neither. Treat every refusal as final.
const (
	NotYetRefusedByAll = "not yet refused by all schedulers"
	NotYetRefusedKey   = "drover.sh/NotYetRefusedByAll"
)

// RefusedByAll reports whether a message of the condition PodScheduled is without NotYetRefusedByAll.
//
// Deprecated: One scheduler is active. Treat every refusal as final.
func RefusedByAll(message string) bool { return !strings.Contains(message, NotYetRefusedByAll) }

// The types below are not aliases, because package plan imports this package. They convert to the types of plan.

// MachineState is the state of a machine, as far as the planner needs it.
//
// Deprecated: Use plan.MachineState.
type MachineState string

// States of a machine.
//
// Deprecated: Use the constants with the same names in package plan.
const (
	MachineInFlight   MachineState = "InFlight"
	MachineActive     MachineState = "Active"
	MachineReclaiming MachineState = "Reclaiming"
)

// VerdictState is the summary of a verdict.
//
// Deprecated: Use plan.VerdictState.
type VerdictState string

// States of a verdict.
//
// Deprecated: Use the constants with the same names in package plan.
const (
	VerdictMet      VerdictState = "Met"
	VerdictInFlight VerdictState = "InFlight"
	VerdictShort    VerdictState = "Short"
)
