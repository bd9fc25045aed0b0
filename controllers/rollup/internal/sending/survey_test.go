package sending

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestTheSurveyIsSentUnaskedWhileAPodHasAHardRule(t *testing.T) {
	d := newDemand(capacity.DemandTotal)
	pods, nodes := follow(d, d.countPod, d.deletePod), follow(d, d.upsertNode, d.nodes.delete)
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
		if msg, _, _ := d.snapshot(time.Time{}, nil); len(msg.Standing) != step.machines {
			t.Errorf("after %s the survey has %d machines, want %d", step.event, len(msg.Standing), step.machines)
		}
	}
}
