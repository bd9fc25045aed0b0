package rollup

import (
	"context"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// createOnUnlabelledNode creates a pod with a request, which is bound to a node without Drover's labels.
func createOnUnlabelledNode(t *testing.T, c client.Client) {
	t.Helper()
	pod := builders.Pod("default", "train").Requests("cpu", "8").Node("own").Obj()
	create(t, c, builders.Node("own").Obj(), pod)
	create(t, c, builders.CapacityRequest("default", "train").For(pod).Requests("cpu", "8").Obj())
}

// replace puts an autoscaler with this feed behind the address. It has no roll-ups yet.
func (s *fakeAutoscaler) replace(feed fleetpb.CapacityFeedServer) {
	s.stop()
	s.set(func(s *fakeAutoscaler) {
		s.feed = feed
		s.rollups = nil
	})
	s.start()
}

// expectOnly waits for two further roll-ups, and checks that all roll-ups since the start have so many pods.
func (s *fakeAutoscaler) expectOnly(t *testing.T, when string, pods int) {
	t.Helper()
	before := s.rollupCount()
	eventually(t, func() error { return is(s.rollupCount() >= before+2, "%s: too few roll-ups", when) })
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.rollups, func(m *fleetpb.ClusterCapacityNeeds) bool { return int(total(m)) != pods }); i >= 0 {
		t.Errorf("%s: roll-up %d has %d pods, want %d", when, i, total(s.rollups[i]), pods)
	}
}

// onlySubscribe is a feed without ReportMachines.
type onlySubscribe struct{ *fakeAutoscaler }

func (onlySubscribe) ReportMachines(context.Context, *fleetpb.MachineReport) (*fleetpb.MachineReportAck, error) {
	return nil, status.Error(codes.Unimplemented, "no reports")
}

// refusingProxy refuses all calls of the feed.
type refusingProxy struct {
	fleetpb.UnimplementedCapacityFeedServer
}

func (refusingProxy) ReportMachines(context.Context, *fleetpb.MachineReport) (*fleetpb.MachineReportAck, error) {
	return nil, status.Error(codes.PermissionDenied, "unknown method")
}

func (refusingProxy) Subscribe(*fleetpb.SubscribeRequest, grpc.ServerStreamingServer[fleetpb.FeedState]) error {
	return status.Error(codes.PermissionDenied, "unknown method")
}

func TestEachAutoscalerGetsOnlyRollUpsForItsKind(t *testing.T) {
	c := api(t)
	createOnUnlabelledNode(t, c)
	autoscaler, conn := newFakeAutoscaler(t)
	autoscaler.replace(nil)
	first := startManager(t, conn, testConfig())
	autoscaler.expectOnly(t, "without a feed", 1)

	first.stop()
	startManager(t, conn, testConfig())
	autoscaler.expectOnly(t, "after a restart of the manager", 1)

	autoscaler.replace(autoscaler)
	autoscaler.expectOnly(t, "with a feed that has sent nothing yet", 0)

	autoscaler.sendState(&fleetpb.FeedState{})
	autoscaler.replace(onlySubscribe{fakeAutoscaler: autoscaler})
	autoscaler.expectOnly(t, "with a feed that takes no reports", 0)

	autoscaler.replace(nil)
	autoscaler.expectOnly(t, "without a feed again", 1)

	autoscaler.replace(refusingProxy{})
	autoscaler.expectOnly(t, "behind a proxy that refuses the feed", 1)
}

// slowlyMissing is a missing feed that answers only calls without a timeout.
type slowlyMissing struct {
	fleetpb.UnimplementedCapacityFeedServer
}

func (slowlyMissing) ReportMachines(ctx context.Context, _ *fleetpb.MachineReport) (*fleetpb.MachineReportAck, error) {
	<-ctx.Done()
	return nil, status.Error(codes.DeadlineExceeded, "too late")
}

func TestASlowAutoscalerWithoutAFeedGetsTheBoundPods(t *testing.T) {
	createOnUnlabelledNode(t, api(t))
	autoscaler, conn := newFakeAutoscaler(t)
	autoscaler.replace(slowlyMissing{})
	config := testConfig()
	config.RollUp.Timeout = &metav1.Duration{Duration: 500 * time.Millisecond}
	startManager(t, conn, config)
	autoscaler.expectOnly(t, "with a slow answer", 1)
}

func TestARequestHasAConditionWhileTheKindOfTheAutoscalerIsUnknown(t *testing.T) {
	c := api(t)
	request := request20(0)
	create(t, c, request)
	autoscaler, conn := newFakeAutoscaler(t)
	autoscaler.stop()
	clock := clocktesting.NewFakeClock(time.Now())
	startManager(t, conn, testConfig(), func(o *Options) { o.Clock = clock })
	wantObject(t, c, request, "refused", func(r *fleetv1alpha1.CapacityRequest) bool {
		clock.Step(5 * time.Second)
		got := meta.FindStatusCondition(ptr.Deref(r.Status.Conditions, nil), fleetv1alpha1.ConditionAccepted)
		return got != nil && got.Status == metav1.ConditionFalse && got.Reason == "AutoscalerUnavailable"
	})
}
