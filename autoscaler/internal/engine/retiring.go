package engine

import (
	"slices"

	"github.com/drover-sh/drover/capacity/plan"
)

// retiring are the machines that a cluster should let run empty.
type retiring struct {
	*scope
	all []plan.Retiring
}

// set takes the machines of a plan.
func (r *retiring) set(machines []plan.Retiring) {
	if !slices.Equal(r.all, machines) {
		r.all = machines
		r.publish()
	}
}
