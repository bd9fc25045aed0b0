// Package store saves the state of the autoscaler in a directory or in object storage. It never decides what to save.
//
// Start reading at Store, then Store.write and Store.commit. The commands of an operator, which run beside the autoscaler, begin at Maintenance.
//
// # Objects
//
//	v1/machines/<cluster>.json    the record: the cluster's machines with their plans, and the removals of its nodes
//	v1/rollups/<cluster>.json     the cluster's last roll-up, without its survey. So after a restart, plans wait for the next survey
//	<cluster>/base-….json         in these two folders: the base of a large record or roll-up
//	v1/replicas/<replica>.json    with sharding: the stock that a replica uses
//	v1/contacts/<replica>.json    when each cluster has last reported
//	v1/forgotten/<cluster>.json   the mark of a forgotten cluster, until the autoscaler and its provider have followed
//	queue/                        the queue of provider calls. With a standby it is in memory, and the next leader derives the calls from the records
//	drover-move-in-progress       in the target of a move that is not complete: the URL of the source
//	drover-moved-to               in the source of a move: the URL of the target. It keeps a rollback from starting with an old state
//
// In a bucket and in the API server, a record or roll-up is named <cluster>/<number of the save>.json: see names.go.
//
// # A large state is stored as changes to a base
//
// From 256 KiB on, a record and a roll-up are each two objects. The base is a complete JSON text, with a line for each machine or need. The object
// under the usual name lists the lines that are still valid, and has the text of all others. Each save replaces that object. Once the saves have
// written as many bytes as the base has, the store writes a new base.
//
// So one write still decides what the state is, and a crash leaves no mixture. A log of changes, or a part for each machine, would take many
// requests. The cost is that each save repeats the changes since the base, so its size grows with the square root of the cluster's size.
// With 5,000 machines and a state of 4.7 MB, the change of one pod stores 101 KB on average, new bases included:
//
//	go test ./internal/autoscaler/store -run '^$' -bench OnePod -benchtime 400x
package store

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/url"
	"slices"
	"sync"

	"gocloud.dev/blob"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/base/blobstore"
	"github.com/drover-sh/drover/queue"
)

// ErrLost is returned by a save if another process has loaded the cluster later.
var ErrLost = errors.New("another process has taken the cluster over")

// Concurrency bounds concurrent reads and writes.
const Concurrency = 64

// Store keeps the state of the autoscaler in a directory, or in object storage that gocloud.dev/blob supports. Each save replaces an object
// completely or does not change it.
type Store struct {
	bucket *blobstore.Bucket
	// state is the bucket for records and roll-ups. Tests add faults to it.
	state stateBucket
	// largeSize is the constant of that name, except in tests.
	largeSize int
	// writer identifies this process in the objects that it writes.
	writer string

	mu sync.Mutex
	// objects are by version 0.
	objects map[stored]*object
}

// stateBucket is a *blobstore.Bucket.
type stateBucket interface {
	Read(ctx context.Context, key string) (data []byte, exists bool, err error)
	Write(ctx context.Context, key string, data []byte) error
	Create(ctx context.Context, key string, data []byte) error
	Delete(ctx context.Context, key string) error
	List(ctx context.Context, prefix string, first int) iter.Seq2[string, error]
	Shared() bool
}

// Open opens the store at a gocloud.dev/blob URL. The directory of a file URL is created if necessary. Only one process
// can use it at a time, and saved objects survive a power failure.
func Open(ctx context.Context, address string) (*Store, error) {
	bucket, err := blobstore.Open(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("state store: %w", err)
	}
	return newStore(bucket), nil
}

// New returns a store in bucket.
func New(bucket *blob.Bucket) *Store { return newStore(blobstore.New(bucket)) }

func newStore(bucket *blobstore.Bucket) *Store {
	return &Store{bucket: bucket, state: bucket, largeSize: largeSize, writer: rand.Text(), objects: map[stored]*object{}}
}

// SaveShare replaces the share of a replica.
func (s *Store) SaveShare(ctx context.Context, share engine.Share) error {
	data, err := json.Marshal(share)
	if err != nil {
		return fmt.Errorf("encoding the share of replica %q: %w", share.Replica, err)
	}
	return s.bucket.Write(ctx, sharePrefix+url.PathEscape(share.Replica)+objectSuffix, data)
}

// Shares returns the shares of all replicas.
func (s *Store) Shares(ctx context.Context) (shares []engine.Share, err error) {
	for key, err := range s.bucket.List(ctx, sharePrefix, 0) {
		if err != nil {
			return nil, err
		}
		data, exists, err := s.bucket.Read(ctx, key)
		if err != nil {
			return nil, err
		}
		var share engine.Share
		if !exists {
			continue
		}
		if err := json.Unmarshal(data, &share); err != nil {
			return nil, fmt.Errorf("object %s: %w", key, err)
		}
		shares = append(shares, share)
	}
	return shares, nil
}

// Queue returns a queue for provider calls in the same bucket. Items that are lost in a power failure are added again by the next lists of
// machines.
func (s *Store) Queue(c clock.Clock) *queue.Queue {
	return queue.In(s.bucket.Sub("queue/").Lossy(), c)
}

// Close closes the bucket, so that another process can use its directory.
func (s *Store) Close() error { return s.bucket.Close() }

// object is what a process knows of a cluster's record or roll-up.
type object struct {
	mu sync.Mutex
	// stored is the latest known version.
	stored
	// large is false if the object is complete, and has less than largeSize.
	large bool
	// base is nil if the next save cannot use one.
	base *base
}

func (s *Store) object(prefix, cluster string) *object {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := stored{prefix: prefix, cluster: cluster}
	if s.objects[name] == nil {
		s.objects[name] = &object{stored: name}
	}
	return s.objects[name]
}

func (s *Store) allObjects() []*object {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.objects))
}

// FreeMemory frees what the store keeps for the clusters for which gone returns true. It does not change what is stored, and it skips
// the clusters that are being saved.
func (s *Store) FreeMemory(gone func(cluster string) bool) {
	for _, o := range s.allObjects() {
		if !o.mu.TryLock() {
			continue
		}
		if o.base != nil && gone(o.cluster) {
			o.base = nil
		}
		o.mu.Unlock()
	}
}
