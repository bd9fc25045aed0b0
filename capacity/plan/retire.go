package plan

// retiring returns the Active machines without planned pods.
func retiring(p *placement) (out []Retiring) {
	for _, h := range p.hosts {
		if h.active() && h.pods == 0 && len(h.trial) == 0 {
			out = append(out, Retiring{Machine: h.machine.ID, Saving: h.cost - p.nodePrice})
		}
	}
	return out
}
