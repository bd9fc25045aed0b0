package admission

import (
	"maps"
	"slices"
	"time"
)

const doubtedText = "another launch may just have used the available nodes"

// uncounted has the stock that launches have just used, and that the counts may still include. A count, UpcomingNodes and Nodes are separate
// objects, so a pass may see the nodes of a launch before the lower count. A lower count is no proof either: another launch or another
// cluster may have caused it. So such stock is in doubt for settle.
type uncounted struct {
	// claims are the nodes that each workload last needed from the stock for its launch, by its key and the hint.
	claims map[string]map[string]int32
	// uses are in the order of their ends.
	uses []use
	// settled is when the first launch of this pass whose counts are too low is stuck at the latest; zero: there is none.
	settled time.Time
}

// use is stock that a launch has stopped claiming.
type use struct {
	hint  string
	nodes int32
	ends  time.Time
}

// start begins a pass. It returns the stock that is in doubt, by hint.
func (u *uncounted) start(now time.Time, waits func(key string) bool) map[string]int32 {
	if u.claims == nil {
		u.claims = map[string]map[string]int32{}
	}
	maps.DeleteFunc(u.claims, func(key string, _ map[string]int32) bool { return !waits(key) })
	u.uses = slices.DeleteFunc(u.uses, func(s use) bool { return !now.Before(s.ends) })
	u.settled = time.Time{}
	doubted := map[string]int32{}
	for _, s := range u.uses {
		doubted[s.hint] += s.nodes
	}
	return doubted
}

// follow records the assessment on which a pass acts. A launch that has no capacity leaves the stock to others at once.
func (u *uncounted) follow(it *waiter, a *assessment, world World) {
	key := it.w.Key
	if it.launch.exists && a.outlook != noCapacity {
		for hint, before := range u.claims[key] {
			if n := before - a.nodes[hint]; n > 0 {
				u.uses = append(u.uses, use{hint, n, world.Now.Add(settle)})
				world.doubted[hint] += n
			}
		}
	}
	if delete(u.claims, key); a.outlook == launchFirst {
		u.claims[key] = a.nodes
	}
	if a.settling { // it claims nothing, and may need all
		u.settled = sooner(u.settled, it.history.moved.Add(settle))
		for _, h := range a.hints {
			world.doubted[h.Name] = max(world.doubted[h.Name], h.Count)
		}
	}
}

// dependsOnDoubted reports whether the assessment holds only if the counts are up to date.
func dependsOnDoubted(w *Workload, a *assessment, world World, launched bool) bool {
	if a.outlook == noCapacity || len(a.nodes) == 0 || len(world.doubted) == 0 {
		return false
	}
	claimed := maps.Clone(world.claimed)
	for hint, n := range world.doubted {
		claimed[hint] += n
	}
	world.claimed = claimed
	without := assessWith(w, world, launched)
	return without.outlook != a.outlook || !maps.Equal(without.nodes, a.nodes)
}

// defers reports whether the workload has to wait until the doubt is over. A launch that is under way does not, as the nodes may be its own.
func (it *waiter) defers(a *assessment, world World) bool {
	return !it.underWay() && (a.settling || dependsOnDoubted(&it.w, a, world, it.launch.exists))
}

// next returns when stock stops being in doubt; zero: none is.
func (u *uncounted) next() time.Time {
	if len(u.uses) == 0 {
		return u.settled
	}
	return sooner(u.settled, u.uses[0].ends)
}
