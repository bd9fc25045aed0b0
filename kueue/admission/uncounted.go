package admission

import (
	"slices"
	"time"
)

// uncounted has the stock that launches use, until the counts of the hints have fallen by it. A count, UpcomingNodes and Nodes are separate
// objects. So a pass may see the nodes of a launch while the count still includes them, and a count that is too low for a launch while
// it has not seen the nodes. In both cases the launch claims no stock in that pass, and a later workload would be promised it.
type uncounted struct {
	// counts are those of the last pass, by hint.
	counts map[string]int32
	// uses are in the order of their start. of has them by the key of the workload.
	uses []*use
	of   map[string][]*use
	// unclaimed is, for each hint, the nodes of all uses less those that launches have claimed in this pass. It may be negative.
	unclaimed map[string]int32
}

// use is what one launch takes from one hint.
type use struct {
	key, hint string
	// nodes is by how much the count has yet to fall, and claim how many nodes the launch last claimed.
	nodes, claim int32
	// ends is zero while the launch needs stock. A count need not fall: it may be rounded, or other machines may return at the same time.
	ends time.Time
}

// observe starts a pass.
func (u *uncounted) observe(hints []Hint, now time.Time) {
	counts, fallen := make(map[string]int32, len(hints)), map[string]int32{}
	for i := range hints {
		h := &hints[i]
		counts[h.Name], fallen[h.Name] = h.Count, max(0, u.counts[h.Name]-h.Count)
	}
	u.counts, u.of, u.unclaimed = counts, map[string][]*use{}, map[string]int32{}
	u.uses = slices.DeleteFunc(u.uses, func(s *use) bool { return !s.ends.IsZero() && !now.Before(s.ends) })
	for _, s := range u.uses {
		n := min(s.nodes, fallen[s.hint])
		s.nodes, fallen[s.hint] = s.nodes-n, fallen[s.hint]-n
		s.ends = sooner(s.ends, now.Add(settle))
		u.of[s.key] = append(u.of[s.key], s)
		u.unclaimed[s.hint] += s.nodes
	}
}

// follow records the assessment on which a pass acts. A launch that has no capacity leaves the stock to others at once.
func (u *uncounted) follow(key string, a *assessment, now time.Time) {
	uses := u.of[key]
	for hint := range a.nodes {
		if a.outlook == launchFirst && !slices.ContainsFunc(uses, func(s *use) bool { return s.hint == hint }) {
			s := &use{key: key, hint: hint}
			uses, u.uses = append(uses, s), append(u.uses, s)
		}
	}
	for _, s := range uses {
		claim, before := a.nodes[s.hint], s.nodes
		switch {
		case a.outlook == noCapacity:
			s.nodes, s.ends, claim = 0, now, 0
		case a.settling:
			s.ends = time.Time{}
		default:
			if s.nodes, s.claim = s.nodes+max(0, claim-s.claim), claim; claim > 0 {
				s.ends = time.Time{}
			}
		}
		u.unclaimed[s.hint] += s.nodes - before - claim
	}
}

// next returns when stock is free again without an event; zero: never.
func (u *uncounted) next() (next time.Time) {
	for _, s := range u.uses {
		if s.nodes > 0 {
			next = sooner(next, s.ends)
		}
	}
	return next
}
