package plan

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/drover-sh/drover/capacity"
)

// verdicts returns the verdict for each need of the cluster, sorted by ID.
func verdicts(p *placer, reasons []reason) []Verdict {
	list, claimed := make([]Verdict, len(p.demands)), make([]int32, len(p.demands))
	for _, h := range p.hosts {
		for _, l := range h.loads {
			switch i := l.demand.index; {
			case h.claimed():
				claimed[i] += l.pods
			case h.state() == stateInFlight:
				list[i].InFlight += l.pods
			default:
				list[i].Met += l.pods
			}
		}
	}
	for i, d := range p.demands {
		v := &list[i]
		v.NeedID, v.Short = d.ID, p.missing(d)+claimed[i]
		switch {
		case claimed[i] > 0:
			v.State, v.Reason = VerdictShort, fmt.Sprintf("%d pods wait for nodes that are still in use", claimed[i])
		case v.Short > 0:
			why, nearest := shortage{p, d}.explain()
			v.State, v.Reason, v.Nearest = VerdictShort, cmp.Or(reasons[i].why, why), cmp.Or(reasons[i].nearest, nearest)
		case v.InFlight > 0:
			v.State, v.Reason = VerdictInFlight, fmt.Sprintf("%d of %d pods wait for nodes on their way", v.InFlight, d.Count)
			if p.of(d).need != nil {
				v.Reason += "; earlier nodes did not help, so these are trials"
			}
			if key := reasons[i].fewValues; key != "" {
				v.Reason += "; the offerings that can run them have fewer values of " + key + " than minValues asks for"
			}
		case d.Pending > 0:
			v.State, v.Reason = VerdictMet, fmt.Sprintf("%d of %d pods wait for the scheduler, which has room for them on nodes that are up; "+
				"if it does not bind them, other nodes are launched", d.Pending, d.Count)
		default:
			v.State, v.Reason = VerdictMet, "all pods have a place on nodes that are up"
		}
	}
	slices.SortFunc(list, func(a, b Verdict) int { return cmp.Compare(a.NeedID, b.NeedID) })
	return list
}

// shortage explains why no nodes are launched for a demand.
type shortage struct {
	p *placer
	d *demand
}

// explain returns the reason, and the offering that almost fits: the one that passes most of the checks.
func (s shortage) explain() (why, nearest string) {
	if len(s.p.pools) == 0 {
		return "there is no offering", ""
	}
	var best obstacle
	for i, pl := range s.p.pools {
		f := s.obstacle(pl)
		if i == 0 || cmp.Or(cmp.Compare(best.rule, f.rule), cmp.Compare(f.lack, best.lack), cmp.Compare(pl.cost, best.pool.cost)) < 0 {
			best = f
		}
	}
	if best.rule == noStock {
		best.why = s.outOfStock()
	}
	return best.why, best.pool.offeringName
}

// noStock is the obstacle of a pool whose nodes admit the pods. It comes after all rules.
const noStock = check(math.MaxUint16)

// obstacle is the first rule that a pool fails, and by how much.
type obstacle struct {
	pool *pool
	rule check
	lack float64
	why  string
}

func (s shortage) obstacle(pl *pool) obstacle {
	d, sh, name := s.d, pl.shape, pl.offeringName
	_, rule := s.p.admits(newHost(pl), d, forAnyNode|checkPorts|checkExpectedPorts)
	o := obstacle{pool: pl, rule: rule}
	switch rule {
	case checkLabels:
		unmet := slices.DeleteFunc(slices.Clone(d.Profile.Requirements), func(r capacity.Requirement) bool { return r.Matches(sh.labels) })
		o.lack = float64(len(unmet))
		o.why = fmt.Sprintf("no offering meets the requirements; %s fails %s", name, join(unmet, ", ", capacity.Requirement.String))
	case checkTaints:
		o.why = fmt.Sprintf("the pods do not tolerate the taint %s of %s", capacity.FirstUntolerated(d.Profile.Tolerations, sh.taints).ToString(), name)
	case checkTopologyKeys:
		o.why = fmt.Sprintf("nodes of %s do not have the topology labels that the pods ask for", name)
		for _, c := range d.spreads {
			if _, labelled := sh.labels[c.key]; !labelled {
				o.why = fmt.Sprintf("the pods spread over %s, and no offering that they could use has this label", c.key)
			}
		}
	case checkPorts, checkExpectedPorts:
		o.rule = checkPorts
		o.why = fmt.Sprintf("a DaemonSet on nodes of %s has a host port that the pods ask for", name)
	case checkResources:
		return s.tooLarge(pl)
	case checkExclusions:
		o.why = fmt.Sprintf("the scheduler's filters reject new nodes of all offerings that fit, such as %s in %s", name, pl.domain)
	default:
		o.rule = noStock
	}
	return o
}

// tooLarge returns the obstacle for the resource that an empty node lacks most of.
func (s shortage) tooLarge(pl *pool) obstacle {
	d, sh, f := s.d, pl.shape, obstacle{pool: pl, rule: checkResources}
	for _, i := range d.dims {
		lack := 1 - float64(max(0, sh.room[i]))/float64(d.request[i])
		if lack <= f.lack {
			continue
		}
		resource := s.p.space.names[i]
		if i == unofferedIndex {
			resource = d.unoffered
		}
		text := func(v int64) string { return capacity.Resources{resource: v}.Strings()[string(resource)] }
		if f.lack = lack; sh.capacity[i] >= d.request[i] {
			f.why = fmt.Sprintf("a pod asks for %s of %s; %s has %s but DaemonSets take %s of it",
				text(d.request[i]), resource, pl.offeringName, text(sh.capacity[i]), text(sh.capacity[i]-sh.room[i]))
		} else {
			f.why = fmt.Sprintf("a pod asks for %s of %s; %s, the largest that fits otherwise, has %s",
				text(d.request[i]), resource, pl.offeringName, cmp.Or(text(sh.capacity[i]), "none"))
		}
	}
	return f
}

// Coarse rounds a number of free nodes down to three significant bits: 1000 and 995 both become 896. So clusters that share
// stock do not see every single launch of the others.
func Coarse(n int64) int64 {
	shift := max(bits.Len64(uint64(n))-3, 0)
	return n >> shift << shift
}

// round rounds a number for a reason, if other clusters use the same stock.
func (c *Cluster) round(n int32) int32 {
	if !c.SharesStock {
		return n
	}
	return int32(Coarse(int64(n)))
}

// outOfStock returns why no node can be launched although some offerings fit, with the names of those offerings.
func (s shortage) outOfStock() string {
	p, d, domains := s.p, s.d, map[string][]string{}
	for pl := range p.acceptingPools(d) {
		if !pl.open(d.Profile.Priority) || p.roomOnNew(pl.shape, d, forEmptyNode|betweenPods) == 0 {
			continue
		}
		if _, running := p.probing(d, pl); running {
			return "earlier nodes did not help: one more is tried before others follow"
		}
		for j, part := range pl.uses {
			if p.stock[pl.index] > 0 && part > 0 && p.left[j]+tiny < part {
				return p.limitReached(j, d)
			}
		}
		if pl.occupied == nil {
			domains[pl.offeringName] = append(domains[pl.offeringName], pl.domain)
		}
	}
	texts := sorted(domains)
	for i, name := range texts[:min(len(texts), listed)] {
		slices.Sort(domains[name])
		texts[i] = fmt.Sprintf("%s (%s)", name, firstFew(domains[name], " "))
	}
	why := "no stock left of " + firstFew(texts, ", ")
	if len(d.Profile.Exclusions) > 0 {
		why += "; the scheduler's filters reject other nodes"
	}
	return why
}

// listed is how many entries of a list a reason names.
const listed = 3

// firstFew lists the first texts, followed by the separator and the number of the others.
func firstFew(texts []string, separator string) string {
	if len(texts) <= listed {
		return strings.Join(texts, ", ")
	}
	return fmt.Sprintf("%s%sand %d more", strings.Join(texts[:listed], ", "), separator, len(texts)-listed)
}

func join[T any](list []T, separator string, text func(T) string) string {
	texts := make([]string, len(list))
	for i := range list {
		texts[i] = text(list[i])
	}
	return strings.Join(texts, separator)
}

// whyApart returns which affinity or anti-affinity keeps pods of d off all new nodes that would accept them otherwise; empty if there is none.
func (p *placer) whyApart(d *demand) string {
	var blocked *host
	for _, pl := range p.pools {
		if p.roomOnNew(pl.shape, d, forEmptyNode) == 0 {
			continue
		}
		blocked = newHost(pl)
		if p.room(blocked, d, betweenPods) > 0 {
			return ""
		}
	}
	if blocked == nil {
		return ""
	}
	for i := range d.joins {
		r := &d.joins[i]
		if len(r.demands)+len(r.others) == 0 && !slices.ContainsFunc(p.in.Daemons, func(daemon capacity.Daemon) bool { return slices.Contains(daemon.Sets, r.name) }) {
			return "the affinity of the pods selects no other pod: start the selected pods, or correct the selector"
		}
		if joined := p.joined(blocked, r); !joined && r.key == hostnameKey {
			return "the pods have to run on the node of a pod that their affinity selects, and no such node has room"
		} else if !joined {
			return fmt.Sprintf("the pods have to share %s with a pod that their affinity selects, and no new node would", r.key)
		}
	}
	if slices.ContainsFunc(d.Profile.AntiAffinity, func(a capacity.AntiAffinity) bool { return a.TopologyKey != hostnameKey }) && len(d.avoids) == len(d.Profile.AntiAffinity) {
		return "anti-affinity allows one pod of its set in each domain, and every domain has one"
	}
	return "anti-affinity between these pods and others excludes every new node"
}
