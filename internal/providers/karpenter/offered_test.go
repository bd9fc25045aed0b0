package karpenter

import "github.com/drover-sh/drover/autoscaler/provider"

// offered returns the NodePool's offerings for the autoscaler.
func (s *poolState) offered() []provider.Offering {
	return inventoryOf(map[string]*poolState{s.parsed.Name: s}).offerings
}
