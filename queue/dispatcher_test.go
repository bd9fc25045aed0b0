package queue

import (
	"errors"
	"testing"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// Run makes one pass for an added key. That pass may only start the entries of the last read.
func TestAKeyThatIsAddedBetweenTwoReadsDoesNotWaitForThePoll(t *testing.T) {
	storage, err := blobstore.Open(t.Context(), "mem://")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = storage.Close() }()
	p := newWorld(t, storage.Lossy()).start("only", storage.Lossy())
	var started []func()
	p.dispatcher.Start = func(work func()) { started = append(started, work) }
	for _, key := range []string{"a", "b", "c"} {
		if key == "c" { // the last read has listed a again, as its work had not begun
			for _, work := range started {
				work()
			}
			p.dispatcher.Start = func(work func()) { work() }
		}
		if err := p.queue.Add(t.Context(), Item{Key: key}); err != nil {
			t.Fatal(err)
		}
		next, err := p.dispatcher.Pass(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if key == "c" && p.done[key] == 0 && (next.IsZero() || next.Sub(p.clock.Now()) > minPause) {
			t.Errorf("the next pass is at %v, want it within %s", next, minPause)
		}
	}
}

// An Add writes its entry first. A dispatcher may claim that entry before the Add writes the marker.
func TestALateMarkerIsDeleted(t *testing.T) {
	for at, reached := 1, true; reached; at++ {
		storage, err := blobstore.Open(t.Context(), "mem://")
		if err != nil {
			t.Fatal(err)
		}
		w := newWorld(t, storage)
		requests := 0
		adder := In(storage, w.clock)
		name := adder.entryOf(Item{Key: "plain"}).name()
		marker := queuedPrefix + "plain"
		if err := storage.Write(t.Context(), name, nil); err != nil {
			t.Fatal(err)
		}
		p := w.start("d", faulty{storage, func(apply func() error) error {
			requests++
			if requests == at {
				if err := errors.Join(storage.Create(t.Context(), marker, []byte(name)), adder.deleteStaleMarker(t.Context(), name, marker)); err != nil {
					t.Error(err)
				}
			}
			return apply()
		}})
		p.work(nil) // it fails if an object is left
		reached = requests >= at
		_ = storage.Close()
	}
}
