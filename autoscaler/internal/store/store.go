// Package store saves the state of the autoscaler in a directory or in object storage. It never decides what to save.
//
// Start reading at Store, then BlobStore.save.
package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"gocloud.dev/blob"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/encoding/protojson"
	"k8s.io/utils/clock"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/message"
	"github.com/drover-sh/drover/autoscaler/internal/engine/record"
	"github.com/drover-sh/drover/capacity/wire"
	"github.com/drover-sh/drover/internal/base/blobstore"
	"github.com/drover-sh/drover/queue"
)

// Store stores the engine's records. Each save replaces an object completely or does not change it.
type Store interface {
	// Load reads the state of the clusters for which own returns true (nil: all), and prevents earlier owners from saving them.
	Load(ctx context.Context, own func(cluster string) bool) (engine.Saved, error)
	// SaveRollUp and SaveRecord return an error that wraps ErrLost if another process has loaded or saved the cluster since.
	SaveRollUp(ctx context.Context, r *message.RollUp) error
	SaveRecord(ctx context.Context, r *record.Record) error
	// SaveShare and Shares exchange the shares of replicas.
	SaveShare(ctx context.Context, s engine.Share) error
	Shares(ctx context.Context) ([]engine.Share, error)
	// Queue returns the queue of provider calls and lists.
	Queue(c clock.Clock) *queue.Queue
}

// ErrLost is returned by a Store if another process has loaded the cluster later.
var ErrLost = errors.New("another process has taken the cluster over")

// The store has one roll-up and one record for each cluster. In a directory, which only one process uses, these are
// <cluster>.json. In object storage each save creates a new object <cluster>/<version>.json and deletes the previous one. An
// object is created only if its name does not exist, so if two processes save the same version, one fails.
const (
	rollUpPrefix = "v1/rollups/"
	recordPrefix = "v1/machines/"
	sharePrefix  = "v1/replicas/"
	objectSuffix = ".json"
)

// Concurrency bounds concurrent reads and writes.
const Concurrency = 64

// BlobStore is a Store in a directory or in object storage that gocloud.dev/blob supports.
type BlobStore struct {
	bucket *blobstore.Bucket
	// writer identifies this process in the objects that it writes.
	writer string

	mu sync.Mutex
	// versions are the latest known versions, by prefix and cluster.
	versions map[string]int64
}

var _ Store = &BlobStore{}

// Open opens the store at a gocloud.dev/blob URL. The directory of a file URL is created if necessary. Only one process
// can use it at a time, and saved objects survive a power failure.
func Open(ctx context.Context, address string) (*BlobStore, error) {
	bucket, err := blobstore.Open(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("state store: %w", err)
	}
	return newStore(bucket), nil
}

// New returns a store in bucket.
func New(bucket *blob.Bucket) *BlobStore { return newStore(blobstore.New(bucket)) }

func newStore(bucket *blobstore.Bucket) *BlobStore {
	return &BlobStore{bucket: bucket, writer: rand.Text(), versions: map[string]int64{}}
}

// SaveShare implements Store.
func (s *BlobStore) SaveShare(ctx context.Context, share engine.Share) error {
	data, err := json.Marshal(share)
	if err != nil {
		return fmt.Errorf("encoding the share of replica %q: %w", share.Replica, err)
	}
	return s.bucket.Write(ctx, sharePrefix+url.PathEscape(share.Replica)+objectSuffix, data)
}

// Shares implements Store.
func (s *BlobStore) Shares(ctx context.Context) (shares []engine.Share, err error) {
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

// Queue implements Store. Items that are lost in a power failure are added again by the next lists of machines.
func (s *BlobStore) Queue(c clock.Clock) *queue.Queue {
	return queue.In(s.bucket.Sub("queue/").Lossy(), c)
}

// Close closes the bucket, so that another process can use its directory.
func (s *BlobStore) Close() error { return s.bucket.Close() }

// stored is an object of the store.
type stored struct {
	prefix, cluster string
	version         int64
}

func (o stored) key() string {
	if o.version == 0 {
		return o.prefix + url.PathEscape(o.cluster) + objectSuffix
	}
	return fmt.Sprintf("%s%s/%012d%s", o.prefix, url.PathEscape(o.cluster), o.version, objectSuffix)
}

// parseStored parses an object's name. It returns false for other objects.
func parseStored(prefix, key string) (o stored, ok bool) {
	name, ok := strings.CutSuffix(strings.TrimPrefix(key, prefix), objectSuffix)
	name, version, versioned := strings.Cut(name, "/")
	cluster, err := url.PathUnescape(name)
	o = stored{prefix: prefix, cluster: cluster}
	if versioned && err == nil {
		o.version, err = strconv.ParseInt(version, 10, 64)
	}
	return o, ok && err == nil && o.key() == key
}

// Load implements Store. Saved.Corrupt has the clusters with an unreadable object.
func (s *BlobStore) Load(ctx context.Context, own func(cluster string) bool) (saved engine.Saved, err error) {
	saved.Corrupt, saved.Own = map[string]error{}, own
	if saved.RollUps, err = load(ctx, s, rollUpPrefix, own, saved.Corrupt, DecodeRollUp); err != nil {
		return engine.Saved{}, err
	}
	if saved.Records, err = load(ctx, s, recordPrefix, own, saved.Corrupt, record.Decode); err != nil {
		return engine.Saved{}, err
	}
	return saved, nil
}

func load[T any](ctx context.Context, s *BlobStore, prefix string, own func(string) bool, corrupt map[string]error,
	decode func(cluster string, data []byte) (T, error)) (out []T, err error) {
	last, err := s.last(ctx, prefix, prefix, own)
	if err != nil {
		return nil, err
	}
	clusters := slices.Sorted(maps.Keys(last))
	records, errs := make([]T, len(clusters)), make([]error, len(clusters))
	var takes errgroup.Group
	takes.SetLimit(Concurrency)
	for i, cluster := range clusters {
		takes.Go(func() error {
			records[i], errs[i] = takeOver(ctx, s, last[cluster], decode)
			return nil
		})
	}
	_ = takes.Wait()
	for i, cluster := range clusters {
		switch err := errs[i]; {
		case err == nil:
			out = append(out, records[i])
		case !errors.Is(err, ErrLost): // ErrLost: another process owns the cluster
			corrupt[cluster] = fmt.Errorf("state object %s cannot be read, restore or remove it: %w", last[cluster].key(), err)
		}
	}
	return out, ctx.Err()
}

// last returns the latest versions with a prefix, by cluster.
func (s *BlobStore) last(ctx context.Context, prefix, part string, own func(string) bool) (map[string]stored, error) {
	last := map[string]stored{}
	for key, err := range s.bucket.List(ctx, part, 0) {
		if err != nil {
			return nil, err
		}
		if o, is := parseStored(prefix, key); is && (own == nil || own(o.cluster)) && o.version >= last[o.cluster].version {
			last[o.cluster] = o
		}
	}
	return last, nil
}

// takeOver reads an object. If other processes may use the store, it also saves the object again, so that the process that
// has saved it before can no longer save the cluster.
func takeOver[T any](ctx context.Context, s *BlobStore, o stored, decode func(cluster string, data []byte) (T, error)) (record T, err error) {
	for {
		data, exists, err := s.bucket.Read(ctx, o.key())
		if err != nil {
			return record, err
		}
		if exists {
			if record, err = decode(o.cluster, data); err != nil {
				return record, err
			}
			s.setVersion(o)
			if s.bucket.Shared() || o.version > 0 {
				err = s.save(ctx, o.prefix, o.cluster, data)
			}
			if err == nil && !s.bucket.Shared() && o.version > 0 { // the object was copied from object storage
				err = s.bucket.Delete(ctx, o.key())
			}
			if !errors.Is(err, ErrLost) {
				return record, err
			}
		}
		// The owner has saved a later version.
		last, err := s.last(ctx, o.prefix, o.prefix+url.PathEscape(o.cluster)+"/", nil)
		if err != nil {
			return record, err
		}
		next, exists := last[o.cluster]
		if !exists {
			return record, ErrLost // it was removed
		}
		o = next
	}
}

// SaveRollUp implements Store.
func (s *BlobStore) SaveRollUp(ctx context.Context, r *message.RollUp) error {
	data, err := protojson.Marshal(r.Message)
	if err != nil {
		return fmt.Errorf("encoding the roll-up of cluster %q: %w", r.Cluster, err)
	}
	return s.save(ctx, rollUpPrefix, r.Cluster, data)
}

// SaveRecord implements Store.
func (s *BlobStore) SaveRecord(ctx context.Context, r *record.Record) error {
	data, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encoding the record of cluster %q: %w", r.Cluster, err)
	}
	return s.save(ctx, recordPrefix, r.Cluster, data)
}

// writer matches the field that save adds at the beginning.
var writer = regexp.MustCompile(`^{"writer":"[^"]*",`)

// save replaces an object in a directory. In object storage it creates the next version and deletes the previous one.
func (s *BlobStore) save(ctx context.Context, prefix, cluster string, data []byte) error {
	if !s.bucket.Shared() {
		return s.bucket.Write(ctx, stored{prefix, cluster, 0}.key(), data)
	}
	own := fmt.Appendf(nil, `{"writer":%q,`, s.writer)
	data = slices.Concat(own, bytes.TrimPrefix(writer.ReplaceAll(data, []byte("{")), []byte("{")))
	for {
		before := s.version(prefix, cluster)
		next := before
		next.version++
		err := s.bucket.Create(ctx, next.key(), data)
		if errors.Is(err, blobstore.ErrExists) {
			found, _, err := s.bucket.Read(ctx, next.key())
			if err != nil {
				return err
			}
			if !bytes.HasPrefix(found, own) {
				return fmt.Errorf("cluster %q: %w", cluster, ErrLost)
			}
			s.setVersion(next) // created by an earlier attempt whose response was lost
			continue
		}
		if err == nil {
			err = s.checkLatest(ctx, next)
		}
		if err != nil {
			return err
		}
		s.setVersion(next)
		// If this fails, the object remains, but is never read.
		_ = s.bucket.Delete(ctx, before.key())
		return nil
	}
}

// checkLatest returns ErrLost if there is a later version than the one just created: a later owner may have created and
// deleted an object with the same name.
func (s *BlobStore) checkLatest(ctx context.Context, o stored) error {
	last, err := s.last(ctx, o.prefix, o.prefix+url.PathEscape(o.cluster)+"/", nil)
	if err != nil || last[o.cluster].version <= o.version {
		return err
	}
	_ = s.bucket.Delete(ctx, o.key()) // it is never read
	return fmt.Errorf("cluster %q: %w", o.cluster, ErrLost)
}

func (s *BlobStore) version(prefix, cluster string) stored {
	s.mu.Lock()
	defer s.mu.Unlock()
	return stored{prefix, cluster, s.versions[prefix+cluster]}
}

func (s *BlobStore) setVersion(o stored) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.versions[o.prefix+o.cluster] = o.version
}

// DecodeRollUp reads the stored roll-up of a cluster.
func DecodeRollUp(cluster string, data []byte) (*message.RollUp, error) {
	var stored fleetpb.ClusterCapacityNeeds
	// Ignore unknown fields of later versions: the next roll-up replaces this one anyway.
	if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(data, &stored); err != nil {
		return nil, err
	}
	if stored.GetClusterId() != cluster {
		return nil, fmt.Errorf("clusterId: %q: must be %q", stored.GetClusterId(), cluster)
	}
	if r, err := message.RollUpFromProto(&stored); err == nil {
		return r, nil
	}
	// It was stored by a version with higher limits. The machines of the valid needs keep their plans, and nothing is reclaimed from the
	// cluster before its next roll-up.
	stored.Needs = slices.DeleteFunc(stored.Needs, func(n *fleetpb.CapacityNeed) bool {
		_, err := wire.NeedFromProto(n)
		return err != nil
	})
	stored.Daemons = slices.DeleteFunc(stored.Daemons, func(d *fleetpb.DaemonOverhead) bool {
		_, err := wire.DaemonFromProto(d)
		return err != nil
	})
	if r, err := message.RollUpFromProto(&stored); err == nil {
		return r, nil
	}
	stored.Needs, stored.Daemons, stored.Quotas = nil, nil, nil
	return message.RollUpFromProto(&stored)
}
