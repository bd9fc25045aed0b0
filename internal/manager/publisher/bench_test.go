package publisher

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// BenchmarkUnchangedRollUp counts and encodes the roll-up of 100,000 pods that do not change. Half of the services have a rule.
func BenchmarkUnchangedRollUp(b *testing.B) {
	const (
		nodes    = 3333
		services = 2000
		replicas = 50
	)
	d := newDemand()
	d.hasPods = func(*corev1.Node) bool { return true }
	for i := range nodes {
		name := fmt.Sprint("node-", i)
		d.upsertNode(builders.Node(name).Machine(name).Zone(fmt.Sprint("zone-", i%3)).Allocatable("cpu", "16", "memory", "64Gi", "pods", "110").Ready().Obj())
	}
	for i := range services * replicas {
		service := i / replicas
		app := fmt.Sprint("app-", service)
		pod := builders.Pod("ns", fmt.Sprint("pod-", i)).Label("app", app).Owner("ReplicaSet", app).Node(fmt.Sprint("node-", i%nodes)).
			Requests("cpu", "500m", "memory", fmt.Sprint(1000+service, "Ki")).Phase(corev1.PodRunning).
			Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
		switch service % 4 {
		case 0:
			pod.PodAntiAffinity(corev1.LabelHostname, "app", app)
		case 1:
			pod.Spread(corev1.LabelTopologyZone, 1, corev1.DoNotSchedule)
		}
		d.countPod(pod.Obj())
	}
	var encoder delta.Encoder
	send := func() *fleetpb.RollUpChange {
		m, _, _, _ := d.snapshot(time.Time{}, nil)
		limitSurvey(m)
		m.Session = "s"
		defer encoder.Answered(&fleetpb.Acknowledgement{Acknowledged: true, AcceptsChanges: true, AcceptsDeltas: true})
		return encoder.Encode(m)
	}
	send()
	b.ReportAllocs()
	for b.Loop() {
		if c := send(); c.GetDelta() == nil || len(c.GetNeeds())+len(c.GetChanged()) > 0 {
			b.Fatalf("the change has %d rows and %d machines", len(c.GetNeeds()), len(c.GetChanged()))
		}
	}
}
