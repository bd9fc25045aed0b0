package plan

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

const allPlaced = "all pods have a place on nodes that are up"

// verdicts returns the verdict for each need of the cluster, sorted by ID.
func verdicts(p *placer, unchanged iter.Seq[*podneeds.Need]) []Verdict {
	reasons := p.reasons
	type placedPods struct{ claimed, inFlight, met int32 }
	placed := make([]placedPods, len(p.Needs))
	for _, node := range p.Nodes {
		for _, count := range node.PodCounts {
			switch i := count.Need.Index; {
			case node.Preempts():
				placed[i].claimed += count.Pods
			case node.State() == model.StateInFlight:
				placed[i].inFlight += count.Pods
			default:
				placed[i].met += count.Pods
			}
		}
	}
	list := make([]Verdict, 0, len(p.in.Needs))
	for _, need := range p.SortedByID { // so that the sort below has little to do
		i := need.Index
		claimed := placed[i].claimed
		v := Verdict{NeedID: need.ID, Met: placed[i].met, InFlight: placed[i].inFlight, Short: p.Unplaced(need) + claimed}
		switch {
		case claimed > 0:
			v.State = VerdictShort
			v.Reason = fmt.Sprintf("%d pods wait for nodes that are still in use", claimed)
		case v.Short > 0:
			why, nearest := shortage{p: p, d: need}.explain()
			v.State = VerdictShort
			v.Reason = cmp.Or(reasons[i].why, why)
			v.Nearest = cmp.Or(reasons[i].nearest, nearest)
		case v.InFlight > 0:
			v.State = VerdictInFlight
			v.Reason = fmt.Sprintf("%d of %d pods wait for nodes on their way", v.InFlight, need.Count)
			if p.StateOf(need).Search != nil {
				v.Reason += "; earlier nodes did not help, so these are trials"
			}
			if key := reasons[i].fewValues; key != "" {
				v.Reason += "; the offerings that can run them have fewer values of " + key + " than minValues asks for"
			}
		case need.Pending > 0:
			v.State = VerdictMet
			v.Reason = fmt.Sprintf("%d of %d pods wait for the scheduler, which has room for them on nodes that are up; "+
				"if it does not bind them, other nodes are launched", need.Pending, need.Count)
		default:
			v.State = VerdictMet
			v.Reason = allPlaced
		}
		list = append(list, v)
	}
	for n := range unchanged {
		list = append(list, Verdict{NeedID: n.ID, State: VerdictMet, Met: max(n.Count, 0), Reason: allPlaced})
	}
	slices.SortFunc(list, func(a, b Verdict) int { return cmp.Compare(a.NeedID, b.NeedID) })
	return list
}

// shortage explains why no nodes are launched for a need.
type shortage struct {
	p *placer
	d *model.Need
}

// explain returns the reason, and the offering that would fit after the smallest change to the pods.
func (s shortage) explain() (why, nearest string) {
	if len(s.p.Shortlist) == 0 {
		return "there is no offering", ""
	}
	obstacles := make([]obstacle, len(s.p.Shortlist))
	for i, pool := range s.p.Shortlist {
		obstacles[i] = s.obstacle(pool)
	}
	best := slices.MinFunc(obstacles, compareObstacles)
	switch {
	case best.rule == noStock:
		best.why = s.outOfStock()
	case best.rule == model.CheckLabels && !slices.ContainsFunc(obstacles, obstacle.meetsRequirements):
		best.why = "no offering meets the requirements; " + best.why
	case best.rule == model.CheckLabels:
		best.why = "no offering fits the pods; " + best.why
	case best.rule == model.CheckResources:
		// Only the user knows whether a smaller request or another offering is the smaller change.
		large := slices.DeleteFunc(obstacles, func(o obstacle) bool { return o.tooSmall || o.rule > model.CheckTaints })
		if len(large) > 0 {
			best.why += "; a larger offering exists, but " + slices.MinFunc(large, compareObstacles).why
		}
	}
	return best.why, best.pool.OfferingName
}

// noStock is the obstacle of a pool whose nodes admit the pods. It comes after all rules.
const noStock = model.Check(math.MaxUint32)

// obstacle is the first rule that a pool fails, and by how much.
type obstacle struct {
	pool *model.Pool
	rule model.Check
	lack float64
	why  string
	// changes counts what has to change in the pods: each requirement, the tolerations, and the requests.
	changes int
	// tooSmall is true if a node has too little of a resource. lacksResource: it has none of one, such as a GPU.
	tooSmall, lacksResource bool
}

func (o obstacle) meetsRequirements() bool { return o.rule != model.CheckLabels }

// compareObstacles sorts the smallest change first. To do without a resource is the largest change.
func compareObstacles(a, b obstacle) int {
	return cmp.Or(podneeds.CompareBools(a.lacksResource, b.lacksResource), cmp.Compare(a.changes, b.changes), cmp.Compare(b.rule, a.rule),
		cmp.Compare(a.lack, b.lack), cmp.Compare(a.pool.Cost, b.pool.Cost))
}

// obstacle returns the first rule that a pool fails. If that is about labels or taints, it also looks at the later rules.
func (s shortage) obstacle(pool *model.Pool) obstacle {
	o := s.firstObstacle(pool)
	for _, i := range s.d.RequestedIndexes {
		o.tooSmall = o.tooSmall || pool.Shape.Room[i] < s.d.Request[i]
		o.lacksResource = o.lacksResource || (pool.Shape.Capacity[i] <= 0 && pool.Shape.Room[i] < s.d.Request[i])
	}
	taint := podneeds.FirstUntolerated(s.d.Profile.Tolerations, pool.Shape.Taints)
	if o.rule == model.CheckLabels && taint != nil {
		o.changes++
		o.why += ", and the pods do not tolerate its taint " + taint.ToString()
	}
	if o.rule == model.CheckTaints && !o.tooSmall && s.d.Profile.Devices != nil {
		o.why = fmt.Sprintf("the pods claim devices; %s has such devices, but the pods do not tolerate its taint %s", pool.OfferingName, taint.ToString())
	}
	if o.tooSmall && o.rule != model.CheckResources {
		o.changes++
		if !o.lacksResource { // the devices of a pool that does not admit the pods may be unknown
			o.why += "; it is also too small for them"
		}
	}
	return o
}

func (s shortage) firstObstacle(pool *model.Pool) obstacle {
	need := s.d
	shape := pool.Shape
	name := pool.OfferingName
	_, rule := s.p.Admits(model.NewDraft(pool), need, model.ForAnyNode|model.CheckPorts|model.CheckExpectedPorts)
	o := obstacle{pool: pool, rule: rule, changes: 1}
	switch rule {
	case model.CheckLabels:
		unmet := slices.DeleteFunc(slices.Clone(need.Profile.Requirements), func(r capacity.Requirement) bool { return r.Matches(shape.Labels) })
		o.changes = max(len(unmet), 1)
		o.why = fmt.Sprintf("%s fails %s", name, join(unmet, ", ", capacity.Requirement.String))
	case model.CheckTaints:
		o.why = fmt.Sprintf("the pods do not tolerate the taint %s of %s", podneeds.FirstUntolerated(need.Profile.Tolerations, shape.Taints).ToString(), name)
	case model.CheckTopologyKeys:
		o.why = fmt.Sprintf("nodes of %s do not have the topology labels that the pods ask for", name)
		for _, c := range need.DomainSpreads {
			if _, labelled := shape.Labels[c.Key]; !labelled {
				o.why = fmt.Sprintf("the pods spread over %s, and no offering that they could use has this label", c.Key)
			}
		}
	case model.CheckPorts, model.CheckExpectedPorts:
		o.rule = model.CheckPorts
		o.why = fmt.Sprintf("a DaemonSet on nodes of %s has a host port that the pods ask for", name)
	case model.CheckResources:
		return s.tooLarge(pool)
	case model.CheckExclusions:
		o.why = fmt.Sprintf("the scheduler's filters reject new nodes of all offerings that fit, such as %s in %s", name, pool.Domain)
	case 0:
		o.rule = noStock
		o.changes = 0
	default:
		o.why = fmt.Sprintf("no offering admits the pods, such as %s", name)
	}
	return o
}

// tooLarge returns the obstacle for the resource that an empty node lacks most of.
func (s shortage) tooLarge(pool *model.Pool) obstacle {
	need := s.d
	shape := pool.Shape
	f := obstacle{pool: pool, rule: model.CheckResources, changes: 1}
	for _, i := range need.RequestedIndexes {
		lack := 1 - float64(max(0, shape.Room[i]))/float64(need.Request[i])
		if lack <= f.lack {
			continue
		}
		resource := s.p.Space.Names[i]
		if i == model.UnofferedIndex {
			resource = need.Unoffered
		}
		text := func(v int64) string { return capacity.Resources{resource: v}.Strings()[string(resource)] }
		f.lack = lack
		if shape.Capacity[i] >= need.Request[i] {
			f.why = fmt.Sprintf("a pod asks for %s of %s; %s has %s but DaemonSets take %s of it",
				text(need.Request[i]), resource, pool.OfferingName, text(shape.Capacity[i]), text(shape.Capacity[i]-shape.Room[i]))
		} else {
			f.why = fmt.Sprintf("a pod asks for %s of %s; %s, the largest that fits otherwise, has %s",
				text(need.Request[i]), resource, pool.OfferingName, cmp.Or(text(shape.Capacity[i]), "none"))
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
	p := s.p
	need := s.d
	domains := map[string][]string{}
	for pool := range p.AcceptingPools(need) {
		if !pool.AllowsPriority(need.Profile.Priority) || p.PodsThatFitOnNew(pool.Shape, need, model.ForEmptyNode|model.BetweenPods) == 0 {
			continue
		}
		if _, running := p.SingleTrial(need, pool); running {
			return "earlier nodes did not help: one more is tried before others follow"
		}
		for j, part := range pool.LimitUses {
			if p.Stock[pool.Index] > 0 && part > 0 && p.LimitsLeft[j]+mathutil.Tiny < part {
				return p.limitReached(j, need)
			}
		}
		if pool.Occupied == nil {
			domains[pool.OfferingName] = append(domains[pool.OfferingName], pool.Domain)
		}
	}
	texts := mathutil.SortedKeys(domains)
	for i, name := range texts[:min(len(texts), maxListed)] {
		slices.Sort(domains[name])
		texts[i] = fmt.Sprintf("%s (%s)", name, firstFew(domains[name], " "))
	}
	why := "no stock left of " + firstFew(texts, ", ")
	if len(need.Profile.Exclusions) > 0 {
		why += "; the scheduler's filters reject other nodes"
	}
	return why
}

// maxListed is how many entries of a list a reason names.
const maxListed = 3

// firstFew lists the first texts, followed by the separator and the number of the others.
func firstFew(texts []string, separator string) string {
	if len(texts) <= maxListed {
		return strings.Join(texts, ", ")
	}
	return fmt.Sprintf("%s%sand %d more", strings.Join(texts[:maxListed], ", "), separator, len(texts)-maxListed)
}

func join[T any](list []T, separator string, text func(T) string) string {
	texts := make([]string, len(list))
	for i := range list {
		texts[i] = text(list[i])
	}
	return strings.Join(texts, separator)
}

// affinityReason returns which affinity or anti-affinity keeps pods of the need off all new nodes that would accept them otherwise; empty if there is none.
func (p *placer) affinityReason(need *model.Need) string {
	var blocked *model.Node
	for _, pool := range p.Shortlist {
		if p.PodsThatFitOnNew(pool.Shape, need, model.ForEmptyNode) == 0 {
			continue
		}
		blocked = model.NewDraft(pool)
		if p.PodsThatFit(blocked, need, model.BetweenPods) > 0 {
			return ""
		}
	}
	if blocked == nil {
		return ""
	}
	for i := range need.Affinities {
		r := &need.Affinities[i]
		isSelected := func(daemon podneeds.Daemon) bool { return slices.Contains(daemon.Sets, r.Name) }
		if len(r.Needs)+len(r.Others) == 0 && !slices.ContainsFunc(p.in.Daemons, isSelected) {
			return "the affinity of the pods selects no other pod: start the selected pods, or correct the selector"
		}
		if joined := p.MeetsAffinity(blocked, r); !joined && r.Key == model.HostnameKey {
			return "the pods have to run on the node of a pod that their affinity selects, and no such node has room"
		} else if !joined {
			return fmt.Sprintf("the pods have to share %s with a pod that their affinity selects, and no new node would", r.Key)
		}
	}
	isByDomain := func(a podneeds.AntiAffinity) bool { return a.TopologyKey != model.HostnameKey }
	avoidsOnlyItself := len(need.AntiAffinities) == len(need.Profile.AntiAffinity)
	if avoidsOnlyItself && slices.ContainsFunc(need.Profile.AntiAffinity, isByDomain) {
		return "anti-affinity allows one pod of its set in each domain, and every domain has one"
	}
	return "anti-affinity between these pods and others excludes every new node"
}
