package membership

import (
	"context"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/drover-sh/drover/internal/sharding"
)

// Work is the permission to work in one Virtual Node, from Begin to End. No other member has it at the same time.
type Work struct {
	// Ticket identifies the work to the sharding.Member.
	Ticket sharding.Ticket
	// Epoch is the epoch in which the member was granted the Virtual Node. Earlier, another member may have been the
	// owner.
	Epoch sharding.Epoch
	// Session ends with the member's session. Work has to stop then, as another member may become the owner.
	Session context.Context
	// SessionName is the name of the session.
	SessionName string

	member *Member
}

// Begin returns the permission to work in the Virtual Node of a key, or ErrNotOwned, ErrBlocked or ErrFenced of
// package sharding. The Virtual Node does not move to another member before Work.End, unless the session ends.
func (e *Member) Begin(key string) (*Work, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.BeginIn(e.VirtualNodeOf(key))
}

// BeginIn is Begin for a Virtual Node. It must be called under the lock, by functions that Do and DoWork call.
func (e *Member) BeginIn(vn sharding.VirtualNode) (*Work, error) {
	ticket, err := e.m.Begin(vn, Now())
	if err != nil {
		return nil, err
	}
	return &Work{Ticket: ticket, Epoch: e.m.Since(vn), Session: e.session, SessionName: e.m.Session(), member: e}, nil
}

// End ends the work.
func (w *Work) End() { w.member.DoWork(func(m *sharding.Member) { m.End(w.Ticket) }) }

// Send calls send, which sends one write, if the member may write now; otherwise it returns ErrFenced or ErrNotOwned.
// The context of send ends after the policy's RequestTimeout. If the API server does not answer, the Virtual Node is
// released only when the write can no longer succeed, and the next owner lists its objects.
func (w *Work) Send(ctx context.Context, send func(context.Context) error) error {
	var until sharding.Instant
	var err error
	w.member.DoWork(func(m *sharding.Member) { until, err = m.MayWrite(w.Ticket, Now()) })
	if err != nil {
		w.member.metrics.fencedWrites.Inc()
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, w.member.Policy.RequestTimeout)
	defer cancel()
	err = send(ctx)
	var status apierrors.APIStatus
	refused := errors.As(err, &status) && status.Status().Code >= 400 && status.Status().Code < 500 && status.Status().Code != http.StatusRequestTimeout
	w.member.DoWork(func(m *sharding.Member) {
		if err == nil || refused {
			m.Answered(until)
		} else {
			m.WroteUnknown(w.Ticket, until)
		}
	})
	return err
}
