package scope

import (
	"cmp"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// Note is a decision or observation for the log.
type Note struct {
	Cluster  string
	Subject  string // a machine, an instruction, or empty
	From, To machine.State
	Why      string
	// Took is the time from the request of a machine until its Node was Ready, or until the launch failed. In other notes it is 0.
	Took time.Duration
	// Trace is that of the roll-up for which the machine was requested.
	Trace trace.SpanContext
}

func (n Note) String() string {
	head := n.Cluster
	if n.Subject != "" {
		head += "/" + n.Subject
	}
	if n.From == n.To {
		return fmt.Sprintf("%s: %s", head, n.Why)
	}
	return fmt.Sprintf("%s: %s -> %s: %s", head, cmp.Or(n.From, "-"), cmp.Or(n.To, "-"), n.Why)
}

// Note logs something about the cluster.
func (s *Scope) Note(subject, why string) {
	s.Notes = append(s.Notes, Note{Cluster: s.ID, Subject: subject, Why: why})
}

// Remark notes something about a machine that keeps its state.
func (s *Scope) Remark(m *machine.Machine, why string) { s.NoteState(m, m.State, m.State, why) }

// NoteState logs a change of a machine's state.
func (s *Scope) NoteState(m *machine.Machine, from, to machine.State, why string) {
	s.Notes = append(s.Notes, Note{Cluster: s.ID, Subject: m.ID, From: from, To: to, Why: why})
}
