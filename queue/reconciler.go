package queue

import (
	"context"
	"errors"
	"time"
)

// Reconciler reconciles the object of a key. There are no concurrent calls for the same key. If the process ends during a call, it is repeated.
type Reconciler interface {
	Reconcile(ctx context.Context, r Request) (Result, error)
}

// Func is a function that implements Reconciler.
type Func func(ctx context.Context, r Request) (Result, error)

// Reconcile implements Reconciler.
func (f Func) Reconcile(ctx context.Context, r Request) (Result, error) { return f(ctx, r) }

// Request is the argument of a Reconciler.
type Request struct {
	Key      string
	Priority Priority
	// Attempt is 1 at first, and one more after each failure.
	Attempt int
}

// Result is the result of a successful call.
type Result struct {
	// RequeueAfter is after how long to reconcile the key again. Zero: not until it is added.
	RequeueAfter time.Duration
	// Add has other keys to add to the queue. An invalid one makes the call fail.
	Add []Item
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// Permanent marks an error as permanent: the key is not retried, but becomes a dead letter.
func Permanent(err error) error { return permanentError{error: err} }

func isPermanent(err error) bool {
	var permanent permanentError
	return errors.As(err, &permanent)
}
