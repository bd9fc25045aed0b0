package messages

import (
	"testing"
	"time"
)

// Workloads store these texts, and users search for them.
func TestTheTextsAreTheStoredOnes(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{WithNextCheck("no room", 39500*time.Millisecond), "no room; next check in 40 s"},
		{WithPause("no room", time.Minute), "no room; queued again in 60 s"},
		{HolderNote("u-1"), "; an admitted job (Workload UID u-1) holds capacity for pods that have not started"},
		{LeftToKarpenter("s"), "Drover has not checked or reserved capacity: an admission policy keeps these pods off its nodes, and leaves them to Karpenter. " +
			"For Drover's nodes, set schedulerName: s"},
		{FlavorLine("a", "chosen"), "flavor a: chosen"},
		{ClusterLine("west", "", "chosen"), "cluster west: chosen"},
		{ClusterLine("west", "a+b", "chosen"), "cluster west, flavor a+b: chosen"},
		{WithStart("lines", "soon"), "lines\nstart: soon"},
		{RequestTimedOut(time.Minute, "no node is Ready"), "after 1m0s no node is Ready; the demand is withdrawn"},
		{RequestPaused("no node is Ready", time.Minute), "no node is Ready; the demand is withdrawn for 1m0s"},
		{BookingExpired(1, 2, time.Minute), "1 of 2 pods were not created within 1m0s; their room is released"},
		{RetriesNote(1, 3), "; Kueue has made 1 of 3 retries (retryStrategy.backoffLimitCount)"},
		{LastBookingExpired(3), "Kueue has not admitted it while its nodes were reserved, and has made all 3 retries (retryStrategy.backoffLimitCount)"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func TestTheEndOfACheckMessageIsCutOffAfterItsNotes(t *testing.T) {
	const why = "no room; a note"
	pending := WithNote(WithNextCheck("no room", time.Minute), "; a note")
	retry := WithNote(WithPause("no room", time.Minute), "; a note")
	for message, want := range map[string]struct {
		hasPeriod bool
		pause     string
	}{
		pending:                         {hasPeriod: true},
		retry:                           {pause: "60 s"},
		WithNote("no room", "; a note"): {},
	} {
		rest, hasPeriod := CutNextCheck(message)
		rest, pause := CutPause(rest)
		if rest != why || hasPeriod != want.hasPeriod || pause != want.pause {
			t.Errorf("%q is cut into %q, a period: %t, and the pause %q", message, rest, hasPeriod, pause)
		}
	}
	if got := WithoutPause(retry + ", says Kueue"); got != why+", says Kueue" {
		t.Errorf("without its pause, the message is %q", got)
	}
}

func TestALineNamesItsClusterAndFlavor(t *testing.T) {
	const text = "flavor x: comes first"
	for line, want := range map[string]struct{ cluster, flavor string }{
		FlavorLine("gpu-h100", text):       {flavor: "gpu-h100"},
		ClusterLine("west", "", text):      {cluster: "west"},
		ClusterLine("west", "a+b.c", text): {cluster: "west", flavor: "a+b.c"},
		InadmissibleUntilStock:             {},
	} {
		if cluster, flavor := SubjectOf(line); cluster != want.cluster || flavor != want.flavor {
			t.Errorf("%q is about cluster %q and flavor %q", line, cluster, flavor)
		}
	}
	if got := TrimFlavor(FlavorLine("a", text), "a"); got != text {
		t.Errorf("without its flavor, the line is %q", got)
	}
}

func TestTheStartIsCutOffTheLines(t *testing.T) {
	want := FlavorLine("a", "no room") + "\n" + FlavorLine("b", "no stock")
	if lines, start, found := CutStart(WithStart(want, "soon")); lines != want || start != "soon" || !found {
		t.Errorf("with a start: %q, %q, found: %t", lines, start, found)
	}
	if lines, _, found := CutStart(want); lines != want || found {
		t.Errorf("without a start: %q, found: %t", lines, found)
	}
}

func TestANoteNamesItsHolder(t *testing.T) {
	if uid, found := HolderOf(WithNextCheck("no room"+HolderNote("u-1"), time.Minute)); uid != "u-1" || !found {
		t.Errorf("the holder is %q, found: %t", uid, found)
	}
	if uid, found := HolderOf("no room"); found {
		t.Errorf("a message without a note has the holder %q", uid)
	}
}

func TestEachReaderRecognizesOnlyItsOwnTexts(t *testing.T) {
	readers := map[string]struct {
		recognizes func(string) bool
		texts      []string
	}{
		"IsLeftToKarpenter": {IsLeftToKarpenter, []string{LeftToKarpenter("s")}},
		"RanOutOfTime": {RanOutOfTime, []string{
			RequestTimedOut(time.Minute, ""), RequestPaused("", time.Minute), BookingExpired(1, 2, time.Minute), RetriesNote(1, 3), LastBookingExpired(3),
		}},
	}
	for name, reader := range readers {
		for owner, other := range readers {
			for _, text := range other.texts {
				if got := reader.recognizes("before " + text + " after"); got != (name == owner) {
					t.Errorf("%s(%q) = %t", name, text, got)
				}
			}
		}
	}
}
