package component

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

const (
	// envContainerLimit has the memory limit of the container in bytes. It counts where the cgroup shows none.
	envContainerLimit = "CONTAINER_MEMORY_LIMIT"
	// refreshPeriod is how often the limit is read again, as a pod can be resized while it runs.
	refreshPeriod = time.Minute
)

// SoftMemoryLimit returns Go's soft limit in a container. The rest is for the program's code, and for what Go takes beyond the limit: 1 GiB, but from 5% to 15%
// of the container's limit. Near its limit the garbage collector runs far more often, so a large container must not leave more unused.
func SoftMemoryLimit(container uint64) uint64 {
	percent := container / 100
	return container - min(max(1<<30, 5*percent), 15*percent)
}

// LimitMemory keeps the heap within the container: without a limit, it grows to twice its live size, whatever the container allows.
// It sets Go's soft limit for the container's limit, and follows changes until ctx ends. It does nothing if GOMEMLIMIT is set.
// It is no error if the process has no cgroup, or no limit.
func LimitMemory(ctx context.Context) error { return limit(ctx, memlimit.FromCgroup, refreshPeriod) }

func limit(ctx context.Context, cgroup memlimit.Provider, period time.Duration) error {
	if os.Getenv("GOMEMLIMIT") != "" {
		return nil
	}
	fallback, err := fromEnvironment()
	if err != nil {
		return err
	}
	soft := func() (uint64, error) {
		container, err := memlimit.ApplyFallback(cgroup, fallback)()
		return SoftMemoryLimit(container), err
	}
	_, err = memlimit.Set(memlimit.WithRatio(1), memlimit.WithProvider(soft), memlimit.WithRefreshInterval(ctx, period))
	if err != nil {
		return fmt.Errorf("limiting memory: %w", err)
	}
	return nil
}

func fromEnvironment() (memlimit.Provider, error) {
	text := os.Getenv(envContainerLimit)
	if text == "" || text == "0" {
		return func() (uint64, error) { return 0, memlimit.ErrNoLimit }, nil
	}
	bytes, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return nil, fmt.Errorf("environment variable %s: %q: must be a number of bytes", envContainerLimit, text)
	}
	return memlimit.Limit(bytes), nil
}
