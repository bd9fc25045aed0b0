package shares

import (
	"testing"
	"time"
)

// A writer restores the numbers with some period, for ten minutes.
func TestOnlyAWriterThatKeepsRestoringStopsTheLowering(t *testing.T) {
	for period, want := range map[int]int{3: 3 + 1, 50: 3 + 1, 180: 3 + 1, 90: 6 + 1} {
		var rival RestoreDetector
		written := queue("a", 512).Object
		object := written
		lowerings := 0
		paused := false
		for second := 1; second <= 720; second++ {
			at := now.Add(time.Duration(second) * time.Second)
			if second%period == 0 && second < 600 {
				object = written
			}
			quotas := map[Cell]Quota{gpus: {Nominal: 32}}
			if rival.Observe(object, at) {
				quotas = rival.Probe(written, at)
				paused = true
			}
			if next := Lower(written, quotas); !SameNumbers(next, object) {
				object = next
				rival.Wrote(object, at)
				if numbers(object) != "511" {
					lowerings++
				}
			}
		}
		if lowerings != want || paused != (period < 60) || numbers(object) != "32" {
			t.Errorf("every %d s: %d lowerings, want %d; paused %t; the last quota is %s", period, lowerings, want, paused, numbers(object))
		}
	}
}
