package scope

import (
	"slices"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
)

// Offerings returns the offerings that the cluster may use. To the cluster, all others do not exist. The caller must not change them.
func (s *Scope) Offerings() []provider.Offering {
	if len(s.Barred()) == 0 {
		return s.Stock.Offerings
	}
	return slices.DeleteFunc(slices.Clone(s.Stock.Offerings), func(o provider.Offering) bool { return !inventory.MayUse(&o, s.ID) })
}

// Offering returns an offering by its name; nil if there is none that the cluster may use.
func (s *Scope) Offering(name string) *provider.Offering {
	if o := s.Stock.Offering(name); o != nil && inventory.MayUse(o, s.ID) {
		return o
	}
	return nil
}

// Barred returns the names of the offerings that the cluster may not use.
func (s *Scope) Barred() (names []string) {
	for _, o := range s.Stock.Index.Restricted {
		if !inventory.MayUse(o, s.ID) {
			names = append(names, o.Name)
		}
	}
	return names
}
