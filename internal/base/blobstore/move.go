package blobstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/sets"
)

// ErrOccupied is wrapped by the error of Move if both buckets have objects of their own.
var ErrOccupied = errors.New("both have objects")

// moveConcurrency bounds the concurrent requests of a move.
const moveConcurrency = 16

// Layout says which objects a move takes, and what it leaves.
type Layout struct {
	// Folders have the objects.
	Folders []string
	// The objects for which Leaves returns true stay in the source, with Placeholder as their content. They stop programs that do not call CheckWhole.
	Leaves      func(key string) bool
	Placeholder []byte
}

// Move moves objects to a bucket that has none of its own, and returns their number. No other process may write to either bucket. At any time,
// CheckWhole accepts at most one of them, and that one has all objects. After an error or a crash, another call completes the move.
func Move(ctx context.Context, from, to *Bucket, layout Layout) (int, error) {
	source, err := inspect(ctx, from, layout)
	if err != nil {
		return 0, err
	}
	target, err := inspect(ctx, to, layout)
	if err != nil {
		return 0, err
	}
	m := move{Layout: layout, source: source, target: target}
	switch {
	case source.movingFrom.exists:
		return 0, source.err()
	case source.movedTo.names(to) && target.movingFrom.names(from):
		return len(source.keys), m.finish(ctx)
	case source.movedTo.exists:
		return 0, m.checkDone()
	case m.nothingToMove():
		return 0, nil
	case target.movingFrom.exists && !target.movingFrom.names(from):
		return 0, target.err()
	case !target.movingFrom.exists && target.own != "":
		return 0, fmt.Errorf("%w, and the target has %s", ErrOccupied, target.own)
	}
	if err := m.copy(ctx); err != nil {
		return 0, err
	}
	return len(source.keys), m.finish(ctx)
}

type move struct {
	Layout
	source, target side
}

// nothingToMove reports whether the source is empty, and the target has objects or knows that they are in a third place. Otherwise even an
// empty source is moved, as the target may get objects later.
func (m move) nothingToMove() bool {
	elsewhere := m.target.movedTo.exists && !m.target.movedTo.names(m.source.bucket)
	return len(m.source.keys) == 0 && (m.target.own != "" || elsewhere)
}

// checkDone returns an error unless the target can go on after an earlier move of the source. Its URL may have changed since.
func (m move) checkDone() error {
	inUse := m.target.own != "" && !m.target.movingFrom.exists
	if !inUse && !m.source.movedTo.names(m.target.bucket) {
		return m.source.err()
	}
	if m.source.own != "" {
		return fmt.Errorf("%w: the source has got %s after its move, and is not moved again while it has %s", ErrOccupied, m.source.own, movedKey)
	}
	return nil
}

// copy makes the target equal to the source, and then marks the source as moved. The source may have been used since an earlier attempt.
func (m move) copy(ctx context.Context) error {
	from := m.source.bucket
	to := m.target.bucket
	if err := to.Write(ctx, movingKey, []byte(from.address)); err != nil {
		return err
	}
	if err := to.Delete(ctx, movedKey); err != nil {
		return err
	}
	if err := forEach(ctx, m.source.keys, m.copyObject); err != nil {
		return err
	}
	stale := sets.New(m.target.keys...).Delete(m.source.keys...)
	if err := forEach(ctx, stale.UnsortedList(), to.Delete); err != nil {
		return err
	}
	return from.Write(ctx, movedKey, []byte(to.address))
}

func (m move) copyObject(ctx context.Context, key string) error {
	data, exists, err := m.source.bucket.Read(ctx, key)
	if err != nil {
		return err
	}
	if !exists {
		return fmt.Errorf("another process has deleted the object %s", key)
	}
	if _, listed := slices.BinarySearch(m.target.keys, key); listed {
		copied, err := m.target.bucket.has(ctx, key, data)
		if err != nil || copied {
			return err
		}
	}
	return m.target.bucket.Write(ctx, key, data)
}

// finish clears the source, and then opens the target for use.
func (m move) finish(ctx context.Context) error {
	err := forEach(ctx, m.source.keys, func(ctx context.Context, key string) error {
		if m.Leaves(key) {
			return m.source.bucket.Write(ctx, key, m.Placeholder)
		}
		return m.source.bucket.Delete(ctx, key)
	})
	if err != nil {
		return err
	}
	return m.target.bucket.Delete(ctx, movingKey)
}

// side is what the source or the target has when Move begins.
type side struct {
	marks
	bucket *Bucket
	// keys are sorted.
	keys []string
	// own is one key that is not left over from a move; empty if there is none.
	own string
}

func inspect(ctx context.Context, b *Bucket, layout Layout) (s side, err error) {
	s.bucket = b
	s.marks, err = b.readMarks(ctx)
	if err != nil {
		return side{}, err
	}
	for _, folder := range layout.Folders {
		for key, err := range b.List(ctx, folder, 0) {
			if err != nil {
				return side{}, err
			}
			s.keys = append(s.keys, key)
		}
	}
	slices.Sort(s.keys)
	s.own, err = s.findOwn(ctx, layout)
	return s, err
}

func (s side) findOwn(ctx context.Context, layout Layout) (string, error) {
	for _, key := range s.keys {
		if s.err() == nil {
			return key, nil
		}
		if !layout.Leaves(key) { // a program that a placeholder stops may still write others
			continue
		}
		placeholder, err := s.bucket.has(ctx, key, layout.Placeholder)
		if err != nil || !placeholder {
			return key, err
		}
	}
	return "", nil
}

// has reports whether an object has this content.
func (b *Bucket) has(ctx context.Context, key string, content []byte) (bool, error) {
	data, exists, err := b.Read(ctx, key)
	return exists && bytes.Equal(data, content), err
}

func forEach(ctx context.Context, keys []string, f func(ctx context.Context, key string) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(moveConcurrency)
	for _, key := range keys {
		group.Go(func() error { return f(ctx, key) })
	}
	return group.Wait()
}
