package checkpoint

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
)

// Shape has the fields that machines of a pool usually share.
type Shape struct {
	Offering    string             `json:"offering"`
	Domain      string             `json:"domain"`
	Labels      map[string]string  `json:"labels,omitempty"`
	Allocatable capacity.Resources `json:"allocatable,omitempty"`
	Taints      []corev1.Taint     `json:"taints,omitempty"`
	Cost        float64            `json:"cost,omitempty"`
	Template    string             `json:"template,omitempty"`
}

// Machine has the stored fields of a machine.Machine.
type Machine struct {
	ID          string          `json:"id"`
	Shape       int             `json:"shape"`
	State       machine.State   `json:"state"`
	Since       time.Time       `json:"since"`
	RequestedAt time.Time       `json:"requestedAt,omitzero"`
	LaunchedAt  time.Time       `json:"launchedAt,omitzero"`
	ProviderID  string          `json:"providerID,omitempty"`
	NodeName    string          `json:"nodeName,omitempty"`
	Message     string          `json:"message,omitempty"`
	Assignment  plan.Assignment `json:"allotment,omitzero"`
	Reclaim     string          `json:"reclaim,omitempty"`
	Drained     bool            `json:"drained,omitempty"`
	Released    bool            `json:"released,omitempty"`
	Leaving     bool            `json:"leaving,omitempty"`
	Interrupted bool            `json:"interrupted,omitempty"`
	// Replaced describes Replacement. From typedVersion on, only people read it.
	Replaced    string                    `json:"replaced,omitempty"`
	Replacement machine.ReplacementReason `json:"replacement,omitzero"`
	Renewed     bool                      `json:"renewed,omitempty"`
	Adopted     bool                      `json:"adopted,omitempty"`
	Retried     bool                      `json:"retried,omitempty"`
	Group       string                    `json:"group,omitempty"`
	Learned     capacity.Resources        `json:"learned,omitempty"`
	NodeLabels  []int                     `json:"nodeLabels,omitempty"`
	Found       bool                      `json:"found,omitempty"`
	Closed      bool                      `json:"closed,omitempty"`
	TurnSince   time.Time                 `json:"turnSince,omitzero"`
	OutageSince time.Time                 `json:"outageSince,omitzero"`
}

// storedMachine is the reverse of RestoreMachine.
func storedMachine(m *machine.Machine, shape int, nodeLabels []int) Machine {
	closed := m.Closed && !m.Closure.Get().TurnSince.IsZero() // a closing for a saving has no turn, and ends with a restart
	return Machine{
		ID: m.ID, Shape: shape, State: m.State, Since: m.Since, RequestedAt: m.RequestedAt, LaunchedAt: m.LaunchedAt,
		ProviderID: m.ProviderID, NodeName: m.NodeName, Message: m.Message, Assignment: m.Assignment, Reclaim: m.Reclaim,
		Drained: m.Drained, Released: m.Released, Leaving: m.Leaving() && !m.IsReplaced(), Learned: m.Learned,
		Interrupted: m.Cause == capacity.RemovalInterrupted, Group: m.Group, NodeLabels: nodeLabels,
		Replaced: m.ReplacedText(), Replacement: m.Replaced, Renewed: m.Renewed, Adopted: m.BeingAdopted(), Retried: m.Retried && m.State == machine.Requested,
		Found: m.Found && m.InFlight(), Closed: closed, TurnSince: m.Closure.Get().TurnSince, OutageSince: m.Downtime.Get().OutageSince,
	}
}

// labelsAt is the reverse of Indexes.addLabels.
func (r *Record) labelsAt(indexes []int) (labels map[string]string) {
	for _, i := range indexes {
		key, value, _ := strings.Cut(r.NodeLabels[i], "=")
		maputil.Put(&labels, key, value)
	}
	return labels
}

// RestoreMachine returns one of the Machines of a record of any version.
func RestoreMachine(now time.Time, r *Record, stored Machine) *machine.Machine {
	if r.Version < typedVersion {
		stored.readSentences()
	}
	if r.Version < guardsVersion { // each adopted machine was found
		stored.Found = stored.Adopted
	}
	m := stored.machine(now, r.Shapes[stored.Shape])
	m.SetNodeLabels(r.labelsAt(stored.NodeLabels))
	return m
}

func (r *Machine) machine(now time.Time, shape Shape) *machine.Machine {
	m := &machine.Machine{
		Request: provider.Request{Ref: provider.Ref{ID: r.ID}, Offering: shape.Offering, Domain: shape.Domain, Labels: shape.Labels,
			Allocatable: shape.Allocatable, Taints: shape.Taints, RequestedAt: timeutil.NotAfter(now, r.RequestedAt), Template: shape.Template, Group: r.Group},
		Departure: machine.Departure{CausedAt: now, Replaced: r.Replacement, Renewed: r.Renewed, Reclaim: r.Reclaim, Drained: r.Drained},
		Cost:      shape.Cost, State: r.State.Interned(), Since: timeutil.NotAfter(now, r.Since), LaunchedAt: timeutil.NotAfter(now, r.LaunchedAt), ProviderID: r.ProviderID,
		NodeName: r.NodeName, Message: r.Message, Assignment: r.Assignment, Released: r.Released, Learned: r.Learned, GrownAt: now, Offered: true,
		Adopted: r.Adopted, Retried: r.Retried, Found: r.Found, Closed: r.Closed, Loaded: true,
	}
	if !r.TurnSince.IsZero() {
		m.Closure.Edit().TurnSince = timeutil.NotAfter(now, r.TurnSince)
	}
	if !r.OutageSince.IsZero() {
		m.Downtime.Edit().OutageSince = timeutil.NotAfter(now, r.OutageSince)
	}
	if m.ReplacedAsOutdated() {
		m.Outdated = m.Replaced.Detail
	}
	m.Delay(now)
	if m.InFlight() {
		m.LaunchCheck = machine.LaunchUnchecked
	}
	m.Unplanned = m.BeingAdopted()
	switch {
	case r.Interrupted:
		m.Cause = capacity.RemovalInterrupted
	case m.IsReplaced():
		m.Cause = capacity.RemovalReplaced
	case r.Leaving:
		m.Cause = capacity.RemovalPreempted
	case r.State == machine.Reclaiming:
		m.Cause = capacity.RemovalSurplus
	}
	return m
}
