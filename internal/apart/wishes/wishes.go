// Package wishes reads from a profile how its pods ask to be kept apart. It judges no move: package apart does, which capacity imports.
// Start reading at Of.
package wishes

import (
	"strings"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/apart"
)

// Of reads a profile.
func Of(p *capacity.Profile) (w apart.Wish) {
	for _, s := range p.Spread {
		w.AddSpread(s.TopologyKey, s.MaxSkew, s.WhenUnsatisfiable)
	}
	for _, a := range p.AntiAffinity {
		if !strings.HasPrefix(a.Set, capacity.PortSet) {
			w.AddAntiAffinity(a.TopologyKey)
		}
	}
	return w
}
