package allocation

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Guesses reports whether only a launch can show how many pods with these claims fit on a new node: its template has no devices for them,
// and its allocatable resources do not count what they select. possible is whether these resources suggest such devices.
func (n Node) Guesses(p *podneeds.Profile) (guesses, possible bool) {
	if p.Devices == nil {
		return false, false
	}
	asked, guessed := n.split(n.demandOf(p))
	if asked.own != nil || (!p.Devices.Selective && len(guessed) == 0) {
		return false, false
	}
	return true, devices.Guess(p.Devices.Counts, n.listed, n.classes.hints) > 0
}

// Provide reports whether containers can request the devices of a class by this resource name.
func (c *Classes) Provide(name corev1.ResourceName) bool {
	return c != nil && c.byResource[name] != nil
}
