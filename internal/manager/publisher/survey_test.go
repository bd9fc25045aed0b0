package publisher

import (
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/protocol"
)

func TestTheSurveyIsSentUnaskedWhileAPodHasAHardRule(t *testing.T) {
	d := newDemand()
	pods := follow(d, d.countPod, d.deletePod)
	nodes := follow(d, d.upsertNode, d.nodes.delete)
	pod := func(name string) *builders.PodBuilder { return builders.Pod("ns", name).Label("app", name).Node("n") }
	hard := pod("hard").PodAntiAffinity(corev1.LabelHostname, "app", "db").Obj()
	for _, step := range []struct {
		event    string
		do       func()
		machines int
	}{
		{"a host port and a soft spread", func() {
			nodes.OnAdd(builders.Node("n").Machine("m").Obj(), false)
			pods.OnAdd(pod("soft").HostPort(80).Spread(corev1.LabelTopologyZone, 1, corev1.ScheduleAnyway).Obj(), false)
		}, 0},
		{"a hard rule", func() { pods.OnAdd(hard, false) }, 1},
		{"a node without an ID", func() { nodes.OnAdd(builders.Node("o").Provisioned().Obj(), false) }, 1},
		{"its ID", func() { nodes.OnAdd(builders.Node("o").Machine("m-2").Obj(), false) }, 2},
		{"the end of the rule", func() { pods.OnDelete(hard) }, 0},
	} {
		step.do()
		select {
		case <-d.changed:
		default:
			t.Errorf("no roll-up follows %s", step.event)
		}
		if msg, _, _, _ := d.snapshot(time.Time{}, nil); len(msg.Standing) != step.machines {
			t.Errorf("after %s the survey has %d machines, want %d", step.event, len(msg.Standing), step.machines)
		}
	}
}

func TestASurveyBeyondItsLimitIsLeftOutAndReported(t *testing.T) {
	m, err := operator.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	var logged []string
	s := &sender{env: operator.Env{Metrics: m}}
	s.outage.Log = funcr.New(func(_, line string) { logged = append(logged, line) }, funcr.Options{})
	const limit = protocol.MaxMachines
	for _, step := range []struct{ machines, sent, gauge, lines int }{{limit, limit, 0, 0}, {limit + 1, 0, 1, 1}, {limit + 2, 0, 1, 1}, {1, 1, 0, 1}} {
		msg := &fleetpb.ClusterCapacityNeeds{Needs: []*fleetpb.CapacityNeed{{}}, Standing: make([]*fleetpb.MachinePods, step.machines)}
		s.showExceeded(limitSurvey(msg))
		gauge := int(testutil.ToFloat64(m.ExceededLimits))
		if len(msg.Needs) != 1 || len(msg.Standing) != step.sent || gauge != step.gauge || len(logged) != step.lines {
			t.Fatalf("%+v: %d rows, %d machines, gauge %d, log %q", step, len(msg.Needs), len(msg.Standing), gauge, logged)
		}
	}
	if !strings.Contains(logged[0], "standing: 100001 entries") {
		t.Errorf("the log does not have the field and the value: %s", logged[0])
	}
}
