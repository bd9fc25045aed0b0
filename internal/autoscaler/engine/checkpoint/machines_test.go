package checkpoint

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// A closing for a saving ends with a restart.
func TestOnlyAMachineThatIsClosedForAReplacementIsStoredAsClosed(t *testing.T) {
	for name, c := range map[string]struct {
		turnSince time.Time
		closed    bool
	}{
		"for a replacement": {turnSince: time.Unix(1_000_000, 0), closed: true},
		"for a saving":      {closed: false},
	} {
		m := &machine.Machine{Closed: true}
		m.Closure.Edit().TurnSince = c.turnSince
		stored := storedMachine(m, 0, nil)
		if stored.Closed != c.closed {
			t.Errorf("%s: closed is %t, want %t", name, stored.Closed, c.closed)
		}
	}
}
