package rollups

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/maputil"
)

// ErrOtherSender is the error of a roll-up that is not accepted, because another manager with its cluster ID is served.
var ErrOtherSender = errors.New("another manager with this cluster ID is served")

// errLate is the error of a roll-up that a later one of its sender has overtaken.
var errLate = errors.New("the demand report is late")

// maxSessions bounds the sessions of each list.
const maxSessions = 16

// Sessions decides which manager of a cluster is served. Of two leaders of the same Lease, it is the later one. Otherwise a new one is served
// at once, as it is usually the next leader. If the one before it goes on sending, that one is served again, and the new one only when it has stopped.
type Sessions struct {
	*scope.Scope
	// Former have been replaced, the latest last. They are stored. displaced have had to give way to a former one.
	Former, displaced []string
	// refused has the sequence of each session's last refused roll-up.
	refused map[string]uint64
}

// Admit returns why a roll-up does not replace the last one; nil if it does. silent: there was none for Policy.SilentAfter.
func (s *Sessions) Admit(now time.Time, r, last *RollUp, silent bool) error {
	if r.Session == last.Session {
		if r.Late(last) {
			return errLate
		}
		return nil
	}
	if err := s.refusal(now, r, last, silent); err != nil {
		s.refuse(r, err)
		return err
	}
	if r.FromOtherCluster(last) {
		s.Contact.MovedAt = now
	}
	returns := slices.Contains(s.Former, r.Session) && r.compareTerm(last) <= 0
	s.Former = without(s.Former, r.Session)
	s.displaced = without(s.displaced, r.Session)
	delete(s.refused, r.Session)
	switch {
	case last.Session == "":
		return nil
	case returns:
		s.displaced = withLatest(s.displaced, last.Session)
		s.Note("", fmt.Sprintf("the manager with session %s is served again, in place of %s", r.Session, last.Session))
	default:
		s.Former = withLatest(s.Former, last.Session)
	}
	s.Contact.LapsesAt = time.Time{} // the new manager has yet to report its Nodes
	s.ScheduleSave()
	return nil
}

func (s *Sessions) refusal(now time.Time, r, last *RollUp, silent bool) error {
	if r.FromOtherCluster(last) {
		hasNodes := r.Message.GetNodes().GetManaged() > 0 && last.Message.GetNodes().GetManaged() == 0
		if hasNodes || silent {
			return nil
		}
		return fmt.Errorf("cluster_uid: %q: %w: it is in the cluster %q; give each cluster its own clusterID",
			r.Message.GetClusterUid(), ErrOtherSender, last.Message.GetClusterUid())
	}
	switch order := r.compareTerm(last); {
	case order > 0:
		return nil
	case order < 0 && s.Contact.Current(now): // not for ever, as a restore of etcd can set the Lease back
		return fmt.Errorf("term.transitions: %d: %w: it has become the leader later, with %d", r.Message.GetTerm().GetTransitions(), ErrOtherSender,
			last.Message.GetTerm().GetTransitions())
	}
	// One roll-up of a replaced session may just be late. A later one shows that its sender runs.
	sequence, refused := s.refused[r.Session]
	runs := refused && r.Sequence > sequence
	if (slices.Contains(s.Former, r.Session) && !runs) || (slices.Contains(s.displaced, r.Session) && s.Contact.Current(now)) {
		return fmt.Errorf("session: %q: %w: its session is %q", r.Session, ErrOtherSender, last.Session)
	}
	return nil
}

func (s *Sessions) refuse(r *RollUp, err error) {
	if _, noted := s.refused[r.Session]; !noted {
		s.Note("", "a demand report is refused: "+err.Error())
		if len(s.refused) >= 2*maxSessions {
			clear(s.refused)
		}
	}
	maputil.Put(&s.refused, r.Session, max(s.refused[r.Session], r.Sequence))
}

// without and withLatest return a copy, as a record that is being saved may share the list.
func without(list []string, session string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return s == session })
}

func withLatest(list []string, session string) []string {
	return slices.Concat(list[max(0, len(list)+1-maxSessions):], []string{session})
}
