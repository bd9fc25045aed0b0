package publisher

import (
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/operator"
)

func TestTenantsReadTheKindOfAFailureAndTheLogHasItsError(t *testing.T) {
	clock := clocktesting.NewFakeClock(time.Now())
	s := &sender{env: operator.Env{Clock: clock}, acks: operator.NewQueue[*request]("")}
	defer s.acks.ShutDown()
	recorder := events.NewFakeRecorder(10)
	s.failed = omissions{kind: rollUpFailed, recorder: recorder, clock: clock}
	s.lastSent = &request{object: &fleetv1alpha1.CapacityRequest{}}
	r := &request{}
	s.showFailure(status.Error(codes.Unavailable, "no connection"), []*request{r})
	var logged string
	s.outage.Log = funcr.New(func(_, args string) { logged = args }, funcr.Options{})
	for _, step := range []struct {
		code          codes.Code
		cause, reason string
	}{
		{codes.Unavailable, "s3://private", "AutoscalerUnavailable"},
		{codes.Unavailable, "also recorded for cluster private", "AutoscalerUnavailable"},
		{codes.FailedPrecondition, "it is in the cluster private", "DuplicateClusterID"},
		{codes.InvalidArgument, "needs[0]: private", "InvalidDemand"},
		{codes.PermissionDenied, "the certificate is that of cluster private", "PermissionDenied"},
	} {
		clock.Step(time.Minute)
		s.showFailure(status.Error(step.code, step.cause), []*request{r})
		got := r.refusal.Load()
		if got.Reason != step.reason || strings.Contains(got.Message, "private") || !strings.Contains(logged, step.cause) {
			t.Errorf("%+v: the condition is %+v, and the log has %q", step, got, logged)
		}
	}
	if len(recorder.Events) != 1 {
		t.Fatalf("the acknowledged request has %d events, want one", len(recorder.Events))
	}
	if event := <-recorder.Events; strings.Contains(event, "private") {
		t.Errorf("the event is %q", event)
	}
}
