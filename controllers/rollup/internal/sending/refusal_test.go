package sending

import (
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/drover-sh/drover/controllers/rollup/internal/control"
)

func TestARequestShowsTheErrorThatFollowsAnOutage(t *testing.T) {
	clock := clocktesting.NewFakeClock(time.Now())
	s := &sender{env: control.Env{Clock: clock}, acks: control.NewQueue[*request]("")}
	defer s.acks.ShutDown()
	r := &request{}
	s.showFailure(status.Error(codes.Unavailable, "no connection"), []*request{r})
	for _, step := range []struct {
		after       time.Duration
		error, want string
	}{
		{time.Minute, "no connection", "no connection"},
		{time.Second, "the record is damaged", "no connection"},
		{time.Minute, "the record is damaged", "the record is damaged"},
	} {
		clock.Step(step.after)
		s.showFailure(status.Error(codes.Unavailable, step.error), []*request{r})
		if got := r.refusal.Load().Message; got != step.want {
			t.Errorf("got %q, want %+v", got, step)
		}
	}
}
