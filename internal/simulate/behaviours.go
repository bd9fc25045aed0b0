package simulate

import "strings"

// behaviours has the entries of Scenario.Nodes. The offering and the domain of a key may be empty, as in the file.
type behaviours map[pool]*NodeBehaviour

func behavioursOf(scenario *Scenario) behaviours {
	all := behaviours{}
	for i, b := range scenario.Nodes {
		all[pool{offering: b.Offering, domain: b.Domain}] = &scenario.Nodes[i]
	}
	return all
}

// of returns the most specific entry for the nodes of a pool. The offering decides first.
func (all behaviours) of(p pool) *NodeBehaviour {
	for _, offering := range []string{p.offering, ""} {
		for _, domain := range []string{p.domain, zoneOf(p.domain), ""} {
			if b := all[pool{offering: offering, domain: domain}]; b != nil {
				return b
			}
		}
	}
	return &NodeBehaviour{}
}

// zoneOf returns the zone in the name of a domain, which is ZONE or ZONE/RACK.
func zoneOf(domain string) string {
	zone, _, _ := strings.Cut(domain, "/")
	return zone
}
