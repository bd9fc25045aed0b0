package main

import (
	"strings"
	"testing"
	"time"
)

func TestTheProgressLineChangesOnceASecondAndIsErased(t *testing.T) {
	var out strings.Builder
	line := &progressLine{out: &out, total: 10 * time.Hour}
	line.show(line.started.Add(900*time.Millisecond), time.Minute)
	if line.clear(); out.Len() > 0 {
		t.Errorf("a short run shows %q", out.String())
	}
	line.show(line.started.Add(1100*time.Millisecond), time.Hour)
	line.show(line.started.Add(1900*time.Millisecond), 2*time.Hour)
	line.show(line.started.Add(2*time.Second), 5*time.Hour)
	line.clear()
	want := eraseLine + "simulated 1h0m0s of 10h0m0s (10%) in 1s" + eraseLine + "simulated 5h0m0s of 10h0m0s (50%) in 2s" + eraseLine
	if out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
