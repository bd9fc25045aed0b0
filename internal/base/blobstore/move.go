package blobstore

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
)

var (
	// ErrOccupied is wrapped by the error of Move if both buckets have objects of their own.
	ErrOccupied = errors.New("both have objects")
	// ErrMoving is the error of CheckNoMove.
	ErrMoving = errors.New("a move to it is not complete, as it has the object " + movingKey)
)

const (
	// movingKey is an object in the target of a move. It says that the other objects there are copies from the source.
	movingKey = "drover-move-in-progress"
	// moveConcurrency bounds the concurrent requests of a move.
	moveConcurrency = 16
)

// Move moves the objects in some folders to a bucket that has none there, and returns their number. No other process may write to either
// bucket. It deletes nothing before everything is copied. After an error or a crash, another call completes the move.
func Move(ctx context.Context, from, to *Bucket, folders []string) (int, error) {
	keys, err := from.keysIn(ctx, folders)
	if err != nil {
		return 0, err
	}
	if len(keys) > 0 {
		if err := to.beginMove(ctx, folders); err != nil {
			return 0, err
		}
	}
	if err := forEach(ctx, keys, func(ctx context.Context, key string) error { return from.copyTo(ctx, to, key) }); err != nil {
		return 0, err
	}
	if err := forEach(ctx, keys, from.Delete); err != nil {
		return 0, err
	}
	return len(keys), to.Delete(ctx, movingKey)
}

// beginMove marks the bucket as the target of a move, unless it has objects of its own.
func (b *Bucket) beginMove(ctx context.Context, folders []string) error {
	begun, err := b.Exists(ctx, movingKey)
	if err != nil || begun {
		return err
	}
	own, err := b.keysIn(ctx, folders)
	if err != nil {
		return err
	}
	if len(own) > 0 {
		return fmt.Errorf("%w, and the target has %s", ErrOccupied, own[0])
	}
	return b.Write(ctx, movingKey, nil)
}

// CheckNoMove returns ErrMoving if the bucket is the target of a move that is not complete.
func (b *Bucket) CheckNoMove(ctx context.Context) error {
	begun, err := b.Exists(ctx, movingKey)
	if begun {
		return ErrMoving
	}
	return err
}

func (b *Bucket) keysIn(ctx context.Context, folders []string) (keys []string, err error) {
	for _, folder := range folders {
		for key, err := range b.List(ctx, folder, 0) {
			if err != nil {
				return nil, err
			}
			keys = append(keys, key)
		}
	}
	return keys, nil
}

func (b *Bucket) copyTo(ctx context.Context, to *Bucket, key string) error {
	data, exists, err := b.Read(ctx, key)
	if err != nil {
		return err
	}
	if !exists {
		return fmt.Errorf("another process has deleted the object %s", key)
	}
	return to.Write(ctx, key, data)
}

func forEach(ctx context.Context, keys []string, f func(ctx context.Context, key string) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(moveConcurrency)
	for _, key := range keys {
		group.Go(func() error { return f(ctx, key) })
	}
	return group.Wait()
}
