package nodeset

import (
	"reflect"
	"slices"
)

// Cache keeps the results of searches, for a caller that may ask about the same problem again. The zero value is empty.
type Cache struct{ searches []cachedSearch }

type cachedSearch struct {
	problem Problem
	level   Level
	effort  int

	best  *Result
	spent int
}

// Search is like the function Search, but returns an earlier result for an equal problem. The caller must change neither the result nor the slices of
// the problem. A nil Cache keeps nothing.
func (c *Cache) Search(p *Problem, level Level, effort int) (best *Result, spent int) {
	if c == nil {
		return Search(p, level, effort)
	}
	i := slices.IndexFunc(c.searches, func(s cachedSearch) bool {
		return s.level == level && s.effort == effort && len(s.problem.Groups) == len(p.Groups) && reflect.DeepEqual(&s.problem, p)
	})
	if i >= 0 {
		return c.searches[i].best, c.searches[i].spent
	}
	best, spent = Search(p, level, effort)
	c.searches = append(c.searches, cachedSearch{problem: *p, level: level, effort: effort, best: best, spent: spent})
	return best, spent
}
