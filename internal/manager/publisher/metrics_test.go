package publisher

import (
	"errors"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

func TestLastSuccessIsTheTimeOfTheLastAcknowledgedRollUp(t *testing.T) {
	registry := prometheus.NewRegistry()
	m, err := operator.NewMetrics(registry)
	if err != nil {
		t.Fatal(err)
	}
	clock := clocktesting.NewFakeClock(time.Unix(1000, 0))
	client := &sends{calls: make(chan *fleetpb.ClusterCapacityNeeds, 3), answers: make(chan error, 1)}
	s := &sender{
		env: operator.Env{Config: testConfig(), Clock: clock, Metrics: m}, session: "s", demand: newDemand(),
		client:    &delta.Sender{Complete: client},
		currentAt: func() time.Time { return time.Unix(900, 0) }, // a stale cache
		omissions: &omissions{recorder: events.NewFakeRecorder(100), clock: clock},
	}
	for _, step := range []struct {
		answer error
		want   float64
	}{{nil, 1000}, {errors.New("unavailable"), 1000}, {nil, 1020}} {
		client.answers <- step.answer
		if err := s.send(t.Context()); !errors.Is(err, step.answer) {
			t.Fatalf("send: %v, want %v", err, step.answer)
		}
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]float64{}
		for _, f := range families {
			got[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
		}
		if got["drover_rollup_last_success_timestamp_seconds"] != step.want || got["drover_rollup_demand_timestamp_seconds"] != 900 {
			t.Errorf("at %d: %v, want the last success at %v and the demand of 900", clock.Now().Unix(), got, step.want)
		}
		clock.Step(10 * time.Second)
	}
}
