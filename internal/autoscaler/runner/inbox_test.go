package runner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	clocktesting "k8s.io/utils/clock/testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/delta"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// After any loss, repetition, reordering or restart, the engine has a roll-up that equals one of the complete messages, converted from
// scratch. After an acknowledgement, it is the last one.
func TestTheEngineGetsTheCompleteRollUpWhateverTheNetworkDoes(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			n := newNetwork(t, seed, seen)
			c := &randomCluster{rand: n.rand, rows: map[string]*fleetpb.CapacityNeed{}, machines: map[string]*fleetpb.MachinePods{}}
			sender := delta.NewSender(n)
			session := "first"
			for step := range uint64(200) {
				switch n.rand.IntN(50) {
				case 0:
					n.restart()
				case 1:
					sender = delta.NewSender(n)
					session = fmt.Sprint("from-", step)
				}
				m := c.next()
				m.Session = session
				m.Sequence = step + 1
				n.send(sender, m)
			}
			for r, m := range n.given {
				n.checkEqual(r, m) // no later roll-up has modified it
			}
		})
	}
	for _, event := range []string{"applied", "applied after a loss", "gap", "invalid", "shared row", "shared machine"} {
		if seen[event] < 20 {
			t.Errorf("only %d times: %s", seen[event], event)
		}
	}
}

// network is a grpc.ClientConnInterface with faults, and the autoscaler behind it.
type network struct {
	grpc.ClientConnInterface
	t      *testing.T
	rand   *rand.Rand
	clock  *clocktesting.FakeClock
	bucket *blob.Bucket
	runner *Runner
	stop   func()
	// sent has the complete messages by sequence. given has the one that each roll-up of the engine has to equal.
	sent  map[uint64]*fleetpb.ClusterCapacityNeeds
	given map[*rollups.RollUp]*fleetpb.ClusterCapacityNeeds
	// delayed may arrive at any time, also more than once.
	delayed []proto.Message
	seen    map[string]int
}

func newNetwork(t *testing.T, seed uint64, seen map[string]int) *network {
	n := &network{t: t, rand: rand.New(rand.NewPCG(seed, 0)), clock: clocktesting.NewFakeClock(time.Unix(1e9, 0)), bucket: memblob.OpenBucket(nil),
		stop: func() {}, sent: map[uint64]*fleetpb.ClusterCapacityNeeds{}, given: map[*rollups.RollUp]*fleetpb.ClusterCapacityNeeds{}, seen: seen}
	n.restart()
	t.Cleanup(func() { n.stop() })
	return n
}

func (n *network) restart() {
	n.stop()
	e := engine.New(scope.PolicyFrom(configv1alpha1.PolicyConfig{}), plan.Fleet, func() string { return "abcdefghij" })
	state := store.New(n.bucket)
	r := New(e, state, state.Queue(n.clock), fake.NewCloud(n.clock).Provider(), nil, n.clock, logr.Discard(), prometheus.NewRegistry())
	err := r.Restore(n.t.Context())
	if err != nil {
		n.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(n.t.Context())
	done := make(chan error)
	go func() { done <- r.Run(ctx) }()
	n.runner = r
	n.stop = func() { cancel(); <-done }
}

func (n *network) send(sender *delta.Sender, m *fleetpb.ClusterCapacityNeeds) {
	n.sent[m.GetSequence()] = m
	answer, _, err := sender.Send(n.t.Context(), m)
	held, _ := n.runner.cache.last(m.GetClusterId())
	_, invalid := rollups.RollUpFromProto(m)
	switch {
	case answer.GetAcknowledged() && held.Message.GetSequence() != m.GetSequence():
		n.t.Fatalf("roll-up %d is acknowledged, but the autoscaler has %d", m.GetSequence(), held.Message.GetSequence())
	case errors.Is(err, rollups.ErrOtherSender):
		n.restart() // it forgets that the session had to give way
	case errors.As(err, &InvalidError{}):
		n.seen["invalid"]++
		if invalid == nil || invalid.Error() != err.Error() {
			n.t.Fatalf("got %v, want %v", err, invalid)
		}
	case err != nil && status.Code(err) != codes.DeadlineExceeded:
		n.t.Fatalf("roll-up %d: %v", m.GetSequence(), err)
	}
}

// Invoke implements grpc.ClientConnInterface.
func (n *network) Invoke(_ context.Context, _ string, in, out any, _ ...grpc.CallOption) error {
	m := in.(proto.Message)
	lost := status.Error(codes.DeadlineExceeded, "lost")
	for len(n.delayed) > 0 && n.rand.IntN(5) == 0 {
		_ = n.deliver(n.delayed[max(0, len(n.delayed)-1-n.rand.IntN(6))])
	}
	n.delayed = append(n.delayed, m)
	_, isChange := m.(*fleetpb.RollUpChange)
	switch fault := n.rand.IntN(12); {
	case fault == 0:
		return lost
	case fault == 1:
		_ = n.deliver(m)
		return lost
	case fault == 2 && isChange:
		return status.Error(codes.Unimplemented, "a released replica is on the way")
	}
	err := n.deliver(m)
	answer := out.(*fleetpb.Acknowledgement)
	answer.Acknowledged = err == nil
	answer.AcceptsChanges = err == nil
	answer.AcceptsDeltas = n.rand.IntN(10) > 0
	return err
}

func (n *network) deliver(m proto.Message) (err error) {
	held, before := n.runner.cache.last("east")
	switch m := proto.Clone(m).(type) {
	case *fleetpb.ClusterCapacityNeeds:
		err = n.runner.RollUp(n.t.Context(), m)
	case *fleetpb.RollUpChange:
		err = n.runner.Change(n.t.Context(), m)
		if err == nil && held.Message.GetSequence() == m.GetBase() {
			n.seen["applied"]++
		} else if err == nil {
			n.seen["applied after a loss"]++
		}
	}
	held, after := n.runner.cache.last("east")
	if errors.Is(err, delta.ErrGap) {
		n.seen["gap"]++
	}
	if err != nil && after != before {
		n.t.Fatalf("the engine got a roll-up in spite of the error %v", err)
	}
	if after != nil {
		n.given[after] = n.sent[held.Message.GetSequence()]
		n.checkEqual(after, n.given[after])
	}
	if before != nil && after != before {
		n.checkShared(before, after)
	}
	return err
}

// checkEqual ignores the sequence, which the engine raises for repetitions.
func (n *network) checkEqual(r *rollups.RollUp, complete *fleetpb.ClusterCapacityNeeds) {
	t := n.t
	t.Helper()
	complete = proto.CloneOf(complete)
	complete.Sequence = r.Message.GetSequence()
	want, err := rollups.RollUpFromProto(complete)
	if err != nil || !proto.Equal(r.Message, complete) {
		t.Fatalf("error %v\n got %v\nwant %v", err, r.Message, complete)
	}
	var got rollups.RollUp
	n.runner.Read(func(time.Time, *engine.Engine) { got = *r })
	got.Message = want.Message
	got.Sequence = want.Sequence
	if !reflect.DeepEqual(&got, want) {
		t.Fatalf("\n got %+v\nwant %+v", got, *want)
	}
}

// checkShared requires that two consecutive roll-ups share what has not changed.
func (n *network) checkShared(before, after *rollups.RollUp) {
	same := func(a, b any) bool { return reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer() }
	for _, a := range before.Message.GetStanding() {
		if slices.ContainsFunc(after.Message.GetStanding(), func(b *fleetpb.MachinePods) bool { return proto.Equal(a, b) }) {
			n.seen["shared machine"]++
			if !same(before.Standing[a.GetMachine()], after.Standing[a.GetMachine()]) {
				n.t.Fatalf("machine %s has a new map", a.GetMachine())
			}
		}
	}
	for _, r := range []*rollups.RollUp{before, after} {
		if len(r.Needs) != len(r.Message.GetNeeds()) || !delta.Sorted(r.Message.GetStanding()) {
			return // a manager splits no row, and sorts its survey
		}
	}
	for i, a := range before.Message.GetNeeds() {
		j := slices.IndexFunc(after.Message.GetNeeds(), func(b *fleetpb.CapacityNeed) bool { return proto.Equal(a, b) })
		if j < 0 {
			continue
		}
		n.seen["shared row"]++
		if a != after.Message.GetNeeds()[j] || !same(before.Needs[i].Profile.Resources, after.Needs[j].Profile.Resources) {
			n.t.Fatalf("row %s was converted again", a.GetId())
		}
	}
}

// randomCluster has few IDs and values, so that rows and machines often return to an earlier state.
type randomCluster struct {
	rand     *rand.Rand
	rows     map[string]*fleetpb.CapacityNeed
	machines map[string]*fleetpb.MachinePods
	managed  int32
}

func (c *randomCluster) edit() {
	row := fmt.Sprint("need-", c.rand.IntN(5))
	machine := fmt.Sprint("m-", c.rand.IntN(6))
	count := func() int32 { return c.rand.Int32N(2) }
	switch c.rand.IntN(9) {
	case 0:
		delete(c.rows, row)
	case 1:
		delete(c.machines, machine)
	case 2:
		c.managed = count()
	case 3:
		c.machines[machine] = &fleetpb.MachinePods{Machine: machine}
	case 4, 5:
		c.rows[row] = &fleetpb.CapacityNeed{Id: row, Count: 1 + count(), Pending: count(), Resources: map[string]string{"cpu": "1", "memory": "1Gi"},
			Elsewhere: []*fleetpb.DomainPods{{TopologyKey: "zone", Pods: map[string]int32{"a": count(), "b": 1}}}}
	case 6:
		c.machines[machine] = &fleetpb.MachinePods{Machine: machine, Pods: map[string]int32{row: 1 + count()}}
	default:
		c.machines[machine] = &fleetpb.MachinePods{Machine: machine, Pods: map[string]int32{row: 3, "": 3}, Unprotected: 1 + count(), Jobs: count(),
			Transient: count(), Local: count(), Degraded: count(), Indispensable: count(), OldestJob: int64(count()), EvictionWeight: new(float64(count()))}
	}
}

// next changes the cluster, or does not, and returns its roll-up. Some roll-ups are unusual or invalid.
func (c *randomCluster) next() *fleetpb.ClusterCapacityNeeds {
	for range c.rand.IntN(3) {
		c.edit()
	}
	m := &fleetpb.ClusterCapacityNeeds{ClusterId: "east", Nodes: &fleetpb.NodeStates{Managed: c.managed}}
	for _, id := range slices.Sorted(maps.Keys(c.rows)) {
		m.Needs = append(m.Needs, c.rows[id])
	}
	for _, id := range slices.Sorted(maps.Keys(c.machines)) {
		m.Standing = append(m.Standing, c.machines[id])
	}
	switch c.rand.IntN(60) {
	case 0:
		m.Standing = nil
	case 1:
		slices.Reverse(m.Standing)
	case 2:
		slices.Reverse(m.Needs)
	case 3:
		m.Needs = append(m.Needs, m.Needs...)
	case 4:
		m.Needs = append(m.Needs, &fleetpb.CapacityNeed{Count: -1})
	case 5:
		m.Needs = append(m.Needs, &fleetpb.CapacityNeed{Count: 100_000_000})
	case 6:
		m.Standing = append(m.Standing, &fleetpb.MachinePods{Machine: "z", Local: -1})
	}
	return m
}
