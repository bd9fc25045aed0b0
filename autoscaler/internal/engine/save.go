package engine

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/autoscaler/internal/engine/stock"
)

// record returns a copy of the state to store, so that it can be written while the engine continues.
func (c *cluster) record() *Record {
	out := &Record{Cluster: c.ID, Grants: slices.Clone(c.brakes.grants), Former: c.sessions.former,
		Setbacks: slices.Clone(c.setbacks.all)}
	setMachines(out, c.machines.Sorted())
	for _, m := range c.machines.Sorted() {
		if m.InFlight() && !m.RequestedAt.After(c.Contact.MovedAt) {
			out.MovedAt = c.Contact.MovedAt
		}
	}
	for _, r := range c.reclaims.all {
		stored := reclaim{r.ID, r.pool.Offering, r.pool.Domain, r.Want, nil, r.Reason, r.below(), r.Machine}
		if len(r.Excluded) > 0 {
			stored.Excluded = maps.Clone(r.Excluded)
		}
		out.Reclaims = append(out.Reclaims, stored)
	}
	for _, r := range c.reservations.all {
		stored := reservationRecord{Dispatcher: r.Dispatcher, ID: r.ID, Until: r.until}
		for _, at := range stock.SortedPools(r.machines) {
			stored.Machines = append(stored.Machines, reservedRecord{at.Offering, at.Domain, r.machines[at]})
		}
		out.Reservations = append(out.Reservations, stored)
	}
	out.Corrections = c.machines.corrections.byOffering
	out.Devices, out.DeviceTemplates = c.devices.record()
	out.Version = lowestVersion(out)
	return out
}
