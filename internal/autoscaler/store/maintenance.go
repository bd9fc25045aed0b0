package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/base/blobstore"
)

// Maintenance backs up, restores and repairs a state, whether an autoscaler uses it or not.
//
// The image has no shell, and a stopped pod gives no access to its volume. So a restore has to work beside the running process. It saves each object
// with the next version number, and needs no lock, as the numbers already keep two writers apart. To the autoscaler that looks like a takeover:
// its next save fails, and it loads the cluster again. In a backup, a record and its roll-up may be from different moments, as after a crash.
type Maintenance struct{ store *Store }

// OpenMaintenance opens the state at a URL. It does not lock a directory, and refuses a state that a move has left incomplete.
func OpenMaintenance(ctx context.Context, address string) (*Maintenance, error) {
	if strings.HasPrefix(address, "mem:") {
		return nil, fmt.Errorf("state: %q: only the autoscaler's own process can reach a state in memory", address)
	}
	bucket, err := blobstore.OpenUnlocked(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("state store: %w", err)
	}
	m := &Maintenance{store: newStore(bucket)}
	if err := m.store.checkWhole(ctx); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

// Close closes the bucket.
func (m *Maintenance) Close() error { return m.store.Close() }

// Clusters returns the sorted ids of the clusters that have a record.
func (m *Maintenance) Clusters(ctx context.Context) ([]string, error) {
	last, err := m.store.last(ctx, recordPrefix, nil)
	if err != nil {
		return nil, fmt.Errorf("reading the state: %w", err)
	}
	return slices.Sorted(maps.Keys(last)), nil
}

// RemoveDamaged deletes the records and roll-ups that cannot be read, and returns their keys. Without clusters, it looks at all.
func (m *Maintenance) RemoveDamaged(ctx context.Context, clusters ...string) (removed []string, err error) {
	objects, err := m.store.latestOf(ctx, clusters)
	if err != nil {
		return nil, fmt.Errorf("reading the state: %w", err)
	}
	for _, o := range objects {
		at, _, err := m.store.peek(ctx, o)
		for isDamage(err) { // an earlier version may be behind it
			if err := m.store.state.Delete(ctx, at.key()); err != nil {
				return removed, err
			}
			removed = append(removed, at.key())
			at, _, err = m.store.peek(ctx, at)
		}
		if err != nil && !errors.Is(err, errRemoved) {
			return removed, err
		}
	}
	return removed, nil
}

// latestOf lists the records, and then the roll-ups, of some clusters or else of all. It is an error if there are none.
func (s *Store) latestOf(ctx context.Context, clusters []string) (objects []stored, err error) {
	selected := func(cluster string) bool { return len(clusters) == 0 || slices.Contains(clusters, cluster) }
	for _, prefix := range []string{recordPrefix, rollUpPrefix} {
		last, err := s.last(ctx, prefix, selected)
		if err != nil {
			return nil, err
		}
		for _, cluster := range slices.Sorted(maps.Keys(last)) {
			objects = append(objects, last[cluster])
		}
	}
	for _, cluster := range clusters {
		if !slices.ContainsFunc(objects, func(o stored) bool { return o.cluster == cluster }) {
			return nil, fmt.Errorf("it has no cluster %q", cluster)
		}
	}
	if len(objects) == 0 {
		return nil, errors.New("it has no record and no demand report")
	}
	return objects, nil
}

// errRemoved is wrapped by the error for an object that has no version any more.
var errRemoved = errors.New("it has been removed")

// peek returns a listed version of an object, or else the one that has replaced it, with its complete and valid text. Unlike takeOver, it
// writes nothing, so the owner goes on saving.
func (s *Store) peek(ctx context.Context, at stored) (stored, []byte, error) {
	missingBase := ""
	for {
		found, err := s.read(ctx, at)
		switch {
		case err == nil:
			return at, found.text, validate(at, found.text)
		case errors.Is(err, errNoBase) && err.Error() != missingBase:
			missingBase = err.Error() // in a directory, the same key may refer to another base by now
		case errors.Is(err, ErrLost):
			last, err := s.last(ctx, at.prefix, nil)
			if err != nil {
				return at, nil, err
			}
			next, exists := last[at.cluster]
			if !exists || next == at {
				return at, nil, fmt.Errorf("state object %s: %w", at.key(), errRemoved)
			}
			at = next
		default:
			return at, nil, err
		}
	}
}

// validate returns a DamagedError unless Load would accept the text.
func validate(o stored, text []byte) (err error) {
	if o.prefix == recordPrefix {
		_, err = checkpoint.Decode(o.cluster, text)
	} else {
		_, err = DecodeRollUp(o.cluster, text)
	}
	if err != nil {
		return blobstore.DamagedError{Err: err}
	}
	return nil
}
