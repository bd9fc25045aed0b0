package blobstore

import (
	"context"
	"fmt"
)

// A move marks its buckets with these objects. Each has the URL of the other bucket. Later releases have to read them.
const (
	// movingKey is in the target from the first step of a move to the last one.
	movingKey = "drover-move-in-progress"
	// movedKey is in the source from the end of the copying until a move back.
	movedKey = "drover-moved-to"
)

// MovingError says that a bucket is the target of a move that is not complete.
type MovingError struct {
	// From is the URL of the source.
	From string
}

func (e MovingError) Error() string {
	return fmt.Sprintf("the move from %q is not complete, as the object %s says", e.From, movingKey)
}

// MovedError says that the objects of a bucket are in another one.
type MovedError struct {
	// To is the URL of the target.
	To string
}

func (e MovedError) Error() string {
	return fmt.Sprintf("it was moved to %q, as the object %s says", e.To, movedKey)
}

// CheckWhole returns a MovingError or a MovedError if the bucket may lack objects because of a move.
func (b *Bucket) CheckWhole(ctx context.Context) error {
	found, err := b.readMarks(ctx)
	if err != nil {
		return err
	}
	return found.err()
}

type mark struct {
	exists  bool
	address string
}

func (m mark) names(b *Bucket) bool { return m.exists && m.address == b.address }

type marks struct{ movingFrom, movedTo mark }

func (m marks) err() error {
	switch {
	case m.movingFrom.exists:
		return MovingError{From: m.movingFrom.address}
	case m.movedTo.exists:
		return MovedError{To: m.movedTo.address}
	}
	return nil
}

func (b *Bucket) readMarks(ctx context.Context) (marks, error) {
	from, moving, err := b.Read(ctx, movingKey)
	if err != nil {
		return marks{}, err
	}
	to, moved, err := b.Read(ctx, movedKey)
	return marks{movingFrom: mark{exists: moving, address: string(from)}, movedTo: mark{exists: moved, address: string(to)}}, err
}
