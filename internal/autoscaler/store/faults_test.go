package store

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"testing"

	"gocloud.dev/blob/memblob"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/base/blobstore"
)

// watchedBucket passes each request through a function. data is nil unless the request writes.
type watchedBucket struct {
	*blobstore.Bucket
	request func(data []byte, do func() error) error
}

func (b watchedBucket) Read(ctx context.Context, key string) (data []byte, exists bool, err error) {
	err = b.request(nil, func() (err error) {
		data, exists, err = b.Bucket.Read(ctx, key)
		return err
	})
	return data, exists, err
}

func (b watchedBucket) Write(ctx context.Context, key string, data []byte) error {
	return b.request(data, func() error { return b.Bucket.Write(ctx, key, data) })
}

func (b watchedBucket) Create(ctx context.Context, key string, data []byte) error {
	return b.request(data, func() error { return b.Bucket.Create(ctx, key, data) })
}

func (b watchedBucket) Delete(ctx context.Context, key string) error {
	return b.request(nil, func() error { return b.Bucket.Delete(ctx, key) })
}

func (b watchedBucket) List(ctx context.Context, prefix string, first int) iter.Seq2[string, error] {
	if err := b.request(nil, func() error { return nil }); err != nil {
		return func(yield func(string, error) bool) { yield("", err) }
	}
	return b.Bucket.List(ctx, prefix, first)
}

func (b watchedBucket) store() *Store {
	s := newStore(b.Bucket)
	s.state = b
	return s
}

// eachBucket runs a test with object storage and with a directory.
func eachBucket(t *testing.T, name string, test func(*testing.T, *blobstore.Bucket)) {
	t.Run(name+"bucket", func(t *testing.T) {
		b := blobstore.New(memblob.OpenBucket(nil))
		defer func() { _ = b.Close() }()
		test(t, b)
	})
	t.Run(name+"directory", func(t *testing.T) {
		b, err := blobstore.Open(t.Context(), "file://"+t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = b.Close() }()
		test(t, b.Lossy())
	})
}

// smallSize makes a few machines a large record.
const smallSize = 2000

func smallStore(b *blobstore.Bucket) *Store {
	s := newStore(b)
	s.largeSize = smallSize
	return s
}

func keys(t *testing.T, b *blobstore.Bucket) (all []string) {
	t.Helper()
	for key, err := range b.List(t.Context(), "v1/", 0) {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, key)
	}
	return all
}

var errFault = errors.New("a fault of the test")

// history is a random sequence of saves, faults and takeovers of the cluster's record or of its roll-up.
type history struct {
	*cluster
	t      *testing.T
	bucket *blobstore.Bucket
	prefix string
	owner  *process
	// possible are the state that was last acknowledged or loaded, and those whose save has begun since.
	possible []string
	// interrupting: one process acts between two requests of another one. calm: there are no faults.
	interrupting, calm bool
}

type process struct {
	*Store
	crashed bool
	// meanwhile may be called between two of its requests.
	meanwhile func()
}

// start returns a process whose requests may fail before or after their effect, and that may crash at each of them.
func (h *history) start() *process {
	p := &process{}
	p.Store = smallStore(h.bucket)
	p.state = watchedBucket{h.bucket, func(_ []byte, do func() error) error {
		if h.calm {
			return do()
		}
		if h.bucket.Shared() && !h.interrupting && h.random.IntN(15) == 0 {
			h.interrupting = true
			p.meanwhile()
			h.interrupting = false
		}
		fault := h.random.IntN(60)
		p.crashed = p.crashed || fault == 0
		if p.crashed || fault == 1 {
			return errFault
		}
		err := do()
		if fault <= 3 {
			return errFault
		}
		return err
	}}
	return p
}

// load returns the text of the state; false if the process has not got the cluster.
func (h *history) load(s *Store) (string, bool) {
	saved, err := s.Load(h.t.Context(), nil)
	if err = errors.Join(err, saved.Corrupt["east"]); errors.Is(err, errFault) {
		return "", false
	}
	if err != nil || len(saved.Records)+len(saved.RollUps) != 1 {
		h.t.Errorf("after %d changes, loaded %d records and %d roll-ups: %v", h.changes, len(saved.Records), len(saved.RollUps), err)
		return "", false
	}
	if h.prefix == recordPrefix {
		return recordText(h.t, saved.Records[0]), true
	}
	return rollUpText(h.t, saved.RollUps[0]), true
}

// takeOver starts processes until one has loaded the cluster. The last owner goes on saving meanwhile.
func (h *history) takeOver() {
	for !h.t.Failed() {
		last := h.owner
		next := h.start()
		next.meanwhile = func() { h.saveSeveral(last) }
		text, loaded := h.load(next.Store)
		if !loaded {
			continue
		}
		if !slices.Contains(h.possible, text) {
			h.t.Errorf("after %d changes, loaded a state that is neither the acknowledged one nor a later one:\n%q", h.changes, text)
		}
		h.owner = next
		h.possible = []string{text}
		next.meanwhile = func() {
			h.takeOver()
			h.saveSeveral(h.owner)
		}
		return
	}
}

func (h *history) saveSeveral(p *process) {
	if h.t.Failed() { // a takeover has failed, so p may be the process that is being interrupted
		return
	}
	for range h.random.IntN(5) {
		_ = h.save(p)
	}
}

func (h *history) save(p *process) error {
	h.change()
	var text string
	var save func() error
	if h.prefix == recordPrefix {
		r := h.record()
		text = recordText(h.t, r)
		save = func() error { return p.SaveRecord(h.t.Context(), r) }
	} else {
		r := h.rollUp()
		text = rollUpText(h.t, r)
		save = func() error { return p.SaveRollUp(h.t.Context(), r) }
	}
	wasOwner := p == h.owner
	if wasOwner {
		h.possible = append(h.possible, text)
	}
	err := save()
	switch {
	case err != nil && !errors.Is(err, errFault) && !errors.Is(err, ErrLost):
		h.t.Errorf("after %d changes: %v", h.changes, err)
	case err == nil && !wasOwner:
		h.t.Errorf("after %d changes, an earlier owner has saved the cluster", h.changes)
	case err == nil && p == h.owner:
		h.possible = []string{text}
	}
	return err
}

// check reads the state without a takeover.
func (h *history) check() {
	last, err := newStore(h.bucket).last(h.t.Context(), h.prefix, nil)
	if err != nil {
		h.t.Fatal(err)
	}
	found, err := newStore(h.bucket).read(h.t.Context(), last["east"])
	if err != nil {
		h.t.Fatalf("after %d changes: %v", h.changes, err)
	}
	var text string
	if h.prefix == recordPrefix {
		text = recordText(h.t, must(checkpoint.Decode("east", found.text)))
	} else {
		text = rollUpText(h.t, must(DecodeRollUp("east", found.text)))
	}
	if !slices.Contains(h.possible, text) {
		h.t.Fatalf("after %d changes, the state is neither the acknowledged one nor a later one:\n%s", h.changes, found.text)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (h *history) step() {
	switch p := h.owner; h.random.IntN(30) {
	case 0:
		h.takeOver()
	case 1:
		h.takeOver()
		if h.bucket.Shared() {
			h.interrupting = true
			h.saveSeveral(h.owner)
			h.saveSeveral(p)
			h.interrupting = false
		}
	case 2:
		p.FreeMemory(func(string) bool { return true })
	default:
		if err := h.save(p); errors.Is(err, ErrLost) || p.crashed {
			h.takeOver()
		}
	}
	h.check()
}

func TestAfterAnyFaultsTheStateIsTheAcknowledgedOneOrALaterOne(t *testing.T) {
	for seed := range uint64(8) {
		eachBucket(t, fmt.Sprintf("seed %d ", seed), func(t *testing.T, b *blobstore.Bucket) {
			h := &history{cluster: newCluster(seed, 12, 15, 2), t: t, bucket: b, prefix: []string{recordPrefix, rollUpPrefix}[seed%2], calm: true}
			h.owner = h.start()
			if err := h.save(h.owner); err != nil {
				t.Fatal(err)
			}
			h.takeOver()
			h.calm = false
			for i := 0; i < 150 && !t.Failed(); i++ {
				h.step()
			}
			h.calm = true
			h.takeOver()
			for range 2 {
				if err := h.save(h.owner); err != nil {
					t.Fatal(err)
				}
			}
			if left := keys(t, b); len(left) > 2 {
				t.Errorf("got the objects %v, want only the state and its base", left)
			}
		})
	}
}
