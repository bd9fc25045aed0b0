package engine

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
)

// record returns the cluster's state in the form in which it is stored. The result is a copy, so it can be written while the engine continues.
func (c *cluster) record() *checkpoint.Record {
	rec := &checkpoint.Record{
		Version:            checkpoint.Version,
		Cluster:            c.ID,
		Grants:             slices.Clone(c.brakes.recentStarts),
		Former:             c.sessions.Former,
		SchedulingBackoffs: slices.Clone(c.schedulingBackoffs.All),
	}
	c.indexes.SetMachines(rec, c.machines.Sorted())
	// MovedAt is when a different Kubernetes cluster began to use this cluster ID. It matters only for machines that were requested before that
	// time and are still starting. So store it only if there is such a machine.
	for _, m := range c.machines.Sorted() {
		if m.InFlight() && !m.RequestedAt.After(c.Contact.MovedAt) {
			rec.MovedAt = c.Contact.MovedAt
		}
	}
	for _, r := range c.reclaims.all {
		rec.Reclaims = append(rec.Reclaims, storedInstruction(r))
	}
	for _, r := range c.reservations.all {
		rec.Reservations = append(rec.Reservations, storedReservation(r))
	}
	rec.Corrections = c.machines.Corrections.ByOffering
	rec.Devices, rec.DeviceTemplates = c.devices.Record()
	return rec
}

func storedInstruction(inst *instruction) checkpoint.Reclaim {
	stored := checkpoint.Reclaim{
		ID:       inst.ID,
		Offering: inst.pool.Offering,
		Domain:   inst.pool.Domain,
		Want:     inst.LeftToSelect,
		Reason:   inst.Reason,
		Below:    inst.priorityLimit(),
		Machine:  inst.Machine,
	}
	if len(inst.Excluded) > 0 {
		stored.Excluded = maps.Clone(inst.Excluded)
	}
	return stored
}

func storedReservation(r *reservation) checkpoint.Reservation {
	stored := checkpoint.Reservation{Dispatcher: r.Dispatcher, ID: r.ID, Until: r.until}
	for _, pool := range inventory.SortedPools(r.machines) {
		stored.Machines = append(stored.Machines, checkpoint.Reserved{Offering: pool.Offering, Domain: pool.Domain, Count: r.machines[pool]})
	}
	return stored
}
