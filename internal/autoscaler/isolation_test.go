package autoscaler

import (
	"context"
	"errors"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gocloud.dev/blob/memblob"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/autoscaler/server"
	"github.com/drover-sh/drover/internal/base/blobstore"
	"github.com/drover-sh/drover/internal/harness/faultybucket"
	"github.com/drover-sh/drover/internal/plan"
)

// In these tests something fails for the cluster east, and the other clusters must not be affected.

var errNoSpace = errors.New("no space left")

// brokenFor fails to store the state of one cluster.
func brokenFor(cluster *string) faultybucket.Interceptor {
	return func(r faultybucket.Request, do func() error) error {
		if isSave(r) && strings.Contains(r.Key, "/"+*cluster+"/") {
			return errNoSpace
		}
		return do()
	}
}

func TestFailedWritesAffectOnlyTheirCluster(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	broken := "east"
	w.intercept(brokenFor(&broken))
	w.start()
	w.demand("east", cpuNeed(10, 2))
	w.demand("west", cpuNeed(10, 2))
	w.advance(time.Minute)
	w.want("west", states{machine.Active: 2})
	w.want("east", states{machine.Requested: 2})
	if got := len(w.cloud.Launched()); got != 2 {
		t.Errorf("launched %d machines, want those of west only: east's are not recorded", got)
	}
	broken = ""
	w.advance(time.Minute)
	w.want("east", states{machine.Active: 2})
}

func TestOnlyRollUpsThatAreNotStoredFail(t *testing.T) {
	bucket := memblob.OpenBucket(nil)
	t.Cleanup(func() { _ = bucket.Close() })
	broken := "east"
	l := startLiveOn(t, faultybucket.New(bucket, brokenFor(&broken)), fastPolicy())
	if _, err := l.needs.UpdateClusterNeeds(t.Context(), needMessage(2)); status.Code(err) != codes.Unavailable ||
		!strings.Contains(err.Error(), "cannot read or store its state") || strings.Contains(err.Error(), errNoSpace.Error()) {
		t.Errorf("got %v, want Unavailable without the store's error", err)
	}
	west := needMessage(2)
	west.ClusterId = "west"
	if _, err := l.needs.UpdateClusterNeeds(t.Context(), west); err != nil {
		t.Error(err)
	}
}

// Without the corrupt object, all of its machines could be launched again, so its cluster is held. The others start.
func TestACorruptStateAffectsOnlyItsCluster(t *testing.T) {
	for _, prefix := range []string{"v1/machines/", "v1/rollups/"} {
		for repair, end := range map[string]string{"restored": "", "removed": "removed"} {
			t.Run(prefix+" "+repair, func(t *testing.T) {
				w := newWorld(t, testPolicy(), small(7))
				w.active("east", 3)
				w.active("west", 1)
				bucket := blobstore.New(w.bucket)
				key := w.key(prefix + "east/")
				good, exists, err := bucket.Read(t.Context(), key)
				if err != nil || !exists {
					t.Fatal(exists, err)
				}
				if err := bucket.Write(t.Context(), key, good[:len(good)/2]); err != nil {
					t.Fatal(err)
				}
				w.start()
				err = w.runner.Report(t.Context(), "east", nil)
				if err == nil || !strings.Contains(err.Error(), key) {
					t.Errorf("got %v, want an error that names %s", err, key)
				}
				w.demand("east")
				w.demand("west", cpuNeed(10, 8))
				w.advance(10 * time.Minute)
				w.want("west", states{machine.Active: 4}) // what east has is not free
				if got := w.feed("west").Offerings[0].AvailableCount; got != 0 {
					t.Errorf("%d nodes are free, want 0", got)
				}
				if got := len(w.cloud.Machines()); got != 7 || len(w.cloud.Launched()) != 7 {
					t.Errorf("%d machines exist, %d were launched, want 7", got, len(w.cloud.Launched()))
				}
				if end == "removed" {
					err = bucket.Delete(t.Context(), key)
				} else {
					err = bucket.Write(t.Context(), key, good)
				}
				if err != nil {
					t.Fatal(err)
				}
				w.demand("east", cpuNeed(10, 3))
				w.advance(10 * time.Minute)
				w.want("east", states{machine.Active: 3})
				if got := len(w.cloud.Launched()); got != 7 {
					t.Errorf("launched %d machines, want 7", got)
				}
			})
		}
	}
}

// A manager that was paused while another one took over may still send its last messages, with any sequence.
func TestRollUpsOfAReplacedSessionAreLate(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	send := func(session string, sequence uint64, count int32) {
		t.Helper()
		message := needMessage(count)
		message.Session = session
		message.Sequence = sequence
		rollUp, err := rollups.RollUpFromProto(message)
		if err != nil {
			t.Fatal(err)
		}
		_ = w.engine().Accept(w.clock.Now(), rollUp)
		w.turn()
	}
	want := func(when string, pods int64) {
		t.Helper()
		saved, err := w.store.Load(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := saved.RollUps[0].Pods(); got != pods {
			t.Errorf("%s the demand is %d pods, want %d", when, got, pods)
		}
	}
	send("old", 100, 9)
	send("new", 1, 2)
	send("old", 101, 9)
	want("after a late message", 2)
	w.start()
	send("old", 102, 9)
	want("after a restart and a late message", 2)
	send("new", 2, 3)
	want("after the next message", 3)
	for range 100 {
		send(server.RandomID(), 1, 4)
	}
	if got := len(w.engine().Record("east").Former); got > 16 {
		t.Errorf("%d sessions are remembered", got)
	}
}

func TestOfTwoLeadersOfALeaseTheLaterOneIsServed(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	var sequence uint64
	isServed := func(session, lease string, transitions int32) bool {
		t.Helper()
		sequence++
		message := needMessage(1)
		message.Session = session
		message.Sequence = sequence
		message.Term = &fleetpb.LeaderTerm{LeaseUid: lease, Transitions: transitions}
		rollUp, err := rollups.RollUpFromProto(message)
		if err != nil {
			t.Fatal(err)
		}
		defer w.turn()
		return w.engine().Accept(w.clock.Now(), rollUp) == nil
	}
	if !isServed("frozen", "lease", 4) || !isServed("leader", "lease", 5) {
		t.Fatal("a new leader is refused")
	}
	for range 5 {
		if isServed("frozen", "lease", 4) || !isServed("leader", "lease", 5) {
			t.Fatal("the former leader has displaced the present one")
		}
	}
	w.clock.Step(time.Minute)
	if !isServed("after a restore of etcd", "lease", 2) {
		t.Error("a leader with fewer transitions is refused although the other one has stopped")
	}
	if !isServed("of a new Lease", "other", 0) {
		t.Error("the leader of another Lease is refused")
	}
}

// stuckFor blocks calls for one cluster until released.
type stuckFor struct {
	provider.Interface
	cluster  string
	released chan struct{}
	listed   *atomic.Bool
}

func (p stuckFor) Launch(ctx context.Context, r ...provider.Request) error {
	if r[0].Cluster == p.cluster {
		<-p.released
		return errCrash
	}
	return p.Interface.Launch(ctx, r...)
}

func (p stuckFor) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	if cluster == p.cluster && p.listed.Swap(true) { // nothing is launched before the first list
		<-p.released
		return nil, errCrash
	}
	return p.Interface.List(ctx, cluster)
}

// Calls of the provider are separate for each cluster. A call that blocks does not delay other clusters.
func TestBlockedCallsAffectOnlyTheirCluster(t *testing.T) {
	released := make(chan struct{})
	l := startLive(t, fastPolicy(), func(p provider.Interface) provider.Interface { return stuckFor{p, "east", released, new(atomic.Bool)} })
	defer close(released)
	if _, err := l.needs.UpdateClusterNeeds(t.Context(), needMessage(2)); err != nil {
		t.Fatal(err)
	}
	east, err := l.feed.Subscribe(t.Context(), &fleetpb.SubscribeRequest{ClusterId: "east"})
	if err != nil {
		t.Fatal(err)
	}
	next(t, east, "machines of east", func(s *fleetpb.FeedState) bool { return len(s.Machines) == 2 })
	if _, err := l.needs.UpdateClusterNeeds(t.Context(), needMessage(3)); err != nil {
		t.Fatal(err)
	}
	west := needMessage(2)
	west.ClusterId = "west"
	if _, err := l.needs.UpdateClusterNeeds(t.Context(), west); err != nil {
		t.Fatal(err)
	}
	stream, err := l.feed.Subscribe(t.Context(), &fleetpb.SubscribeRequest{ClusterId: "west"})
	if err != nil {
		t.Fatal(err)
	}
	next(t, stream, "machines of west", func(s *fleetpb.FeedState) bool {
		return len(s.Machines) == 2 && s.Machines[0].Phase == "Launched"
	})
}

// If a cluster has too many subscriptions, the oldest ones end, and new ones are accepted.
func TestSubscriptionsOfAClusterAreLimited(t *testing.T) {
	l := startLive(t, fastPolicy())
	subscribe := func(cluster string) grpc.ServerStreamingClient[fleetpb.FeedState] {
		t.Helper()
		stream, err := l.feed.Subscribe(t.Context(), &fleetpb.SubscribeRequest{ClusterId: cluster})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := stream.Recv(); err != nil {
			t.Fatal(err)
		}
		return stream
	}
	subscribe("west")
	var streams []grpc.ServerStreamingClient[fleetpb.FeedState]
	for range 100 {
		streams = append(streams, subscribe("east"))
	}
	for _, stream := range streams[:len(streams)-runner.MaxSubscribers] {
		if _, err := stream.Recv(); status.Code(err) != codes.ResourceExhausted {
			t.Fatalf("got %v, want ResourceExhausted", err)
		}
	}
	if got := l.runner.Hub.Subscribers(); got != runner.MaxSubscribers+1 {
		t.Errorf("%d subscriptions are open, want %d of east and one of west", got, runner.MaxSubscribers)
	}
}

// A cluster that needs more than the stock, before all others, gets only its share.
func TestOneClusterCannotTakeTheWholeStock(t *testing.T) {
	policy := testPolicy()
	policy.Limits = []configv1alpha1.Limit{{Machines: 6}}
	w := newWorld(t, policy, small(10))
	greedy := cpuNeed(10, 1_000_000)
	greedy.Profile.Priority = math.MaxInt32
	greedy.ID = greedy.Profile.ID()
	w.demand("east", greedy)
	w.advance(time.Minute)
	w.demand("west", cpuNeed(10, 3))
	w.advance(10 * time.Minute)
	w.want("east", states{machine.Active: 6})
	w.want("west", states{machine.Active: 3})
	if v := w.feed("east").Verdicts[0]; !strings.Contains(v.Reason, "limit reached: machines 6") {
		t.Errorf("the verdict is %v", v)
	}
}

// If planning fails for a cluster, the others are planned, and the process continues.
func TestAFailedPlanAffectsOnlyItsCluster(t *testing.T) {
	w := newWorld(t, testPolicy(), small(10))
	w.plan = func(offerings []capacity.Offering, clusters []*plan.Cluster) []plan.Plan {
		for _, c := range clusters {
			if c.ID == "east" && len(c.Needs) > 0 {
				panic("a fault of the planner")
			}
		}
		return plan.Fleet(offerings, clusters)
	}
	w.start()
	w.demand("east", cpuNeed(10, 1))
	w.demand("west", cpuNeed(10, 2))
	w.advance(10 * time.Minute)
	w.want("west", states{machine.Active: 2})
	if v := w.feed("east").Verdicts; len(v) != 1 || !strings.Contains(v[0].Reason, "planning failed") || !v[0].Stalled {
		t.Errorf("the verdicts are %v", v)
	}
}
