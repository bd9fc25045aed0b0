package inventory

// indexSources finds the pools that have another source than themselves, and any stock.
func (s *Stock) indexSources() {
	s.bySource = nil
	s.SameStock = nil
	if s.Reservation == nil {
		return
	}
	s.bySource = map[Pool][]Pool{}
	s.SameStock = map[string]string{}
	for i := range s.Offerings {
		o := &s.Offerings[i]
		for _, d := range o.Domains {
			at := Pool{Offering: o.Name, Domain: d.Name}
			if source := s.Source(at); source != at && d.Available > 0 {
				s.bySource[source] = append(s.bySource[source], at)
			}
		}
	}
	for _, pools := range s.bySource {
		for _, at := range pools[1:] {
			s.SameStock[at.Offering] = pools[0].Offering
		}
	}
}

// PoolOf is the reverse of Source. Of several pools, it returns the one that SameStock names.
func (s *Stock) PoolOf(source Pool) Pool {
	if pools := s.bySource[source]; len(pools) > 0 {
		return pools[0]
	}
	return source
}

// PoolsOf returns all pools of a reservation that have stock; none for another source.
func (s *Stock) PoolsOf(source Pool) []Pool { return s.bySource[source] }
