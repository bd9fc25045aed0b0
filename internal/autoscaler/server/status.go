package server

import (
	"context"
	"errors"
	"slices"

	"github.com/go-logr/logr"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

const seeLog = "; the autoscaler's log has the cause"

// These are the answers with the code UNAVAILABLE, after which the caller retries. Their texts are fixed, because a client may show them to
// tenants, and the cause may have the URL of a bucket, the address of a replica, or the name of another cluster.
var (
	errMoving          = status.Error(codes.Unavailable, engine.ErrNotOwned.Error())
	errStopping        = status.Error(codes.Unavailable, runner.ErrStopping.Error())
	errTooManyClusters = status.Error(codes.Unavailable, engine.ErrTooManyClusters.Error())
	errHeld            = status.Error(codes.Unavailable, engine.ErrHeld.Error()+seeLog+". For a damaged state, see docs/operations.md#backups")
	errState           = status.Error(codes.Unavailable, "the autoscaler cannot read or store its state"+seeLog)
	errOtherReplica    = status.Error(codes.Unavailable, "the call cannot be forwarded to the replica that owns the cluster"+seeLog)
)

// isFixed reports whether another replica has given one of the answers above.
func isFixed(err error) bool {
	all := []error{errMoving, errStopping, errTooManyClusters, errHeld, errState, errOtherReplica}
	return slices.ContainsFunc(all, func(fixed error) bool { return errors.Is(err, fixed) })
}

// statusOf returns the status for an error of the runner. It quotes only errors that are about the caller's own message.
func statusOf(log logr.Logger, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, engine.ErrNotOwned):
		return errMoving
	case errors.Is(err, runner.ErrStopping):
		return errStopping
	case errors.Is(err, engine.ErrTooManyClusters):
		return errTooManyClusters
	case errors.Is(err, engine.ErrHeld):
		return withhold(log, err, errHeld)
	case errors.As(err, &runner.InvalidError{}):
		return status.Error(codes.InvalidArgument, err.Error())
	case errors.Is(err, delta.ErrGap):
		return status.Error(codes.Aborted, err.Error())
	case errors.Is(err, engine.ErrNoStock):
		return status.Error(codes.ResourceExhausted, err.Error())
	case errors.Is(err, engine.ErrUnknownCluster) || errors.Is(err, engine.ErrTooManyReservations) || errors.Is(err, rollups.ErrOtherSender):
		return status.Error(codes.FailedPrecondition, err.Error())
	case errors.Is(err, context.Canceled):
		return status.FromContextError(context.Canceled).Err()
	case errors.Is(err, context.DeadlineExceeded):
		return withhold(log, err, status.Error(codes.DeadlineExceeded, "the autoscaler has not stored its state in time"+seeLog))
	}
	return withhold(log, err, errState)
}

// withhold logs the cause of a failed call, and returns the answer.
func withhold(log logr.Logger, cause, answer error) error {
	log.Error(cause, "A call has failed")
	return answer
}
