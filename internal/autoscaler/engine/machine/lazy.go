package machine

import "time"

// Lazy holds fields that are zero for most machines. They take memory only after the first Edit.
type Lazy[T any] struct{ value *T }

// Get returns the fields.
func (r Lazy[T]) Get() (value T) {
	if r.value != nil {
		value = *r.value
	}
	return value
}

// Edit returns the fields for a change.
func (r *Lazy[T]) Edit() *T {
	if r.value == nil {
		r.value = new(T)
	}
	return r.value
}

// Clear sets all fields to zero.
func (r *Lazy[T]) Clear() { r.value = nil }

// Pauses delay the removal of a machine after an attempt that has failed.
type Pauses struct {
	// KeptUntil is until when it is no candidate, as the cluster has refused to drain it.
	KeptUntil time.Time
	// Refusals is how often the cluster has refused. No plan moves its pods before DoNotMoveUntil. As each
	// attempt may have launched another machine in vain, this pause is doubled each time.
	Refusals       int
	DoNotMoveUntil time.Time
	// RefusedPreemption: the last drain that the cluster has refused was for another cluster.
	RefusedPreemption bool
	// PostponedAt is when its replacement was last cancelled because its pods had no other place.
	PostponedAt time.Time
	// SpreadsUntil is until when it gets no taint, because a spread has needed it.
	SpreadsUntil time.Time
}

// Downtime is when the Node of a machine has not been Ready.
type Downtime struct {
	// UnreadySince is when its Node was first reported not Ready, and UnreadyAt when it was last reported.
	UnreadySince, UnreadyAt time.Time
	// OutageSince is UnreadySince if too many Nodes were not Ready at once. It is zero again when the Node is Ready.
	OutageSince time.Time
	// NoRepair is that of provider.Instance.
	NoRepair string
}
