package publisher

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// sends is a fake client. Each call is sent to calls, and returns what the test sends to answers.
type sends struct {
	calls   chan *fleetpb.ClusterCapacityNeeds
	answers chan error
	mu      sync.Mutex
	open    int
	most    int
}

func (s *sends) UpdateClusterNeeds(ctx context.Context, m *fleetpb.ClusterCapacityNeeds, _ ...grpc.CallOption) (*fleetpb.Acknowledgement, error) {
	s.mu.Lock()
	s.open++
	s.most = max(s.most, s.open)
	s.mu.Unlock()
	defer func() { s.mu.Lock(); s.open--; s.mu.Unlock() }()
	select {
	case s.calls <- m:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case err := <-s.answers:
		return &fleetpb.Acknowledgement{Acknowledged: err == nil}, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type senderTest struct {
	*testing.T
	*sends
	clock  *clocktesting.FakeClock
	demand *Demand
	synced chan struct{}
}

func testConfig() *configv1alpha1.ManagerConfiguration {
	seconds := func(n time.Duration) *metav1.Duration { return &metav1.Duration{Duration: n * time.Second} }
	c := &configv1alpha1.ManagerConfiguration{ClusterID: testCluster}
	c.RollUp.Debounce = seconds(1)
	c.RollUp.BurstDelay = seconds(5)
	c.RollUp.Period = seconds(10)
	c.RollUp.Timeout = seconds(3600)
	return c
}

// newSenderTest starts a sender with a debounce of 1s, a burst delay of 5s, a period of 10s and a back-off from 2s to 8s without jitter.
func newSenderTest(t *testing.T) *senderTest {
	t.Helper()
	m, err := operator.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	st := &senderTest{
		T: t, clock: clocktesting.NewFakeClock(time.Unix(1_000_000, 0)), demand: newDemand(),
		sends:  &sends{calls: make(chan *fleetpb.ClusterCapacityNeeds), answers: make(chan error)},
		synced: make(chan struct{}),
	}
	st.demand.hasSynced = []func() bool{func() bool {
		select {
		case <-st.synced:
			return true
		default:
			return false
		}
	}}
	s := &sender{
		env: operator.Env{Config: testConfig(), Clock: st.clock, Metrics: m}, session: "s", demand: st.demand,
		client:    &delta.Sender{Complete: st.sends},
		acks:      operator.NewQueue[*request](""),
		outage:    fleetclient.Outage{Backoff: wait.Backoff{Duration: 2 * time.Second, Factor: 2, Steps: 10, Cap: 8 * time.Second}},
		currentAt: st.clock.Now,
		omissions: &omissions{recorder: events.NewFakeRecorder(100), clock: st.clock},
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); _ = s.Start(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	return st
}

// waits blocks until the sender has that many timers. Then the test can advance the clock.
func (st *senderTest) waits(timers int) {
	st.Helper()
	eventually(st.T, func() error {
		return is(st.clock.Waiters() == timers, "%d timers, want %d", st.clock.Waiters(), timers)
	})
}

func (st *senderTest) call() *fleetpb.ClusterCapacityNeeds {
	st.Helper()
	select {
	case m := <-st.calls:
		return m
	case <-time.After(members.Patience):
		st.Fatal("no roll-up was sent")
		return nil
	}
}

func (st *senderTest) quiet(why string) {
	st.Helper()
	select {
	case m := <-st.calls:
		st.Fatalf("%s: a roll-up %v was sent", why, m)
	default:
	}
}

func (st *senderTest) need(i int) {
	st.demand.see(builders.CapacityRequest("default", fmt.Sprint("cr-", i)).Requests("cpu", fmt.Sprint(i)).Obj())
}

// start starts the sender and awaits its first roll-up.
func (st *senderTest) start() {
	st.Helper()
	st.waits(1) // for the caches
	close(st.synced)
	st.clock.Step(syncPoll)
	st.waits(2) // debounce and period
	st.clock.Step(time.Second)
	st.call()
	st.answers <- nil
	st.waits(1)
}

// A partial roll-up would look like a drop in demand.
func TestNothingIsSentBeforeTheCachesHaveSynced(t *testing.T) {
	st := newSenderTest(t)
	st.need(1)
	for range 100 {
		st.waits(1)
		st.clock.Step(syncPoll)
	}
	st.quiet("the caches have not synced")
	st.need(2)
	st.waits(1)
	close(st.synced)
	st.clock.Step(syncPoll)
	st.waits(2)
	st.clock.Step(time.Second)
	if m := st.call(); len(m.Needs) != 2 || m.Session != "s" || m.Sequence != 1 || m.ClusterId != testCluster {
		t.Errorf("the first roll-up is %v, want both rows, session s, sequence 1", m)
	}
	st.answers <- nil
}

func TestChangesAreDebounced(t *testing.T) {
	st := newSenderTest(t)
	st.start()
	st.need(1)
	st.waits(2)
	st.clock.Step(600 * time.Millisecond)
	st.need(2)
	st.need(3)
	st.quiet("the debounce is not over")
	st.clock.Step(400 * time.Millisecond)
	if m := st.call(); len(m.Needs) != 3 || m.Sequence != 2 {
		t.Errorf("the roll-up has %d rows and sequence %d, want 3 and 2", len(m.Needs), m.Sequence)
	}
	st.answers <- nil
	st.waits(1)
	st.quiet("nothing has changed since")
}

// A roll-up waits for the end of a burst, up to a limit.
func TestABurstIsCollected(t *testing.T) {
	for _, tc := range []struct {
		name   string
		arrive []int // new pending pods during the debounce, and in each pause after it
		pauses int   // after which the roll-up is sent
	}{
		{"one pod", []int{1}, 1},
		{"a burst", []int{10, 10, 10}, 3},
		{"a burst that goes on", []int{1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1}, 10},
	} {
		t.Run(tc.name, func(t *testing.T) {
			st := newSenderTest(t)
			st.start()
			pods := 0
			for step := range tc.pauses + 1 {
				if step > 0 {
					st.waits(2) // it has counted the pods
				}
				if step < len(tc.arrive) {
					for range tc.arrive[step] {
						pods++
						pod := builders.Pod("default", fmt.Sprint("p-", pods)).Requests("cpu", "1").Obj()
						st.demand.Use(func(r *podneeds.Rollup) { _ = r.UpsertPod(pod) })
						st.demand.see(builders.CapacityRequest("default", pod.Name).For(pod).Requests("cpu", "1").Obj())
					}
				}
				st.waits(2)
				if step == 0 {
					st.clock.Step(time.Second)
				} else {
					st.clock.Step(burstPause)
				}
			}
			if m := st.call(); m.Needs[0].Count != int32(pods) {
				t.Errorf("the roll-up has %d pods, want %d", m.Needs[0].Count, pods)
			}
			st.answers <- nil
		})
	}
}

func TestThePeriodSendsWithoutAChange(t *testing.T) {
	st := newSenderTest(t)
	st.start()
	for range 3 {
		st.waits(1)
		st.clock.Step(10*time.Second - 1)
		st.quiet("the period is not over")
		st.clock.Step(1)
		st.call()
		st.answers <- nil
	}
}

// All changes during a send cause one more send.
func TestOneSendIsInFlight(t *testing.T) {
	st := newSenderTest(t)
	st.start()
	st.need(1)
	st.waits(2)
	st.clock.Step(time.Second)
	st.call()
	for i := 2; i < 1000; i++ {
		st.need(i)
	}
	st.clock.Step(time.Minute)
	st.quiet("a send is in flight")
	st.answers <- nil
	st.waits(2)
	st.clock.Step(time.Second)
	if m := st.call(); len(m.Needs) != 999 {
		t.Errorf("the next roll-up has %d rows, want all 999", len(m.Needs))
	}
	st.answers <- nil
	st.waits(1)
	st.quiet("nothing has changed since")
	if st.most != 1 {
		t.Errorf("%d sends were in flight at once", st.most)
	}
}

// After errors, the sender backs off, even if there are changes, and no request is acknowledged.
func TestBackOff(t *testing.T) {
	st := newSenderTest(t)
	st.start()
	st.need(1)
	st.waits(2)
	st.clock.Step(time.Second)
	st.call()
	for _, pause := range []time.Duration{2, 4, 8, 8, 8} {
		st.answers <- errors.New("away")
		st.waits(2)
		st.need(2)
		st.clock.Step(pause*time.Second - 1)
		st.quiet(fmt.Sprintf("the pause of %ds is not over", pause))
		st.clock.Step(1)
		st.call()
	}
	st.answers <- nil
	st.waits(1)
	st.need(3)
	st.waits(2)
	st.clock.Step(time.Second)
	st.call() // after a success, only the debounce
	st.answers <- nil
}

// Only requests that are Pending and count are acknowledged.
func TestSnapshotHasTheUnacknowledgedRequests(t *testing.T) {
	d := newDemand()
	pending := builders.CapacityRequest("default", "pending").Requests("cpu", "1").Obj()
	done := builders.CapacityRequest("default", "done").Requests("cpu", "1").Phase(fleetv1alpha1.CapacityRequestAcknowledged).Obj()
	orphan := builders.CapacityRequest("default", "orphan").For(builders.Pod("default", "unknown").Obj()).Requests("cpu", "1").Obj()
	for _, cr := range []*fleetv1alpha1.CapacityRequest{pending, done, orphan} {
		d.see(cr)
	}
	snapshot, included, _, _ := d.snapshot(time.Time{}, nil)
	if len(snapshot.Needs) != 1 || snapshot.Needs[0].Count != 2 {
		t.Errorf("needs are %v, want one row of two", snapshot.Needs)
	}
	if len(included) != 1 || included[0].object.Name != "pending" {
		t.Errorf("to acknowledge are %v, want pending only", included)
	}
	acknowledged := pending.DeepCopy()
	acknowledged.Status.Phase = fleetv1alpha1.CapacityRequestAcknowledged
	d.see(acknowledged)
	d.lose(orphan)
	if _, included, _, _ := d.snapshot(time.Time{}, nil); len(included) != 0 || len(d.unacknowledged) != 0 {
		t.Errorf("to acknowledge are %v, want none", included)
	}
}

const testCluster = "cluster-1"

// eventually polls until holds returns nil.
func eventually(t *testing.T, holds func() error) {
	t.Helper()
	members.Eventually(t, "the condition does not hold", holds)
}

// is returns an error unless a condition holds.
func is(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// see passes a request to the demand, as its informer does.
func (d *Demand) see(cr *fleetv1alpha1.CapacityRequest) {
	follow(d, d.upsertRequest, d.deleteRequest).OnAdd(cr, false)
}

// lose passes the deletion of a request to the demand.
func (d *Demand) lose(cr *fleetv1alpha1.CapacityRequest) {
	follow(d, d.upsertRequest, d.deleteRequest).OnDelete(cr)
}

func TestARollUpIsSentWhenAPodStopsWaitingForItsVictims(t *testing.T) {
	st := newSenderTest(t)
	now := st.clock.Now()
	urgent := builders.Pod("default", "urgent").Requests("cpu", "1").Priority(10).UnschedulableSince(now).Nominated("a").Obj()
	st.demand.Use(func(r *podneeds.Rollup) {
		r.UpsertNode(builders.Node("a").Obj())
		_ = r.UpsertPod(builders.Pod("default", "victim").Node("a").Preempted(now).Obj())
		_ = r.UpsertPod(urgent)
		r.CountPreemptorsAt(now) // so that the sender does not wait for more pending pods
	})
	st.demand.see(builders.CapacityRequest("default", "request").For(urgent).Requests("cpu", "1").Obj())
	st.start()
	st.clock.Step(4 * time.Second) // less than the period
	if m := st.call(); len(m.Needs) != 1 {
		t.Errorf("the roll-up has the rows %v, want one for the pod", m.Needs)
	}
	st.answers <- nil
}
