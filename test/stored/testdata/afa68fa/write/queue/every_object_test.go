package queue

import (
	"context"
	"errors"
	"iter"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/objects"
	"github.com/drover-sh/drover/sharding"
)

// everyObject returns a queue with each kind of object, by name, as a dispatcher leaves it that is killed during a call.
// test/stored/write.sh runs it with the code of a release.
func everyObject(t *testing.T) map[string][]byte {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	bucket, err := objects.Open(t.Context(), "mem://")
	check(err)
	defer bucket.Close()
	w, files := newWorld(t, bucket), map[string][]byte{}
	p := w.start("first", bucket)
	add := func(items ...Item) {
		for _, item := range items {
			check(p.queue.Add(t.Context(), item))
		}
	}
	p.dispatcher.Reconciler = Func(func(ctx context.Context, r Request) (Result, error) {
		switch r.Key {
		case "dead":
			return Result{}, Permanent(errors.New("never"))
		case "failed":
			return Result{}, errors.New("not yet")
		case "claimed":
			add(Item{Key: "normal"}, Item{Key: "east/a b.json", Priority: High},
				Item{Key: "later", Priority: Low, NotBefore: w.clock.Now().Add(time.Hour)})
			for name, err := range bucket.List(ctx, "", 0) {
				check(err)
				files[name], _, err = bucket.Read(ctx, name)
				check(err)
			}
		}
		return Result{}, nil
	})
	resync := Resync{Queue: p.queue, Name: "all", When: sharding.Resync{Period: time.Hour},
		Keys: func(context.Context) iter.Seq2[string, error] { return func(func(string, error) bool) {} }}
	check(resync.Once(t.Context()))
	for _, item := range []Item{{Key: "dead", Priority: High}, {Key: "failed"}, {Key: "claimed"}} {
		add(item)
		_, err = p.dispatcher.Pass(t.Context())
		check(err)
	}
	return files
}
