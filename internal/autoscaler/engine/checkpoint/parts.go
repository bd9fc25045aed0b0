package checkpoint

import (
	"time"

	"github.com/drover-sh/drover/capacity"
)

// Grant is a number of reclaims at a time, for the brake Rate.
type Grant struct {
	At    time.Time `json:"at"`
	Count int32     `json:"count"`
}

// SchedulingBackoff is a plan.SchedulingBackoff with a time limit.
//
//   - Without an offering, it lasts while pods of the need are pending. Until is the end of the search's pause.
//   - With Pods, nodes of the pool get at most that many pods before Until.
//   - Otherwise a node of the pool got no pod. The pool is avoided while the search lasts, and then before Until.
type SchedulingBackoff struct {
	Need     string `json:"need"`
	Offering string `json:"offering,omitempty"`
	Domain   string `json:"domain,omitempty"`
	Pods     int32  `json:"pods,omitempty"`
	// Failures is how many times in a row nodes have not helped. If Pods is 0, a pool with failures is closed.
	Failures int       `json:"failures,omitempty"`
	Until    time.Time `json:"until,omitzero"`
	// PortUntil is until when plan.SchedulingBackoff.HostPort is set.
	PortUntil time.Time `json:"portUntil,omitzero"`
	// Running is how many pods of the need had a node at that time. If there are more later, the pause ends.
	Running int32 `json:"running,omitempty"`
}

// Correction is how a cluster's Nodes differ from their offering. It is stored, and its maps are not modified.
type Correction struct {
	// Digest identifies the offering's resources, labels and template. The correction ends when they change.
	Digest      string             `json:"digest"`
	Allocatable capacity.Resources `json:"allocatable,omitempty"`
	// Labels apply to all domains, and DomainLabels to one each.
	Labels       map[string]string            `json:"labels,omitempty"`
	DomainLabels map[string]map[string]string `json:"domainLabels,omitempty"`
}

// Reservation is the stock that a dispatcher has taken for the cluster.
type Reservation struct {
	Dispatcher string     `json:"dispatcher,omitempty"`
	ID         string     `json:"id"`
	Until      time.Time  `json:"until"`
	Machines   []Reserved `json:"machines,omitempty"`
}

// Reserved is the part of a Reservation in one pool.
type Reserved struct {
	Offering string `json:"offering"`
	Domain   string `json:"domain"`
	Count    int32  `json:"count"`
}

// Reclaim is the stored form of an instruction. Its cause follows from the other fields, and from the machine.
type Reclaim struct {
	ID       string          `json:"id"`
	Offering string          `json:"offering"`
	Domain   string          `json:"domain"`
	Want     int32           `json:"want"`
	Excluded map[string]bool `json:"excluded,omitempty"`
	Reason   string          `json:"reason,omitempty"`
	Below    *int32          `json:"below,omitempty"`
	Machine  string          `json:"machine,omitempty"`
}

// DeviceType is what the Nodes of a device type have shown.
type DeviceType struct {
	// Template is an ID; empty if no Node had devices. Confirmed: enough nodes have shown it.
	Template  string `json:"template,omitempty"`
	Confirmed bool   `json:"confirmed,omitempty"`
	// Offering is that of the last machine of the type, and Version is its provider.Request.Template.
	Offering string `json:"offering"`
	Version  string `json:"version,omitempty"`
	// SeenAt is when the type last had a node.
	SeenAt time.Time `json:"seenAt"`
	// TriedAt is when a node had waited in vain for the devices for which it was launched.
	TriedAt time.Time `json:"triedAt,omitzero"`
}
