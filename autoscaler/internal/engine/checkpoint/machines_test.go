package checkpoint

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
)

// A release that reads only the earlier versions refuses a record with the field "closed".
func TestAMachineIsStoredAsClosedOnlyInAVersionWithThatField(t *testing.T) {
	for name, c := range map[string]struct {
		turnSince time.Time
		closed    bool
		version   int
	}{
		"for a replacement": {turnSince: time.Unix(1_000_000, 0), closed: true, version: guardsVersion},
		"for a saving":      {closed: false, version: 1},
	} {
		m := &machine.Machine{Closed: true}
		m.Closure.Edit().TurnSince = c.turnSince
		stored := storedMachine(m, 0, nil)
		version := LowestVersion(&Record{Machines: []Machine{stored}})
		if stored.Closed != c.closed || version != c.version {
			t.Errorf("%s: closed is %t in version %d, want %t in version %d", name, stored.Closed, version, c.closed, c.version)
		}
	}
}
