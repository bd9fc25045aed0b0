package scope

import (
	"testing"
	"time"
)

func TestADeadlineRunsOnlyWhileTheClusterReports(t *testing.T) {
	var c Contact
	for _, second := range []int64{0, 20, 40, 1000, 1020} {
		c.Heard(time.Unix(second, 0), 30*time.Second)
	}
	for start, want := range map[int64]int64{-5000: 1060, 10: 1070, 500: 1100, 1010: 1110} {
		if got := c.Deadline(time.Unix(start, 0), 100*time.Second).Unix(); got != want {
			t.Errorf("100 s from second %d end at %d, want %d", start, got, want)
		}
	}
}
