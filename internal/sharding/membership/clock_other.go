//go:build !linux

package membership

import (
	"time"

	"github.com/drover-sh/drover/internal/sharding"
)

var processStart = time.Now()

// Now is Go's monotonic clock, which stops while the machine is suspended. Members run on Linux.
func Now() sharding.Instant { return time.Since(processStart) }
