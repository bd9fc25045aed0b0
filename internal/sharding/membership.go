package sharding

// A Phase is how the coordinator treats a member.
type Phase string

const (
	// PhaseServing members have their share.
	PhaseServing Phase = "Serving"
	// PhaseJoining members get Virtual Nodes that have to move anyway. Others do not give up Virtual Nodes for them
	// yet. A new member is in this phase for a grace period. So in a rolling update it replaces an old one, and each
	// Virtual Node moves once.
	PhaseJoining Phase = "Joining"
	// PhaseUnready members work until others own all their Virtual Nodes. If no other member can own them, they stay.
	PhaseUnready Phase = "Unready"
	// PhaseLeaving members do the same, but will stop in any case. If no other member can own their Virtual Nodes,
	// they release them, and the next member gets them later.
	PhaseLeaving Phase = "Leaving"
	// PhaseAway members have stopped and are expected back within a grace period. They keep their Virtual Nodes, as a
	// short restart takes less time than two handoffs.
	PhaseAway Phase = "Away"
	// PhaseStopped members have stopped, and own nothing.
	PhaseStopped Phase = "Stopped"
)

// A MemberState is a member as input of the coordinator's Step.
type MemberState struct {
	// ID is the member's name.
	ID string
	// Session holds the member's Lease: see LeaseWatch.Session.
	Session string
	// Phase comes from MemberFacts.
	Phase Phase
	// Weight is the member's share relative to the others'; zero means 1.
	Weight int
}

// MemberFacts are the observations about a member.
type MemberFacts struct {
	// Session holds the member's Lease; "" if it has been released, or revoked after it expired (see LeaseWatch).
	Session string
	// Terminated is set if kubelet reports that the container of this session has ended. There is no report for a Pod
	// that was deleted by force, or whose node is lost: its Lease has to expire.
	Terminated bool
	// Unready is set if the member's Pod is not ready, or is being deleted. The process may still work.
	Unready bool
	// LeaveAsked is set if the member wants to leave: SliceStatus.Leaving.
	LeaveAsked bool
	// NewcomerGrace is set while a new member may still replace another one.
	NewcomerGrace bool
	// ReturnGrace is set while a stopped member is expected back with the same ID.
	ReturnGrace bool
}

// Phase returns the phase that follows from the observations. A member counts as stopped only if its Lease was
// released or revoked, or its container has ended. In all other bad states it is drained.
func (f MemberFacts) Phase() Phase {
	switch {
	case f.Session == "" || f.Terminated:
		if f.ReturnGrace {
			return PhaseAway
		}
		return PhaseStopped
	case f.LeaveAsked:
		return PhaseLeaving
	case f.Unready:
		return PhaseUnready
	case f.NewcomerGrace:
		return PhaseJoining
	default:
		return PhaseServing
	}
}

// running reports whether the member's session can act.
func (m MemberState) running() bool {
	return m.Session != "" && m.Phase != PhaseAway && m.Phase != PhaseStopped
}

// candidates converts phases for the Assignment. If no member can receive, unready members keep their Virtual Nodes: members
// that are all unready at once should continue. Leaving members do not.
func candidates(members []MemberState) []Candidate {
	var list []Candidate
	var unready []int // indexes in list
	receivers := false
	for _, m := range members {
		c := Candidate{ID: m.ID, Weight: m.Weight}
		switch m.Phase {
		case PhaseServing:
			c.Keeps = true
			c.Receives = true
			c.Pulls = true
		case PhaseJoining:
			c.Keeps = true
			c.Receives = true
		case PhaseAway:
			c.Keeps = true
		case PhaseUnready:
			unready = append(unready, len(list))
		case PhaseLeaving:
		default:
			continue
		}
		receivers = receivers || c.Receives
		list = append(list, c)
	}
	if receivers {
		return list
	}
	for _, i := range unready {
		list[i].Keeps = true
		list[i].Receives = true
	}
	return list
}
