// Package lifetime makes the contexts of reconciles. In controller-runtime, such a context outlives its reconcile, so a program may start a
// goroutine with it. A sharded controller keeps that, and also ends the context with the period in which the process may work: a session, or
// its time as a plain leader.
package lifetime

import (
	"context"
	"sync"
)

// Contexts makes the contexts of one controller. They share one parent for each period, so that nothing is kept for a past reconcile.
type Contexts struct {
	mu     sync.Mutex
	period context.Context
	// shared ends with the controller or with the period.
	shared context.Context
}

// During returns a context like ctx that also ends with period. The caller calls done after the reconcile.
func (l *Contexts) During(ctx, period context.Context) (_ context.Context, done func()) {
	if _, hasTimeout := ctx.Deadline(); hasTimeout {
		return endingWith(ctx, period) // controller-runtime ends such a context after the reconcile, too
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.period != period || l.shared.Err() != nil {
		l.period = period
		l.shared, _ = endingWith(withoutValues{ctx}, period)
	}
	return withValues{Context: l.shared, values: context.WithoutCancel(ctx)}, func() {}
}

func endingWith(ctx, period context.Context) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(period, func() { cancel(context.Cause(period)) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

type withoutValues struct{ context.Context }

func (withoutValues) Value(any) any { return nil }

type withValues struct {
	context.Context
	values context.Context
}

// Value implements context.Context. Package context asks it for the cause, which only the embedded context has.
func (c withValues) Value(key any) any {
	if value := c.values.Value(key); value != nil {
		return value
	}
	return c.Context.Value(key)
}
