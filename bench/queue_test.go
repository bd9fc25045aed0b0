package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/base/blobstore"
	"github.com/drover-sh/drover/queue"
)

// BenchmarkParkedKeys measures whether keys that are not due slow down a dispatcher. It compares the time for ten keys in a
// directory with 500 waiting keys, and in one with 500,000. The results are the medians and their ratio.
func BenchmarkParkedKeys(b *testing.B) {
	const rounds = 300
	for b.Loop() {
		few := parked(b, 500)
		many := parked(b, 500_000)
		var durations [2][]time.Duration
		for range rounds {
			for i, pass := range []func() time.Duration{few, many} {
				durations[i] = append(durations[i], pass())
			}
		}
		var medians [2]float64
		for i := range durations {
			slices.Sort(durations[i])
			medians[i] = float64(durations[i][rounds/2].Microseconds())
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(medians[0], "µs-with-500")
		b.ReportMetric(medians[1], "µs-with-500000")
		b.ReportMetric(medians[1]/medians[0], "ratio")
	}
}

// parked returns a function that measures the time for ten keys, in a queue with so many other keys that are due in an hour.
func parked(b *testing.B, keys int) func() time.Duration {
	dir := b.TempDir()
	bucket, err := blobstore.Open(b.Context(), "file://"+dir)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = bucket.Close() })
	q := queue.In(bucket.Lossy(), clock.RealClock{})
	if err := q.Add(b.Context(), queue.Item{Key: "parked-0", NotBefore: time.Now().Add(time.Hour)}); err != nil {
		b.Fatal(err)
	}
	// The other keys are copies of the objects of the first one. Adding them would take many minutes.
	for name, err := range bucket.List(b.Context(), "", 0) {
		if err != nil {
			b.Fatal(err)
		}
		data, _, err := bucket.Read(b.Context(), name)
		if err != nil {
			b.Fatal(err)
		}
		for i := range keys {
			key := fmt.Sprint("parked-", i)
			copied := []byte(strings.Replace(string(data), "parked-0", key, 1))
			if err := os.WriteFile(filepath.Join(dir, strings.Replace(name, "parked-0", key, 1)), copied, 0o600); err != nil {
				b.Fatal(err)
			}
		}
	}
	done := 0
	d := &queue.Dispatcher{Queue: q, Start: func(work func()) { work() },
		Reconciler: queue.Func(func(context.Context, queue.Request) (queue.Result, error) {
			done++
			return queue.Result{}, nil
		})}
	return func() time.Duration {
		for i := range 10 {
			if err := q.Add(b.Context(), queue.Item{Key: fmt.Sprint("due-", i)}); err != nil {
				b.Fatal(err)
			}
		}
		done = 0
		begin := time.Now()
		if _, err := d.Pass(b.Context()); err != nil || done != 10 {
			b.Fatalf("processed %d keys, want 10: %v", done, err)
		}
		return time.Since(begin)
	}
}
