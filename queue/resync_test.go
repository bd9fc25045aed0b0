package queue

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// day returns a Resync of some keys with a period of 24 hours and ticks of 15 minutes.
type day struct {
	*testing.T
	bucket *blobstore.Bucket
	clock  *clocktesting.FakeClock
	keys   int
	added  map[string]int
}

func newDay(t *testing.T, keys int) *day {
	bucket, err := blobstore.Open(t.Context(), "mem://")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	return &day{t, bucket, clocktesting.NewFakeClock(time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)), keys, map[string]int{}}
}

// tick runs one tick, as after a restart, processes all due keys, and returns their number.
func (d *day) tick() int {
	d.Helper()
	r := Resync{Queue: In(d.bucket, d.clock), Name: "all", When: Schedule{Period: 24 * time.Hour},
		Keys: func(context.Context) iter.Seq2[string, error] {
			return func(yield func(string, error) bool) {
				for i := range d.keys {
					if !yield(fmt.Sprint("key-", i), nil) {
						return
					}
				}
			}
		}}
	if err := r.Once(d.Context()); err != nil {
		d.Fatal(err)
	}
	count := 0
	for name, err := range d.bucket.List(d.Context(), "", 0) {
		if err != nil {
			d.Fatal(err)
		}
		if strings.HasPrefix(name, resyncPrefix) {
			continue
		}
		if e, err := parseEntry(name); err == nil {
			count++
			d.added[e.key]++
			if wait := e.notBefore.Sub(d.clock.Now()); wait >= 15*time.Minute || e.priority != Low {
				d.Errorf("%s is due in %s with priority %s, want less than a tick and Low", e.key, wait, e.priority)
			}
		}
		if err := d.bucket.Delete(d.Context(), name); err != nil {
			d.Fatal(err)
		}
	}
	return count
}

func TestResyncAddsEveryKeyOnceInAPeriod(t *testing.T) {
	d := newDay(t, 5000)
	missed := 0
	for tick := range 96 {
		if tick == 40 { // the next tick adds the missing keys
			missed = 1
		} else {
			if n := d.tick(); n < 20*(1+missed) || n > 90*(1+missed) {
				t.Errorf("tick %d adds %d keys, want about %d", tick, n, 52*(1+missed))
			}
			missed = 0
			if n := d.tick(); n != 0 {
				t.Errorf("a restart after tick %d adds %d keys", tick, n)
			}
		}
		d.clock.Step(15 * time.Minute)
	}
	for key, n := range d.added {
		if n != 1 {
			t.Errorf("%s was added %d times", key, n)
		}
	}
	if len(d.added) != d.keys {
		t.Errorf("%d keys were added, want %d", len(d.added), d.keys)
	}
}

// Package sharding tests a whole period with as many keys.
func TestResyncAddsATicksShareOfManyKeys(t *testing.T) {
	if n := newDay(t, 500_000).tick(); n < 4900 || n > 5500 {
		t.Errorf("%d keys were added, want about 5200", n)
	}
}
