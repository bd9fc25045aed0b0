package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// layout has all objects of the store. A bucket or a volume may have others beside them.
//
// A move leaves the placeholder in place of each record and roll-up. It reads as a damaged object, so a reader that misses the marks of the
// move holds the cluster, and prints the value of "cluster". A move back recognizes the placeholder by its text, so do not change that.
var layout = blobstore.Layout{
	Folders:     []string{"v1/", "queue/"},
	Leaves:      isRecordOrRollUp,
	Placeholder: []byte(`{"version":1,"cluster":"the state was moved to the URL in drover-moved-to. Do not remove this object: move the state back"}`),
}

func isRecordOrRollUp(key string) bool {
	_, isRecord := parseStored(recordPrefix, key)
	_, isRollUp := parseStored(rollUpPrefix, key)
	return isRecord || isRollUp
}

// MoveFrom moves the state at another URL into the store, which must have none of its own unless that state is empty or moved. It returns the
// number of objects. No other process may use either state.
func (s *Store) MoveFrom(ctx context.Context, address string) (int, error) {
	previous, err := blobstore.OpenExisting(ctx, address)
	if err != nil {
		return 0, err
	}
	defer func() { _ = previous.Close() }()
	moved, err := blobstore.Move(ctx, previous, s.bucket, layout)
	if errors.Is(err, blobstore.ErrOccupied) {
		return 0, fmt.Errorf("moving %q to state: %w. Remove previousState to go on with state, or else delete the objects of state", address, err)
	}
	if errors.As(err, new(blobstore.MovingError)) {
		return 0, fmt.Errorf("moving %q to state: %w. First complete that move", address, err)
	}
	if err != nil {
		return 0, fmt.Errorf("moving %q to state: %w", address, err)
	}
	return moved, nil
}

// checkWhole returns an error if a move has left the store without its state, or with a part of it.
func (s *Store) checkWhole(ctx context.Context) error {
	err := s.bucket.CheckWhole(ctx)
	if moving, is := errors.AsType[blobstore.MovingError](err); is {
		return fmt.Errorf("state store: %w. Set previousState to %q again, without sharding and standby", err, moving.From)
	}
	if moved, is := errors.AsType[blobstore.MovedError](err); is {
		return fmt.Errorf("state store: %w. Set state to that URL, or set previousState to %q to move it back", err, moved.To)
	}
	return err
}
