package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/base/blobstore"
)

// ErrNotLoaded is wrapped by the errors in Saved.Corrupt that are failed requests, and say nothing about the content of the state.
var ErrNotLoaded = errors.New("a request has failed, and will be repeated")

// checkKey is the object that Check creates and deletes.
const checkKey = "drover-check"

// Check returns an error if the store cannot be loaded or saved. Unlike Load, it takes no cluster from another process.
func (s *Store) Check(ctx context.Context) error {
	if err := s.checkWhole(ctx); err != nil {
		return err
	}
	if _, err := s.last(ctx, recordPrefix, nil); err != nil {
		return err
	}
	err := s.state.Create(ctx, checkKey, []byte("{}"))
	if err != nil && !errors.Is(err, blobstore.ErrExists) { // ErrExists: another process checks at the same time
		return err
	}
	return s.state.Delete(ctx, checkKey)
}

// Load reads the state of the clusters for which own returns true (nil: all), and prevents earlier owners from saving them.
// Saved.Corrupt has the clusters with a damaged object or a failed request.
func (s *Store) Load(ctx context.Context, own func(cluster string) bool) (saved engine.Saved, err error) {
	if err := s.checkWhole(ctx); err != nil {
		return engine.Saved{}, err
	}
	saved.Corrupt = map[string]error{}
	saved.Own = own
	if saved.RollUps, err = load(ctx, s, rollUpPrefix, own, saved.Corrupt, DecodeRollUp); err != nil {
		return engine.Saved{}, err
	}
	if saved.Records, err = load(ctx, s, recordPrefix, own, saved.Corrupt, checkpoint.Decode); err != nil {
		return engine.Saved{}, err
	}
	return saved, nil
}

func load[T any](ctx context.Context, s *Store, prefix string, own func(string) bool, corrupt map[string]error,
	decode func(cluster string, data []byte) (T, error)) (out []T, err error) {
	last, err := s.last(ctx, prefix, own)
	if err != nil {
		return nil, err
	}
	return takeAll(ctx, s, last, corrupt, decode), ctx.Err()
}

// takeAll takes over an object of each cluster, and adds the errors to corrupt.
func takeAll[T any](ctx context.Context, s *Store, last map[string]stored, corrupt map[string]error,
	decode func(cluster string, data []byte) (T, error)) (out []T) {
	clusters := slices.Sorted(maps.Keys(last))
	records := make([]T, len(clusters))
	errs := make([]error, len(clusters))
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
		case errors.Is(err, ErrLost): // another process owns the cluster
		case isDamage(err):
			corrupt[cluster] = damageError(last[cluster], err)
		default:
			corrupt[cluster] = fmt.Errorf("loading the state object %s: %w: %w", last[cluster].key(), ErrNotLoaded, err)
		}
	}
	return out
}

// isDamage reports whether an error is about the content of an object.
func isDamage(err error) bool {
	return errors.Is(err, errNoBase) || errors.As(err, new(blobstore.DamagedError))
}

// damageError has the advice before the cause, as the condition of a CapacityRequest cuts off a long text.
func damageError(o stored, err error) error {
	return fmt.Errorf(`state object %s cannot be read, restore or remove it with "drover-autoscaler state" (docs/operations.md#backups): %w`,
		o.key(), err)
}

// last returns the latest versions with a prefix, by cluster.
func (s *Store) last(ctx context.Context, prefix string, own func(string) bool) (map[string]stored, error) {
	last := map[string]stored{}
	for key, err := range s.state.List(ctx, prefix, 0) {
		if err != nil {
			return nil, err
		}
		if o, is := parseStored(prefix, key); is && (own == nil || own(o.cluster)) && o.version >= last[o.cluster].version {
			last[o.cluster] = o
		}
	}
	return last, nil
}

// takeOver reads the latest version of an object, beginning with a listed one. It returns ErrLost if the object was removed.
func takeOver[T any](ctx context.Context, s *Store, at stored, decode func(cluster string, data []byte) (T, error)) (T, error) {
	for {
		value, err := takeVersion(ctx, s, at, decode)
		if !errors.Is(err, ErrLost) {
			return value, err
		}
		// The owner has saved a later version.
		found, err := s.list(ctx, at)
		if err != nil {
			return value, err
		}
		if len(found.versions) == 0 {
			return value, ErrLost
		}
		at.version = found.latest()
	}
}

// takeVersion reads an object. If other processes may use the store, it also saves the object again, so that the process that
// has saved it before can no longer save the cluster.
func takeVersion[T any](ctx context.Context, s *Store, at stored, decode func(cluster string, data []byte) (T, error)) (value T, err error) {
	o := s.object(at.prefix, at.cluster)
	o.mu.Lock()
	defer o.mu.Unlock()
	found, err := s.read(ctx, at)
	if err != nil {
		return value, err
	}
	value, err = decode(at.cluster, found.text)
	if err != nil {
		return value, blobstore.DamagedError{Err: err}
	}
	o.stored = at
	o.base = found.base
	o.large = found.base != nil || len(found.text) >= s.largeSize
	if !s.state.Shared() && at.version == 0 {
		return value, nil
	}
	if found.base == nil {
		return value, s.commit(ctx, o, found.data, "")
	}
	return value, s.writeChanges(ctx, o, found.data)
}

// version is a version of an object that was read.
type version struct {
	// data is the object, and text is the complete record or roll-up. They are the same if base is nil.
	data, text []byte
	base       *base
}

// read returns ErrLost if the version has been replaced or removed.
func (s *Store) read(ctx context.Context, at stored) (version, error) {
	data, exists, err := s.state.Read(ctx, at.key())
	switch {
	case err != nil:
		return version{}, err
	case !exists:
		return version{}, ErrLost
	case !changesStart.Match(data):
		return version{data: data, text: data}, nil
	}
	c, err := decodeChanges(data)
	if err != nil {
		return version{}, blobstore.DamagedError{Err: err}
	}
	baseText, err := s.readBase(ctx, at, c.Base)
	if err != nil {
		return version{}, err
	}
	text, err := c.apply(baseText)
	if err != nil {
		return version{}, blobstore.DamagedError{Err: err}
	}
	return version{data: data, text: text, base: newBase(c.Base, baseText)}, nil
}

// readBase returns ErrLost if the base is missing because the version has been replaced.
func (s *Store) readBase(ctx context.Context, at stored, name string) ([]byte, error) {
	text, exists, err := s.state.Read(ctx, at.folder()+name)
	if err != nil || exists {
		return text, err
	}
	found, err := s.list(ctx, at)
	if err != nil {
		return nil, err
	}
	if found.latest() > at.version {
		return nil, ErrLost
	}
	return nil, fmt.Errorf("%w: %s", errNoBase, at.folder()+name)
}
