package engine

import (
	"slices"

	"github.com/drover-sh/drover/autoscaler/internal/engine/offering"
	"github.com/drover-sh/drover/autoscaler/provider"
)

// offerings returns the offerings that the cluster may use. To the cluster, all others do not exist. The caller must not change them.
func (s *scope) offerings() []provider.Offering {
	if len(s.barred()) == 0 {
		return s.stock.Offerings
	}
	return slices.DeleteFunc(slices.Clone(s.stock.Offerings), func(o provider.Offering) bool { return !offering.MayUse(&o, s.id) })
}

// offering returns an offering by its name; nil if there is none that the cluster may use.
func (s *scope) offering(name string) *provider.Offering {
	if o := s.stock.Offering(name); o != nil && offering.MayUse(o, s.id) {
		return o
	}
	return nil
}

// barred returns the names of the offerings that the cluster may not use.
func (s *scope) barred() (names []string) {
	for _, o := range s.stock.Index.Restricted {
		if !offering.MayUse(o, s.id) {
			names = append(names, o.Name)
		}
	}
	return names
}
