package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
)

func TestOnlyTheLogHasTheCauseOfAFailure(t *testing.T) {
	const private = "replica.example.com:1"
	var logged string
	log := funcr.New(func(_, args string) { logged = args }, funcr.Options{})
	f := &forwarder{replicas: ownedAt{address: private}, credentials: insecure.NewCredentials(), log: log, conns: map[string]*grpc.ClientConn{}}
	defer f.close()
	local := func(err error) error { return statusOf(log, err) }
	forwarded := func(err error) error {
		return f.forward(t.Context(), "east", func(context.Context, *grpc.ClientConn) error { return err })
	}
	for _, test := range []struct {
		answer func(error) error
		cause  error
		want   string
	}{
		{local, fmt.Errorf("%w: %s", engine.ErrHeld, private), "is held"},
		{local, errors.New(private), "cannot read or store"},
		{local, fmt.Errorf("%s: %w", private, context.DeadlineExceeded), "in time"},
		{forwarded, status.Error(codes.Unavailable, private), "cannot be forwarded"},
		{forwarded, status.Error(codes.PermissionDenied, private), "cannot be forwarded"},
	} {
		logged = ""
		got := test.answer(test.cause).Error()
		if strings.Contains(got, private) || !strings.Contains(got, test.want) || !strings.Contains(logged, private) {
			t.Errorf("%v: the answer is %q, want %q; the log has %q", test.cause, got, test.want, logged)
		}
	}
	if got := forwarded(status.Convert(errHeld).Err()); !errors.Is(got, errHeld) {
		t.Errorf("the owner's answer became %v", got)
	}
}
