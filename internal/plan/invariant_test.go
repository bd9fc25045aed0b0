package plan_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// carrier is a machine or a launch with its planned pods.
type carrier struct {
	name, offering string
	state          plan.MachineState
	labels         map[string]string
	taints         []corev1.Taint
	allocatable    capacity.Resources
	assignment     map[string]int32
	before         map[string]int32
}

// checkPlan checks the invariants of every plan. It shares no code with the planner.
func checkPlan(in input, p decision) error {
	stock := map[string]int32{}
	offerings := map[string]capacity.Offering{}
	labels := map[string]map[string]string{}
	for _, o := range in.Offerings {
		offerings[o.Name] = o
		for _, d := range o.Domains {
			stock[o.Name+"/"+d.Name] = d.Available
			l := map[string]string{corev1.LabelHostname: "~"}
			maps.Copy(l, o.Labels)
			maps.Copy(l, d.Labels)
			labels[o.Name+"/"+d.Name] = l
		}
	}
	for _, l := range p.Launches {
		at := l.Offering + "/" + l.Domain
		stock[at]--
		if stock[at] < 0 {
			return fmt.Errorf("launches beyond the stock of %s", at)
		}
		if len(l.Assignment.Pods) == 0 {
			return fmt.Errorf("launch of %s for nothing", at)
		}
	}
	for _, c := range in.Clusters {
		var carriers []carrier
		for _, m := range c.Machines {
			a, ok := p.Assignments[m.ID]
			if !ok {
				return fmt.Errorf("machine %s has no allotment in the plan", m.ID)
			}
			l := map[string]string{corev1.LabelHostname: m.ID}
			maps.Copy(l, m.Labels)
			carriers = append(carriers, carrier{m.ID, m.Offering, m.State, l, m.Taints, m.Allocatable, a.Pods, m.Assignment.Pods})
		}
		for i, l := range p.Launches {
			if l.Cluster != c.ID {
				continue
			}
			as := func(name, domain string) carrier {
				o := offerings[name]
				all := maps.Clone(labels[name+"/"+domain])
				maps.Copy(all, l.Labels)
				return carrier{fmt.Sprintf("launch %d", i), name, plan.MachineInFlight, all, o.Taints, o.Allocatable, l.Assignment.Pods, nil}
			}
			carriers = append(carriers, as(l.Offering, l.Domain))
			if slices.Contains(l.Alternatives, l.Offering) || slices.Contains(l.OtherDomains, l.Domain) {
				return fmt.Errorf("%s in %s is its own alternative", l.Offering, l.Domain)
			}
			for _, name := range append([]string{l.Offering}, l.Alternatives...) {
				for _, domain := range append([]string{l.Domain}, l.OtherDomains...) {
					if name == l.Offering && domain == l.Domain {
						continue
					}
					avoided := slices.Contains(c.Avoided[name], domain) && !slices.Contains(c.Avoided[l.Offering], l.Domain)
					if offerings[name].Interchangeable != offerings[l.Offering].Interchangeable || labels[name+"/"+domain] == nil || avoided {
						return fmt.Errorf("%s in %s is no alternative to %s in %s", name, domain, l.Offering, l.Domain)
					}
					if err := checkRoom(c, p, []carrier{as(name, domain)}); err != nil {
						return fmt.Errorf("alternative %s in %s: %w", name, domain, err)
					}
				}
			}
		}
		for _, check := range []func(plan.Cluster, decision, []carrier) error{
			checkRoom, checkCounts, checkApart, checkTogether, checkReclaims,
		} {
			if err := check(c, p, carriers); err != nil {
				return fmt.Errorf("cluster %s: %w", c.ID, err)
			}
		}
		if err := checkSpread(in, p, c, carriers); err != nil {
			return fmt.Errorf("cluster %s: %w", c.ID, err)
		}
	}
	return nil
}

func needsOf(c plan.Cluster) map[string]podneeds.Need {
	needs := map[string]podneeds.Need{}
	for _, n := range c.Needs {
		needs[n.ID] = n
	}
	return needs
}

func checkRoom(c plan.Cluster, _ decision, carriers []carrier) error {
	needs := needsOf(c)
	for _, h := range carriers {
		used := capacity.Resources{}
		count := int64(0)
		for id, n := range h.assignment {
			need, ok := needs[id]
			if !ok || n <= 0 {
				return fmt.Errorf("%s carries %d of %s, which is no need", h.name, n, id)
			}
			if !need.Profile.MatchesLabels(h.labels) || !podneeds.Tolerates(need.Profile.Tolerations, h.taints) {
				return fmt.Errorf("%s carries %s, which may not stand there", h.name, id)
			}
			for range n {
				used = used.Add(need.Profile.Resources)
			}
			count += int64(n)
		}
		if count == 0 {
			continue
		}
		for _, d := range c.Daemons {
			if d.RunsOn(h.labels, h.taints) {
				used = used.Add(d.Resources)
				count++
			}
		}
		if !used.Fits(h.allocatable) {
			return fmt.Errorf("%s carries %v and has %v", h.name, used, h.allocatable)
		}
		if limit, ok := h.allocatable[corev1.ResourcePods]; ok && count > limit {
			return fmt.Errorf("%s carries %d pods and takes %d", h.name, count, limit)
		}
	}
	return nil
}

func checkCounts(c plan.Cluster, p decision, carriers []carrier) error {
	met := map[string]int32{}
	inFlight := map[string]int32{}
	for _, h := range carriers {
		for id, n := range h.assignment {
			if h.state == plan.MachineInFlight {
				inFlight[id] += n
			} else {
				met[id] += n
			}
		}
	}
	verdicts := map[string]verdict{}
	for _, v := range p.Verdicts {
		if v.Cluster == c.ID {
			verdicts[v.NeedID] = v
		}
	}
	for _, n := range c.Needs {
		v, ok := verdicts[n.ID]
		switch {
		case !ok:
			return fmt.Errorf("need %s has no verdict", n.ID)
		case v.Met+v.InFlight+v.Short != n.Count || v.Short < 0:
			return fmt.Errorf("verdict of %s does not add up to %d: %+v", n.ID, n.Count, v)
		case v.Met > met[n.ID] || (v.Met < met[n.ID] && !strings.HasPrefix(v.Reason, "pending although")) || v.InFlight != inFlight[n.ID]:
			return fmt.Errorf("verdict of %s says %d met, %d in flight; allotted are %d and %d",
				n.ID, v.Met, v.InFlight, met[n.ID], inFlight[n.ID])
		case v.Reason == "", v.Short > 0 && v.State != plan.VerdictShort:
			return fmt.Errorf("verdict of %s without a reason or in the wrong state: %+v", n.ID, v)
		}
	}
	return nil
}

func checkApart(c plan.Cluster, _ decision, carriers []carrier) error {
	needs := needsOf(c)
	taken := map[string]int32{}
	for _, h := range carriers {
		for id, n := range h.assignment {
			for _, a := range needs[id].Profile.AntiAffinity {
				value, ok := h.labels[a.TopologyKey]
				if a.TopologyKey == corev1.LabelHostname {
					value = h.name
				} else if !ok {
					continue
				}
				at := a.TopologyKey + " " + a.Set + " " + value
				taken[at] += n
				if taken[at] > 1 {
					return fmt.Errorf("anti-affinity of %s: %d pods in %s", id, taken[at], at)
				}
			}
		}
	}
	return nil
}

// group returns the group of a need, or the need's ID.
func group(n podneeds.Need) string {
	if n.Profile.Group != nil {
		return "group " + n.Profile.Group.Name
	}
	return n.ID
}

func checkTogether(c plan.Cluster, _ decision, carriers []carrier) error {
	same := map[string]map[string]bool{}
	minCount := map[string]int32{}
	total := map[string]int32{}
	placed := map[string]int32{}
	bound := map[string]int32{}
	up := map[string]int32{}
	for _, n := range c.Needs {
		g := group(n)
		if same[g] == nil {
			same[g] = map[string]bool{}
		}
		for _, r := range n.Profile.Requirements {
			if r.Operator == capacity.OperatorSame {
				same[g][r.Key] = true
			}
		}
		if n.Profile.Group != nil {
			minCount[g] = max(minCount[g], n.Profile.Group.MinCount)
			if k := n.Profile.Group.TopologyKey; k != "" {
				same[g][k] = true
			}
		}
		total[g] += n.Count
		bound[g] += n.Count - n.Pending
		for _, h := range carriers {
			placed[g] += h.assignment[n.ID]
		}
	}
	needs := needsOf(c)
	at := map[string]string{}
	for _, h := range carriers {
		for id, n := range h.assignment {
			g := group(needs[id])
			if h.state == plan.MachineActive {
				up[g] += n
			}
			for k := range same[g] {
				value, ok := h.labels[k]
				if k == corev1.LabelHostname {
					value = h.name
					ok = true
				}
				if was, seen := at[g+k]; !ok || (seen && was != value) {
					return fmt.Errorf("%s has to share one %s and stands in %q and %q", g, k, was, value)
				}
				at[g+k] = value
			}
		}
	}
	for g, n := range placed {
		if required := min(minCount[g], total[g]); n > 0 && n < required && min(bound[g], up[g]) <= 0 {
			return fmt.Errorf("%s needs %d at once and got %d", g, required, n)
		}
	}
	return nil
}

func checkReclaims(c plan.Cluster, p decision, carriers []carrier) error {
	launched := map[string]bool{}
	forMoves := false
	for _, l := range p.Launches {
		if l.Cluster == c.ID {
			launched[l.Offering] = true
			forMoves = forMoves || l.Assignment.TargetUsage > 0
		}
	}
	for _, r := range p.Reclaims {
		if !slices.ContainsFunc(c.Machines, func(m plan.Machine) bool { return m.ID == r.Candidates[0] }) {
			continue // another cluster's
		}
		// Only a consolidation that needs none of the launches goes on beside them.
		beside := !forMoves && !slices.ContainsFunc(r.Candidates, func(id string) bool { return !p.Assignments[id].Leaving })
		if c.Held || (launched[r.Offering] && !beside) || int(r.Count) != len(r.Surplus) || r.Count == 0 {
			return fmt.Errorf("reclaim that ought not to be: %+v", r)
		}
		var pool []string
		for _, m := range c.Machines {
			keeps := p.Assignments[m.ID].TargetUsage > 0 && !slices.Contains(r.Surplus, m.ID) // pods that do not move again
			if m.State == plan.MachineActive && m.Offering == r.Offering && m.Domain == r.Domain && !keeps {
				pool = append(pool, m.ID)
			}
		}
		slices.Sort(pool)
		if !slices.Equal(pool, r.Candidates) && !slices.Equal(r.Surplus, r.Candidates) {
			return fmt.Errorf("candidates %v of %v", r.Candidates, pool)
		}
		for _, id := range r.Surplus {
			if !slices.Contains(pool, id) || len(p.Assignments[id].Pods) > 0 {
				return fmt.Errorf("%s is reclaimed and wanted", id)
			}
		}
	}
	for _, h := range carriers {
		if slices.Contains(p.Cancel, h.name) && (c.Held || h.state != plan.MachineInFlight || len(h.assignment) > 0) {
			return fmt.Errorf("%s is cancelled and wanted", h.name)
		}
	}
	return nil
}

// hasStock reports whether the cluster certainly has stock in a pool: it launches there, or more is available than the other clusters can
// want. A share of a scarce stock is theirs even if they do not use it.
func hasStock(in input, p decision, cluster string, o capacity.Offering, d capacity.Domain) bool {
	left := d.Available
	for _, other := range in.Clusters {
		for _, n := range other.Needs {
			if other.ID != cluster && n.Profile.Resources.Fits(o.Allocatable) && podneeds.Tolerates(n.Profile.Tolerations, o.Taints) {
				left -= n.Count
			}
		}
	}
	return left > 0 || slices.ContainsFunc(p.Launches, func(l launch) bool { return l.Cluster == cluster && l.Offering == o.Name && l.Domain == d.Name })
}

// checkSpread checks the skew of domains to which the plan has added pods.
func checkSpread(in input, p decision, c plan.Cluster, carriers []carrier) error {
	for _, n := range c.Needs {
		for _, s := range n.Profile.Spread {
			if s.WhenUnsatisfiable == corev1.ScheduleAnyway || s.TopologyKey == corev1.LabelHostname ||
				slices.ContainsFunc(n.Profile.Requirements, func(r capacity.Requirement) bool {
					return r.Operator == capacity.OperatorSame
				}) {
				continue
			}
			now := map[string]int32{}
			grew := map[string]int32{}
			for _, o := range in.Offerings {
				for _, d := range o.Domains {
					l := maps.Clone(o.Labels)
					maps.Copy(l, d.Labels)
					l[corev1.LabelHostname] = "~"
					if v, ok := l[s.TopologyKey]; ok && n.Profile.MatchesLabels(l) &&
						podneeds.Tolerates(n.Profile.Tolerations, o.Taints) && n.Profile.Resources.Fits(o.Allocatable) {
						if hasStock(in, p, c.ID, o, d) {
							now[v] = 0
						}
					}
				}
			}
			for _, h := range carriers {
				if v := h.labels[s.TopologyKey]; h.assignment[n.ID] > 0 || h.before[n.ID] > 0 {
					now[v] += h.assignment[n.ID]
					grew[v] += h.assignment[n.ID] - h.before[n.ID]
				}
			}
			least := slices.Min(append(slices.Collect(maps.Values(now)), 1<<30))
			if int(s.MinDomains) > len(now) {
				least = 0
			}
			for v, count := range now {
				if grew[v] > 0 && count > least+s.MaxSkew {
					return fmt.Errorf("spread of %s over %s: %v exceeds the skew %d", n.ID, s.TopologyKey, now, s.MaxSkew)
				}
			}
		}
	}
	return nil
}
