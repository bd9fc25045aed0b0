package dispatch

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/timeline"
)

func TestAJobMayNeedWhatAPoolGetsOnlyAtTheLaunch(t *testing.T) {
	f := newFleet(t)
	f.offer("other", "r1", 4, time.Minute, 1, "east")
	from := f.views["east"].Pools[0]
	from.Shape.Labels[corev1.LabelTopologyZone] = "a"
	from.Choices = []*fleetpb.NodeSelectorRequirement{{Key: labelKind, Operator: "In", Values: []string{"other", "a100"}}}
	pod := &f.submit("job", 2).Spec.PodSets[0].Template.Spec
	pod.NodeSelector = map[string]string{"topology.ebs.csi.aws.com/zone": "a"}
	pod.Containers[0].Resources.Requests[corev1.ResourceEphemeralStorage] = resource.MustParse("1Gi")
	f.expect("job: east a100, 2 other/r1 for east")
}

func TestOnlyTheBestPoolsOfACloudAreTried(t *testing.T) {
	f := newFleet(t)
	for i := range 2000 {
		f.offer(fmt.Sprint("h100-", i), "r1", 16, time.Minute, float64(10000+i), "east")
		f.views["east"].Pools[i].StockUnknown = true
	}
	f.views["east"].Pools[1999].Shape.Resources[gpu] = "16" // the dearest node, at the lowest price for a pod
	o := option{worker: newWorker("east", f.views["east"], f.dispatcher.Devices, f.now), sets: []nodefit.PodSet{{Name: "main", Count: 4, Profile: podneeds.Profile{
		Resources: capacity.Resources{gpu: 8}, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}}}}}
	stock := supply{stock: func(p *pool) int32 { return p.total }, limitsOf: currentLimits}
	o.place(timeline.Never, stock)
	if tried := placements(o.sets, nil, o.worker.pools, stock); len(tried) > maxUnknownPools+1 || o.machines[poolName{"h100-1999", "r1"}] != 2 {
		t.Errorf("%d placements, and the best has %v", len(tried), o.machines)
	}
}
