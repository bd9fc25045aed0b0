package admission

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/drover-sh/drover/internal/kueue/pass"
)

// This file has the order in which the chains of actions are carried out.

// defaultWriteWorkers is how many statuses of workloads the check writes at a time. Kueue writes with several workers, too. With only one,
// the check would fall behind when many workloads get their quota.
const defaultWriteWorkers = 8

// applyChains carries out the chains in order, except that consecutive ones write their workloads' statuses concurrently.
func (w *writer) applyChains(ctx context.Context, chains [][]pass.Action) {
	var batch [][]pass.Action
	for _, chain := range chains {
		switch chain[0].(type) {
		case pass.SetStatus:
			batch = append(batch, chain)
		case pass.Later: // writes nothing yet
			w.applyChain(ctx, chain)
		default:
			w.applyBatch(ctx, batch)
			batch = nil
			w.applyChain(ctx, chain)
		}
	}
	w.applyBatch(ctx, batch)
}

// applyBatch carries out chains that begin with a SetStatus. Only these first actions run concurrently.
func (w *writer) applyBatch(ctx context.Context, chains [][]pass.Action) {
	errs := make([]error, len(chains))
	var workers errgroup.Group
	workers.SetLimit(w.writeWorkers)
	for i, chain := range chains {
		workers.Go(func() error {
			errs[i] = w.setStatus(ctx, chain[0].(pass.SetStatus))
			return nil // an error ends only its own chain
		})
	}
	_ = workers.Wait()
	for i, chain := range chains {
		if w.succeeded(errs[i]) {
			w.applyChain(ctx, chain[1:])
		}
	}
}

// applyChain carries out actions in order, and stops at the first action that fails.
func (w *writer) applyChain(ctx context.Context, chain []pass.Action) {
	for _, action := range chain {
		if !w.apply(ctx, action) {
			return
		}
	}
}
