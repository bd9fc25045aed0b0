package model

// Budget bounds the time of one plan.
type Budget struct {
	Effort int // how many more needs and nodes may be examined in search of a cheaper plan
	Visits int // how many more nodes and offerings may be examined to place needs
}

// MaxEffort bounds the search for lower costs. When it is spent, a plan may use more nodes than necessary.
const MaxEffort = 100_000_000

// maxVisits bounds how often the plan of one cluster may examine a node or an offering to place a need. 10,000 shapes of
// pods on 10,000 machines take far less. Needs that remain then get no place; they have the lowest priority.
const maxVisits = 1_000_000_000

// Spend subtracts n from the effort. It returns false if nothing was left.
func (b *Budget) Spend(n int) bool {
	if b.Effort <= 0 {
		return false
	}
	b.Effort -= n
	return true
}

// WithOwnEffort runs a search with a separate effort, so that it takes none from the searches that follow.
func (b *Budget) WithOwnEffort(effort int, search func()) {
	left := b.Effort
	b.Effort = effort
	search()
	b.Effort = left
}
