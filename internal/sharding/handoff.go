package sharding

import (
	"cmp"
	"fmt"
	"slices"
)

// A Mode is how Virtual Nodes move.
type Mode string

const (
	// Exclusive is the handoff in three epochs: the new owner prefetches, the old one drains, the new one gets the
	// grant. Two members never work on one Virtual Node at the same time.
	Exclusive Mode = "Exclusive"
	// Eventual is the paper's handoff in one epoch: every slice gets its new share at once. Until the old owner has
	// observed that, two members may work on one Virtual Node (section 8).
	Eventual Mode = "Eventual"
)

// A Coordinator computes the next writes of slices towards the result of the Assignment, from the present slices and
// members. It has no state between calls of Step: it may crash after any write, and another coordinator can continue.
//
// Two coordinators may run at the same time, and writes may arrive late. A Step makes decisions only if all observed
// slices have the coordinator's own Claim, and every write has the observed version as a condition. Another
// coordinator would first have to claim, and thereby change, every slice. So it cannot decide anything between the
// observation and the last write.
//
// The caller has to make sure of three things. The slices of an observation are from one consistent list, which
// starts after the responses to all own writes. The Leases are read after the slices, so that a new session is not
// taken for an ended one. And after a write with an unknown outcome, the caller uses a new Claim.
type Coordinator struct {
	// Claim identifies this coordinator. It must be new for each start of a process.
	Claim string
	// VirtualNodes is V.
	VirtualNodes int
	// Mode is how Virtual Nodes move.
	Mode Mode
	// Assignment computes the owners.
	Assignment Assignment
}

// An Observation is the input of a Step.
type Observation struct {
	// Slices are all slices of the group.
	Slices []Slice
	// Members are all members that have a Lease or are expected back. A member that is missing has stopped.
	Members []MemberState
}

// An Op is the operation of a Write.
type Op string

// The operations.
const (
	Create Op = "Create"
	Update Op = "Update"
	Delete Op = "Delete"
)

// A Write is one conditional request of the coordinator. Slice.Version is the condition of Update and Delete; Create
// fails if the slice exists. Slice.Status is not written. The writes of one Step may be sent in any order or at the
// same time, and any of them may fail.
type Write struct {
	Op    Op
	Slice Slice
}

// Validate checks the configuration; prefix is the prefix of the field names.
func (c Coordinator) Validate(prefix string) error {
	if c.Claim == "" {
		return fmt.Errorf("%sclaim: must not be empty", prefix)
	}
	if c.Mode != Exclusive && c.Mode != Eventual {
		return fmt.Errorf("%shandoff: %q is neither %q nor %q", prefix, c.Mode, Exclusive, Eventual)
	}
	if c.Assignment == nil {
		return fmt.Errorf("%sassignment: must be set", prefix)
	}
	return ValidateVirtualNodes(prefix+"virtualNodes", c.VirtualNodes)
}

// Step returns the next writes. The caller sends them, observes again and calls Step again until it returns none.
// Then it waits for a change of the slices or the members.
func (c Coordinator) Step(obs Observation) []Write {
	if claims := c.claims(obs.Slices); len(claims) > 0 {
		return claims
	}
	p := newPass(c, obs)
	p.survey()
	p.decide()
	if c.Mode == Eventual {
		p.giveAtOnce()
	} else {
		p.advance()
	}
	return p.writes()
}

// claims writes the coordinator's Claim to every slice with another one.
func (c Coordinator) claims(observed []Slice) []Write {
	var writes []Write
	for i := range observed {
		if observed[i].Claim != c.Claim {
			s := observed[i].clone()
			s.Claim = c.Claim
			writes = append(writes, Write{Op: Update, Slice: *s})
		}
	}
	slices.SortFunc(writes, func(a, b Write) int { return cmp.Compare(a.Slice.Member, b.Slice.Member) })
	return writes
}

// A seat is a member, its slice, or both.
type seat struct {
	state MemberState
	old   *Slice // as observed; nil if there is none
	next  *Slice // the new slice; nil if old is
	// over is set if the slice's session has ended, so that no member acts on the slice.
	over bool
}

// takes reports whether the member can get a grant in this step.
func (s *seat) takes() bool { return s.old != nil && s.state.running() }

// A pass is the state of one Step. Seats are sorted by ID, and identified by their index.
type pass struct {
	c     Coordinator
	epoch Epoch
	seats []*seat
	index map[string]int

	cells   []cell // ascending, all of the Virtual Nodes
	surplus []Set  // by seat: Virtual Nodes that another seat holds, too

	contested Set  // Virtual Nodes of two seats. There are some after a change from Eventual to Exclusive.
	touched   bool // whether a slice was written only for its epoch
}

func newPass(c Coordinator, obs Observation) *pass {
	p := &pass{c: c, index: make(map[string]int), cells: divide(c.VirtualNodes, obs.Slices)}
	byID := make(map[string]*seat)
	for _, m := range obs.Members {
		byID[m.ID] = &seat{state: m}
	}
	for i := range obs.Slices {
		old := &obs.Slices[i]
		s := byID[old.Member]
		if s == nil {
			s = &seat{state: MemberState{ID: old.Member, Phase: PhaseStopped}}
			byID[old.Member] = s
		}
		s.old = old
		s.next = old.clone()
		s.over = !s.state.running() || s.state.Session != old.Session
		p.epoch = max(p.epoch, old.Epoch)
	}
	p.epoch++
	for _, s := range byID {
		p.seats = append(p.seats, s)
	}
	slices.SortFunc(p.seats, func(a, b *seat) int { return cmp.Compare(a.state.ID, b.state.ID) })
	for i, s := range p.seats {
		p.index[s.state.ID] = i
	}
	p.surplus = make([]Set, len(p.seats))
	return p
}

// survey finds the present owner of each cell.
func (p *pass) survey() {
	for i, s := range p.seats {
		if s.old == nil {
			continue
		}
		var second setBuilder
		p.each(s.old.Held(), func(c *cell) {
			if c.holder == nobody {
				c.holder = i
			} else {
				second.add(c.Range)
			}
		})
		p.surplus[i] = second.set
		p.contested = p.contested.Union(second.set)
		p.each(s.old.released(), func(c *cell) { c.free = i })
		if !s.over {
			p.each(orders(s.old.Incoming), func(c *cell) {
				if c.promised == nobody {
					c.promised = i
				}
			})
		}
	}
}

// decide calls the Assignment. An announced move counts as done. Otherwise each step could announce other moves.
func (p *pass) decide() {
	members := make([]MemberState, len(p.seats))
	for i, s := range p.seats {
		members[i] = s.state
	}
	list := candidates(members)
	receives := make([]bool, len(p.seats))
	for _, c := range list {
		receives[p.index[c.ID]] = c.Receives
	}
	current := make([]run, 0, len(p.cells))
	for _, c := range p.cells {
		has := c.holder
		if c.promised != nobody && receives[c.promised] {
			has = c.promised
		}
		r := run{Range: c.Range}
		if has != nobody {
			r.id = p.seats[has].state.ID
		}
		current = append(current, r)
	}
	if b, ok := p.c.Assignment.(Balanced); ok {
		p.aim(b.assign(p.c.VirtualNodes, current, list))
		return
	}
	p.aim(runsOf(p.c.Assignment.Assign(placementOf(p.c.VirtualNodes, current), list)))
}

// writes returns the changes, with the new epoch.
func (p *pass) writes() []Write {
	var writes []Write
	for _, s := range p.seats {
		switch {
		case s.old == nil:
			if s.state.running() {
				// A new slice is empty, so that a late create does no harm.
				writes = append(writes, Write{Op: Create, Slice: Slice{
					Member: s.state.ID, Session: s.state.Session, Claim: p.c.Claim, Epoch: p.epoch,
				}})
			}
		case !s.changed():
			if w, ok := p.remove(s); ok {
				writes = append(writes, w)
			}
		default:
			s.next.Epoch = p.epoch
			writes = append(writes, Write{Op: Update, Slice: *s.next})
		}
	}
	return writes
}

// remove deletes the slice of a member that has stopped, once it is empty. Epochs must never decrease, and the last
// one is stored only in the slices. So a slice with the highest epoch stays until another has the same or a higher
// one.
func (p *pass) remove(s *seat) (Write, bool) {
	if s.state.running() || s.state.Phase == PhaseAway || !s.old.Held().Empty() || len(s.old.Draining) > 0 {
		return Write{}, false
	}
	for _, o := range p.seats {
		if o == s || o.old == nil {
			continue
		}
		// If two stopped members have the same epoch, keep the slice of the first by name.
		if o.old.Epoch > s.old.Epoch || (o.old.Epoch == s.old.Epoch && (o.state.running() || o.old.Member < s.old.Member)) {
			return Write{Op: Delete, Slice: *s.old.clone()}, true
		}
	}
	for _, o := range p.seats {
		if o.takes() && !o.changed() && !p.touched {
			p.touched = true
			o.next.Epoch = p.epoch
			return Write{Op: Update, Slice: *o.next}, true
		}
	}
	return Write{}, false
}

// changed reports whether the step has changed the slice.
func (s *seat) changed() bool {
	return s.old.Session != s.next.Session || !s.old.sameVirtualNodes(s.next) || len(s.old.Grants) < len(s.next.Grants)
}

func sameOrders(a, b []Order) bool {
	return slices.EqualFunc(a, b, func(x, y Order) bool { return x.Epoch == y.Epoch && x.VNs.Equal(y.VNs) })
}
