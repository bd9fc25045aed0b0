package quotaplan_test

import (
	"cmp"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/kueue/quotaplan"
)

// This file is a small Kueue that shares no logic with the package. It counts in seconds, and computes the usage anew for each question.

type (
	cell    = quotaplan.Cell
	amounts = quotaplan.Amounts
)

// member is a queue or a cohort.
type member struct {
	holder   *quotaplan.QuotaOwner
	parent   *member
	children []*member
	// queue has the policies; nil for a cohort.
	queue *quotaplan.Queue
}

type workload struct {
	id       int
	queue    *member
	priority int32
	parts    []quotaplan.Part
	// limit is 0 for a workload without one. It runs for `runs`, less what it has run before a preemption.
	arrives, limit, runs int
	// uses is nil without quota.
	uses          amounts
	admitted, ran int
	firstStart    int
	started       bool
	moved, ended  bool
}

type fakeKueue struct {
	now         int
	root        *member
	queues      []*member
	cohorts     []*member
	workloads   []*workload
	preemptions int
	// reserved is the quota that the present cycle keeps for the blocked head of each queue.
	reserved map[*member]amounts
	// skipped are the heads that have lost their flavors to a reservation. They go on to flavors in which they need not borrow.
	skipped map[*workload]bool
	// onPreempt is called for each victim.
	onPreempt func(by, victim *workload)
}

func (k *fakeKueue) running(of *member) (all []*workload) {
	for _, w := range k.workloads {
		if w.uses != nil && w.queue == of {
			all = append(all, w)
		}
	}
	return all
}

func (k *fakeKueue) waiting(of *member) (all []*workload) {
	for _, w := range k.workloads {
		if w.uses == nil && !w.ended && w.arrives <= k.now && w.queue == of {
			all = append(all, w)
		}
	}
	slices.SortFunc(all, byPlace)
	return all
}

func byPlace(a, b *workload) int {
	return cmp.Or(cmp.Compare(b.priority, a.priority), cmp.Compare(a.id, b.id))
}

// balance returns what a member offers to its parent, and what it takes from it, if one queue takes some more.
func (k *fakeKueue) balance(m *member, c cell, taker *member, more int64) (offers, takes int64, allowed bool) {
	quota := m.holder.Quotas[c]
	has := quota.Nominal
	var uses int64
	allowed = true
	concerned := false
	for up := taker; up != nil; up = up.parent {
		concerned = concerned || up == m
	}
	for _, child := range m.children {
		offered, taken, ok := k.balance(child, c, taker, more)
		has += offered
		uses += taken
		allowed = allowed && ok
	}
	for _, w := range k.running(m) {
		uses += w.uses[c]
	}
	uses += k.reserved[m][c]
	if m == taker {
		uses += more
	}
	switch {
	case !concerned:
	case m.parent == nil:
		allowed = allowed && uses <= has
	case quota.Borrowing != nil:
		allowed = allowed && uses <= has+*quota.Borrowing
	}
	offers = has
	if quota.Lending != nil {
		offers = min(has, *quota.Lending)
	}
	return offers, max(uses-(has-offers), 0), allowed
}

func (k *fakeKueue) hasRoom(q *member, need amounts) bool {
	for c, amount := range need {
		if _, _, allowed := k.balance(k.root, c, q, amount); !allowed {
			return false
		}
	}
	return true
}

func (k *fakeKueue) isWithinNominal(q *member, need amounts) bool {
	for c, amount := range need {
		for _, w := range k.running(q) {
			amount += w.uses[c]
		}
		if amount > q.holder.Quotas[c].Nominal {
			return false
		}
	}
	return true
}

// assign gives each part the first option that passes the test; nil if one has none.
func assign(w *workload, test func(*member, amounts) bool) amounts {
	total := amounts{}
	for _, part := range w.parts {
		i := slices.IndexFunc(part, func(o quotaplan.Option) bool { return test(w.queue, sum(total, o.All)) })
		if i < 0 {
			return nil
		}
		total = sum(total, part[i].All)
	}
	return total
}

func sum(a, b amounts) amounts {
	out := amounts{}
	for _, summand := range []amounts{a, b} {
		for c, amount := range summand {
			out[c] += amount
		}
	}
	return out
}

// schedule runs cycles until none admits a workload.
func (k *fakeKueue) schedule() {
	k.skipped = map[*workload]bool{}
	for k.cycle() {
	}
}

// head is a workload at the front of its queue, with the flavors that it is given at the start of a cycle.
type head struct {
	*workload
	needs         amounts
	fits, borrows bool
}

// heads returns the workloads that a cycle tries, in its order. For BestEffortFIFO these are all, as each becomes the head in turn.
func (k *fakeKueue) heads() (all []head) {
	for _, q := range k.queues {
		line := k.waiting(q)
		if i := slices.IndexFunc(line, func(w *workload) bool { return w.moved && w.priority == line[0].priority }); i >= 0 {
			line = line[i : i+1]
		}
		if q.queue.Strict {
			line = line[:min(len(line), 1)]
		}
		for _, w := range line {
			h := head{workload: w, needs: assign(w, k.hasRoom)}
			if own := assign(w, k.isWithinNominal); own != nil && k.skipped[w] {
				h.needs = own
			}
			if h.needs == nil {
				h.needs = assign(w, k.mayGetByPreemption)
			}
			h.fits = h.needs != nil && k.hasRoom(q, h.needs)
			h.borrows = !k.isWithinNominal(q, h.needs)
			all = append(all, h)
		}
	}
	number := map[bool]int{true: 1}
	slices.SortStableFunc(all, func(a, b head) int {
		return cmp.Or(number[a.borrows]-number[b.borrows], cmp.Compare(b.priority, a.priority), number[b.moved]-number[a.moved], a.id-b.id)
	})
	return all
}

func (k *fakeKueue) mayGetByPreemption(q *member, need amounts) bool {
	for c, amount := range need {
		if amount > q.holder.Quotas[c].Nominal && !k.hasRoom(q, amounts{c: amount}) {
			return false
		}
	}
	return true
}

// cycle admits or skips at most one workload, and reports whether it has.
// A blocked head of a StrictFIFO queue keeps its quota from the later heads, unless it can reclaim that.
func (k *fakeKueue) cycle() bool {
	reserved := map[*member]amounts{}
	for _, h := range k.heads() {
		uses := h.needs
		if !h.fits {
			uses = k.preempt(h.workload)
		}
		if policies := h.queue.queue; uses == nil && policies.Strict && policies.Reclaim != quotaplan.ReclaimAny {
			reserved[h.queue] = h.needs
		}
		k.reserved = reserved
		isSkipped := h.fits && !k.hasRoom(h.queue, uses)
		k.reserved = nil
		if isSkipped && !k.skipped[h.workload] {
			k.skipped[h.workload] = true
			return true
		}
		if uses != nil && !isSkipped {
			k.admit(h.workload, uses)
			clear(k.skipped)
			return true
		}
	}
	return false
}

func (k *fakeKueue) admit(w *workload, uses amounts) {
	w.uses = uses
	w.admitted = k.now
	w.moved = false
	if !w.started {
		w.started = true
		w.firstStart = k.now
	}
}

// preempt evicts the fewest workloads with which one fits within its nominal quota. It takes the oldest first, which harms most.
func (k *fakeKueue) preempt(w *workload) (uses amounts) {
	policies := w.queue.queue
	held := map[*workload]amounts{}
	var victims []*workload
	fits := func(q *member, need amounts) bool { return k.isWithinNominal(q, need) && k.hasRoom(q, need) }
	for _, other := range k.workloads {
		if other.uses == nil || uses != nil {
			continue
		}
		isLower := other.priority < w.priority
		allowed := policies.PreemptsLower && isLower
		if other.queue != w.queue {
			reclaims := policies.Reclaim == quotaplan.ReclaimAny || (policies.Reclaim == quotaplan.ReclaimLowerPriority && isLower)
			allowed = reclaims && k.borrowsFor(other)
		}
		if allowed {
			held[other] = other.uses
			other.uses = nil
			victims = append(victims, other)
			uses = assign(w, fits)
		}
	}
	for _, victim := range victims {
		victim.uses = held[victim]
		if uses != nil && !fits(w.queue, uses) {
			victim.uses = nil
			victim.ran += k.now - victim.admitted
			k.preemptions++
			k.onPreempt(w, victim)
		}
	}
	return uses
}

func (k *fakeKueue) borrowsFor(w *workload) bool {
	cells := amounts{}
	for c := range w.uses {
		cells[c] = 0
	}
	return !k.isWithinNominal(w.queue, cells)
}

// advance goes to the next arrival or end, and reports whether there is one.
func (k *fakeKueue) advance() bool {
	var times []int
	for _, w := range k.workloads {
		if w.uses != nil {
			times = append(times, w.admitted+w.runs-w.ran)
		} else if w.arrives > k.now {
			times = append(times, w.arrives)
		}
	}
	if len(times) == 0 {
		return false
	}
	k.now = slices.Min(times)
	for _, w := range k.workloads {
		if w.uses != nil && w.admitted+w.runs-w.ran == k.now {
			w.uses = nil
			w.ended = true
		}
	}
	return true
}

// plan returns the plan for the present state, and the workload of each job.
func (k *fakeKueue) plan() (quotaplan.Plan, map[*quotaplan.Job]*workload) {
	left := func(w *workload, since int) time.Duration {
		if w.limit == 0 {
			return quotaplan.Never
		}
		return time.Duration(since+w.limit-w.ran-k.now) * time.Second
	}
	var c quotaplan.Cohort
	for _, m := range k.cohorts {
		c.Cohorts = append(c.Cohorts, m.holder)
	}
	jobs := map[*quotaplan.Job]*workload{}
	for _, m := range k.queues {
		q := m.queue
		q.Running = nil
		q.Waiting = nil
		for _, w := range k.running(m) {
			q.Running = append(q.Running, quotaplan.Running{Uses: w.uses, Priority: w.priority, End: left(w, w.admitted)})
		}
		for _, w := range k.waiting(m) {
			job := &quotaplan.Job{Priority: w.priority, Rank: w.id - 1000*int(w.priority), Parts: w.parts, Lasts: left(w, k.now), Movable: !w.started}
			jobs[job] = w
			q.Waiting = append(q.Waiting, job)
		}
		c.Queues = append(c.Queues, q)
	}
	return c.Plan(), jobs
}

func (k *fakeKueue) addCohort(parent *member, quotas map[cell]quotaplan.Quota) *member {
	m := k.join(parent, &quotaplan.QuotaOwner{Quotas: quotas})
	k.cohorts = append(k.cohorts, m)
	return m
}

func (k *fakeKueue) addQueue(parent *member, q *quotaplan.Queue) *member {
	m := k.join(parent, &q.QuotaOwner)
	m.queue = q
	k.queues = append(k.queues, m)
	return m
}

func (k *fakeKueue) join(parent *member, holder *quotaplan.QuotaOwner) *member {
	m := &member{holder: holder, parent: parent}
	if parent == nil {
		k.root = m
		return m
	}
	holder.Parent = parent.holder
	parent.children = append(parent.children, m)
	return m
}
