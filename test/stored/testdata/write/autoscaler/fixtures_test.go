package autoscaler

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"

	"github.com/drover-sh/drover/autoscaler/provider"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFixture(t *testing.T, name string, data []byte) {
	path := filepath.Join(os.Getenv("FIXTURES"), name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, data, 0o644))
}

func TestWriteFixturesOfTheState(t *testing.T) {
	directory, err := OpenStore(t.Context(), "file://"+filepath.Join(os.Getenv("FIXTURES"), "state", "directory"))
	must(t, err)
	play(t, directory)
	must(t, directory.Close())

	bucket := memblob.OpenBucket(nil)
	play(t, NewStore(bucket))
	writeBucket(t, filepath.Join("state", "bucket"), bucket)
}

func writeBucket(t *testing.T, dir string, bucket *blob.Bucket) {
	for objects := bucket.List(nil); ; {
		o, err := objects.Next(t.Context())
		if errors.Is(err, io.EOF) {
			return
		}
		must(t, err)
		data, err := bucket.ReadAll(t.Context(), o.Key)
		must(t, err)
		writeFixture(t, filepath.Join(dir, o.Key), data)
	}
}

// play runs the autoscaler until each cluster is in the situation that it is named after.
func play(t *testing.T, store Store) {
	w := newWorld(t, testPolicy(), offering("small", 16, 1, map[string]int32{"a": 100}))
	w.store = store
	w.wrap = func(p provider.Interface) provider.Interface { return refusing{p} }
	w.cloud.Fail = func(r provider.Request) string {
		return map[string]string{"failed": "no such image"}[r.Cluster]
	}
	w.start()

	w.demand("steady", cpuNeed(12, 18), cpuNeed(2, 36))
	w.demand("draining", cpuNeed(16, 4))
	w.operator("draining").slow = true
	w.advance(time.Minute)
	w.demand("draining", cpuNeed(16, 3))
	w.advance(time.Minute)
	playRelease(w)

	w.cloud.Latency = time.Hour
	w.demand("launching 1%", cpuNeed(8, 6))
	w.demand("refused", cpuNeed(16, 1))
	w.advance(time.Second)
	w.demand("refused", cpuNeed(8, 2)) // the record is saved again, now with the refusal
	w.advance(time.Second)
	w.cloud.Latency = 0
	w.demand("failed", cpuNeed(16, 1))
	w.advance(2 * time.Second)

	w.want("steady", map[MachineState]int{Active: 18})
	w.want("draining", map[MachineState]int{Active: 3, Reclaiming: 1})
	w.want("failed", map[MachineState]int{Failed: 1})
	w.want("launching 1%", map[MachineState]int{Requested: 3})
	w.want("refused", map[MachineState]int{Requested: 1})
}

// refusing refuses the launches of the cluster "refused".
type refusing struct{ provider.Interface }

var errRefused = errors.New("too many requests")
