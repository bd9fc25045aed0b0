package intake

import (
	"context"
	"runtime"
	"runtime/debug"

	"golang.org/x/sync/semaphore"
)

const (
	// budgetPerCore is enough for the complete roll-up of a very large cluster. More of them at once would only wait for the core.
	budgetPerCore = 128 << 20
	// exempt is the memory up to which a message takes nothing of the budget, so that usual calls never wait for large ones.
	exempt = 16 << 20
)

// budget bounds the estimated memory of the messages that are handled at once.
type budget struct {
	size int64
	free *semaphore.Weighted
}

// newBudget returns a budget of at most a quarter of Go's memory limit.
func newBudget() budget {
	size := min(int64(runtime.GOMAXPROCS(0))*budgetPerCore, debug.SetMemoryLimit(-1)/4)
	return budget{size, semaphore.NewWeighted(size)}
}

// take waits for memory, in the order of the calls. A message that needs more than the budget gets all of it.
func (b budget) take(ctx context.Context, memory int64) (share, error) {
	if memory <= exempt {
		return share{}, nil
	}
	memory = min(memory, b.size)
	if err := b.free.Acquire(ctx, memory); err != nil {
		return share{}, err
	}
	return share{b.free, memory}, nil
}

// share is a part of a budget. It may be empty.
type share struct {
	of     *semaphore.Weighted
	memory int64
}

func (s *share) release() {
	if s.memory > 0 {
		s.of.Release(s.memory)
	}
}
