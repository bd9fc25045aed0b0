package engine

import (
	"slices"
	"strings"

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

// of returns the entry of a machine; nil if it does not retire.
func (r *retiring) of(id string) *plan.Retiring {
	if i, found := slices.BinarySearchFunc(r.all, id, func(e plan.Retiring, id string) int { return strings.Compare(e.Machine, id) }); found {
		return &r.all[i]
	}
	return nil
}
