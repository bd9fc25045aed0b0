package podneeds_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/plan"
)

const restartAll = "RestartAllContainersOnContainerExits"

// The pod runs on the dear machine m. The other node has room for it.
func TestASavingCountsOnNoOlderNodeThatLacksAFeature(t *testing.T) {
	for _, test := range []struct {
		rule              string
		ofSource, ofOther []string
		otherIsNewer      bool
		needsNoFeature    bool
		moves             bool
	}{
		{rule: "the other node lacks the feature", ofSource: []string{restartAll}},
		{rule: "it has the feature", ofSource: []string{restartAll}, ofOther: []string{restartAll}, moves: true},
		{rule: "no node declares features", moves: true},
		{rule: "the pod needs none", ofSource: []string{restartAll}, needsNoFeature: true, moves: true},
		{rule: "a newer node is left to the drain", ofSource: []string{restartAll}, otherIsNewer: true, moves: true},
	} {
		for _, static := range []bool{false, true} {
			r := podneeds.NewRollup()
			r.UpsertNode(builders.Node("m").Machine("m").Allocatable("cpu", "4", "pods", "9").Declares(test.ofSource...).Ready().Obj())
			other := builders.Node("o").Allocatable("cpu", "4", "memory", "4Gi", "pods", "9").Declares(test.ofOther...).Ready()
			if !static {
				other.Machine("o")
			}
			node := other.Obj()
			if test.otherIsNewer {
				node.CreationTimestamp = metav1.NewTime(node.CreationTimestamp.Add(time.Hour))
			}
			r.UpsertNode(node)
			pod := builders.Pod("ns", "p").Owner("ReplicaSet", "p").Requests("cpu", "1").Node("m")
			if !test.needsNoFeature {
				pod.RestartsAllContainers()
			}
			for _, p := range []*builders.PodBuilder{pod, builders.Pod("ns", "fixed").Requests("cpu", "2").Node("o")} {
				if err := r.UpsertPod(p.Obj()); err != nil {
					t.Fatal(err)
				}
			}
			c := &plan.Cluster{Needs: r.Snapshot().Needs, PodsByNode: r.SurveyAt(time.Time{}).Pods, Consolidate: true}
			c.StaticRoom = r.StaticRoomForSavings(c.Needs, fit.OnStaticNode, twoVolumes)
			offering := capacity.Offering{Name: "m", Cost: 1, Allocatable: capacity.Resources{corev1.ResourceCPU: 4000}, Domains: []capacity.Domain{{Name: "a"}}}
			for id, pods := range c.PodsByNode {
				c.Machines = append(c.Machines, plan.Machine{ID: id, Offering: "m", Domain: "a", State: plan.MachineActive, Settled: true, Cost: 1,
					Allocatable: offering.Allocatable, Assignment: plan.Assignment{Pods: pods}, ReclaimRefused: id == "o"})
			}
			if moves := plan.Make([]capacity.Offering{offering}, c).Assignments["m"].Leaving; moves != test.moves {
				t.Errorf("%s, static %t: the pod moves: %t", test.rule, static, moves)
			}
		}
	}
}
