package queue

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"time"

	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// Queue is a durable queue of keys. Several processes can use it at the same time, unless it is in a directory.
type Queue struct {
	bucket bucket
	clock  clock.Clock
	// added signals to the dispatcher of this process that a key was added.
	added chan struct{}
}

// bucket is a blobstore.Bucket, or one with faults in tests.
type bucket interface {
	Read(ctx context.Context, key string) ([]byte, bool, error)
	Exists(ctx context.Context, key string) (bool, error)
	Write(ctx context.Context, key string, data []byte) error
	Create(ctx context.Context, key string, data []byte) error
	Delete(ctx context.Context, key string) error
	List(ctx context.Context, prefix string, first int) iter.Seq2[string, error]
	ListBefore(ctx context.Context, prefix, end string, first int) iter.Seq2[string, error]
	Close() error
}

// Open returns the queue in the bucket with a gocloud.dev/blob URL. A missing directory, as in file:///var/lib/queue, is created. Other
// URLs need an import of the driver, for example gocloud.dev/blob/s3blob.
func Open(ctx context.Context, address string) (*Queue, error) {
	bucket, err := blobstore.Open(ctx, address)
	if err != nil {
		return nil, err
	}
	return In(bucket, clock.RealClock{}), nil
}

// In returns the queue in a blobstore.Bucket.
func In(b bucket, c clock.Clock) *Queue {
	return &Queue{bucket: b, clock: c, added: make(chan struct{}, 1)}
}

// Close closes the bucket.
func (q *Queue) Close() error { return q.bucket.Close() }

// Item is a key to be added.
type Item struct {
	// Key is any text of up to 216 bytes, escaped as in a URL.
	Key string
	// Priority is Normal by default.
	Priority Priority
	// NotBefore is when the key is due; zero is now. The clocks of all hosts have to be synchronized.
	NotBefore time.Time
}

func (i Item) check() error {
	if err := checkKey(i.Key); err != nil {
		return err
	}
	if i.Priority < Low || i.Priority > High {
		return fmt.Errorf("key %q: priority: %d: must be Low, Normal or High", i.Key, i.Priority)
	}
	return nil
}

// Add queues a key. After Add has returned, the key is stored, and will be reconciled at least once.
func (q *Queue) Add(ctx context.Context, item Item) error {
	if err := item.check(); err != nil {
		return err
	}
	return q.add(ctx, q.entryOf(item))
}

func (q *Queue) entryOf(item Item) entry {
	notBefore := q.clock.Now()
	if item.NotBefore.After(notBefore) {
		notBefore = item.NotBefore
	}
	return newEntry(item.Key, item.Priority, notBefore, 0)
}

// add queues an entry. If the key has one that does not cover it, a merged entry replaces both. After an error, add may be called again
// with the same entry.
func (q *Queue) add(ctx context.Context, e entry) error {
	marker := queuedPrefix + escape(e.key)
	for {
		old, marked, err := q.currentEntry(ctx, marker)
		if err != nil {
			return err
		}
		if old != nil && old.covers(e) {
			return nil
		}
		next := e
		if old != nil {
			next = old.merge(e)
		}
		// The entry is written before the marker. In between, the key may be queued twice, but it cannot be lost.
		name := next.name()
		if err := q.bucket.Write(ctx, name, nil); err != nil {
			return err
		}
		if marked {
			err = q.bucket.Write(ctx, marker, []byte(name))
		} else {
			err = q.bucket.Create(ctx, marker, []byte(name))
		}
		if errors.Is(err, blobstore.ErrExists) { // another call added the key at the same time
			if err := q.bucket.Delete(ctx, name); err != nil {
				return err
			}
			continue
		}
		if err == nil && old != nil {
			err = q.bucket.Delete(ctx, old.name())
		}
		if err == nil {
			err = q.deleteStaleMarker(ctx, name, marker)
		}
		signal(q.added)
		return err
	}
}

// deleteStaleMarker deletes a marker that was written after a dispatcher had claimed the entry.
func (q *Queue) deleteStaleMarker(ctx context.Context, name, marker string) error {
	if waits, err := q.bucket.Exists(ctx, name); err != nil || waits {
		return err
	}
	return q.bucket.Delete(ctx, marker)
}

// currentEntry returns the entry of a marker, nil if it is not queued any more, and whether the marker exists.
func (q *Queue) currentEntry(ctx context.Context, marker string) (*entry, bool, error) {
	name, marked, err := q.bucket.Read(ctx, marker)
	if err != nil || !marked {
		return nil, false, err
	}
	e, err := parseEntry(string(name))
	if err != nil {
		return nil, true, nil //nolint:nilerr // it is replaced
	}
	waits, err := q.bucket.Exists(ctx, e.name())
	if err != nil || !waits {
		return nil, true, err
	}
	return &e, true, nil
}

// DeadLetter is a key that is not retried.
type DeadLetter struct {
	Key      string    `json:"key"`
	Priority Priority  `json:"priority"`
	Attempts int       `json:"attempts"`
	Time     time.Time `json:"time"`
	// Error is that of the last attempt.
	Error string `json:"error"`
}

// DeadLetters returns the dead letters. To retry one, Add its key: the dead letter is deleted when the Reconciler succeeds.
func (q *Queue) DeadLetters(ctx context.Context) iter.Seq2[DeadLetter, error] {
	return func(yield func(DeadLetter, error) bool) {
		for name, err := range q.bucket.List(ctx, deadPrefix, 0) {
			var data []byte
			var letter DeadLetter
			exists := err == nil
			if exists {
				data, exists, err = q.bucket.Read(ctx, name)
			}
			if exists && err == nil {
				err = json.Unmarshal(data, &letter)
			}
			if (exists || err != nil) && !yield(letter, err) {
				return
			}
		}
	}
}

// Forget deletes a dead letter.
func (q *Queue) Forget(ctx context.Context, key string) error {
	return q.bucket.Delete(ctx, deadPrefix+escape(key))
}
