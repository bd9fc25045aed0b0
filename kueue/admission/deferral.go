package admission

import "maps"

const doubtedText = "another launch may just have used the available nodes"

// recordLaunch tells the ledger which stock the workload's launch needs.
func (it *waiter) recordLaunch(a *assessment, world World) {
	if a.outlook == launchFirst || a.outlook == roomOnNodes {
		world.taken.Launch(it.w.Key, a.nodes, it.launch.exists)
	}
	if a.outlook == noCapacity && !it.stuck(a) {
		it.history.uninvited = true
	} else if a.outlook == launchFirst && len(a.nodes) > 0 && a.found == a.ready {
		it.history.uninvited = false
	}
	if a.settling { // it holds nothing, and may need all
		for _, h := range a.hints {
			world.taken.Doubt(h.Name, h.Count, it.history.moved.Add(settle))
		}
	}
}

// dependsOnDoubted reports whether the assessment holds only if the counts are up to date.
func dependsOnDoubted(w *Workload, a *assessment, world World, launched bool) bool {
	if a.outlook == noCapacity || len(a.nodes) == 0 || world.taken.Settled().IsZero() {
		return false
	}
	world.wary = true
	without := assessWith(w, world, launched)
	return without.outlook != a.outlook || !maps.Equal(without.nodes, a.nodes)
}

// defers reports whether the workload has to wait until the doubt is over. A launch that is under way does not, as the nodes may be its own.
func (it *waiter) defers(a *assessment, world World) bool {
	return !it.underWay() && (a.settling || dependsOnDoubted(&it.w, a, world, it.launch.exists))
}
