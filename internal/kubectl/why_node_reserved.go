package kubectl

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// explainReservation names a pod that the scheduler might move to a reserved static node, and reports whether there is one.
func (a *nodeAnswer) explainReservation() (kept bool) {
	isStatic := func(node *corev1.Node) bool { return !podneeds.IsManaged(node.Labels) }
	if len(a.pods) == 0 || !slices.ContainsFunc(all[*corev1.Node](a.cluster.objects), isStatic) {
		return false
	}
	a.cluster.wantAllDemand() // a request of any namespace can reserve a static node
	a.cluster.countDemand()
	a.cluster.rollup.SetOfferings(a.cluster.judge.Offerings())
	pod, reservation := a.cluster.rollup.ReservationThatKeeps(a.node.Name)
	if reservation == nil {
		return false
	}
	a.add("keeps", "Pod %s could move to the unmanaged node %s. Its free capacity is reserved for %s, which no offering can serve.",
		pod, reservation.Node, reservation.For)
	a.remedy("Keep other pods off the reserved nodes with a taint, such as: kubectl taint node %s reserved:PreferNoSchedule", reservation.Node)
	return true
}
