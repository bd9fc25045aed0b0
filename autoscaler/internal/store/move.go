package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// folders have all objects of the store. A bucket or a volume may have others beside them.
var folders = []string{"v1/", "queue/"}

// MoveFrom moves the state at another URL into the store, which has to be empty unless that state is. It returns the number of objects. No
// other process may use either state.
func (s *BlobStore) MoveFrom(ctx context.Context, address string) (int, error) {
	previous, err := blobstore.Open(ctx, address)
	if err != nil {
		return 0, err
	}
	defer func() { _ = previous.Close() }()
	moved, err := blobstore.Move(ctx, previous, s.bucket, folders)
	if errors.Is(err, blobstore.ErrOccupied) {
		return 0, fmt.Errorf("moving %q to state: %w. Remove previousState to go on with state, or else delete the objects of state", address, err)
	}
	if err != nil {
		return 0, fmt.Errorf("moving %q to state: %w", address, err)
	}
	return moved, nil
}

// checkComplete returns an error if the store has only a part of a state that is being moved.
func (s *BlobStore) checkComplete(ctx context.Context) error {
	err := s.bucket.CheckNoMove(ctx)
	if errors.Is(err, blobstore.ErrMoving) {
		return fmt.Errorf("state store: %w. Set previousState again, without sharding and standby", err)
	}
	return err
}
