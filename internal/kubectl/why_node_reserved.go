package kubectl

// explainReservation names a pod that the scheduler might move to a reserved static node, and reports whether there is one.
func (a *nodeAnswer) explainReservation() (kept bool) {
	a.cluster.rollup.SetOfferings(a.cluster.judge.Offerings())
	pod, reservation := a.cluster.rollup.ReservationThatKeeps(a.node.Name)
	if reservation == nil {
		return false
	}
	a.add("keeps", "Pod %s could move to the static node %s. That room is reserved for %s, which no offering can serve.",
		pod, reservation.Node, reservation.For)
	a.remedy("Keep other pods off the reserved nodes with a taint, such as: kubectl taint node %s reserved:PreferNoSchedule", reservation.Node)
	return true
}
