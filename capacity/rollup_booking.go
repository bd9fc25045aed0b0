package capacity

import "slices"

// labelBooking is on the requests that the packages for Kueue write for pods that do not exist yet.
const labelBooking = "fleet.lucy.sh/booking"

// withoutEarlyRows removes the rows of gangs that consist only of a booking with fewer requests than the gang needs. The requests are
// written one by one. For the first of them, the autoscaler would launch a node in a rack that may have no room for the others.
// changed reports whether other rows are removed than last time.
func withoutEarlyRows(rows []*row) (_ []*row, changed bool) {
	type gang struct{ count, booked, minCount int32 }
	gangs := map[string]gang{}
	for _, w := range rows {
		if w.profile.Group == nil {
			continue
		}
		g := gangs[w.profile.Group.Name]
		g.count, g.booked = g.count+w.count, g.booked+w.booked
		for n := range w.minCounts {
			g.minCount = max(g.minCount, n)
		}
		gangs[w.profile.Group.Name] = g
	}
	rows = slices.DeleteFunc(rows, func(w *row) bool {
		if w.profile.Group == nil {
			return false
		}
		g := gangs[w.profile.Group.Name]
		early := g.booked == g.count && g.count < g.minCount
		changed, w.early = changed || early != w.early, early
		return early
	})
	return rows, changed
}
