package plan

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// Three pods need host port 80. Two pools have nodes for them.
func TestPodsAvoidDaemonSetsWithTheirHostPort(t *testing.T) {
	profile := func(port int32) podneeds.Profile {
		return podneeds.ProfileOfPod(builders.Pod("a", "p").Requests("cpu", "1").HostPort(port).Obj())
	}
	const port = "a DaemonSet on nodes of cheap has a host port that the pods ask for"
	need := podneeds.Need{Profile: profile(80), Count: 3, Pending: 3}
	need.ID = need.Profile.ID()
	running := need
	running.Pending = 2
	everywhere := podneeds.Daemon{AntiAffinity: profile(80).AntiAffinity}
	onCheap := everywhere
	onCheap.NodeAffinity = [][]capacity.Requirement{{{Key: "pool", Operator: capacity.OperatorIn, Values: []string{"cheap"}}}}
	expected := everywhere
	expected.Expected = true
	expectedOnCheap := onCheap
	expectedOnCheap.Expected = true
	gang := need
	gang.Profile.Group = &podneeds.Group{Name: "a/gang", MinCount: 3}
	failed := SchedulingBackoff{Need: need.ID, HostPort: true}
	for _, test := range []struct {
		rule     string
		need     podneeds.Need
		daemon   podneeds.Daemon
		backoffs []SchedulingBackoff
		launches map[string]int
		reason   string
	}{
		{"a different port", need, podneeds.Daemon{AntiAffinity: profile(81).AntiAffinity}, nil, map[string]int{"cheap": 3}, ""},
		{"a DaemonSet on all nodes", need, everywhere, nil, nil, port},
		{"a DaemonSet on some nodes: others are launched", need, onCheap, nil, map[string]int{"dear": 3}, ""},
		{"an expected DaemonSet: one node is tried", need, expected, nil, map[string]int{"cheap": 1}, port},
		{"an expected DaemonSet: a gang gets all of its nodes", gang, expected, nil, map[string]int{"cheap": 3}, ""},
		{"a gang is tried again after a pause", gang, podneeds.Daemon{}, []SchedulingBackoff{{Need: need.ID}}, map[string]int{"cheap": 3}, ""},
		{"the node did not help: no further one", need, expected, []SchedulingBackoff{failed}, nil, port},
		{"the node did not help: one without the DaemonSet", need, expectedOnCheap, []SchedulingBackoff{failed}, map[string]int{"dear": 1}, "one more is tried"},
		{"the node helped: the pods run", running, expected, nil, map[string]int{"cheap": 3}, ""},
		{"the DaemonSet was deleted", need, podneeds.Daemon{}, []SchedulingBackoff{failed}, map[string]int{"cheap": 1}, "one more is tried"},
	} {
		t.Run(test.rule, func(t *testing.T) {
			var offerings []capacity.Offering
			for i, name := range []string{"cheap", "dear"} {
				offerings = append(offerings, capacity.Offering{Name: name, Cost: float64(1 + i), Labels: map[string]string{"pool": name},
					Allocatable: capacity.Resources{corev1.ResourceCPU: 16000}, Domains: []capacity.Domain{{Name: "a", Available: 9}}})
			}
			plan := Make(offerings, &Cluster{ID: "c", Needs: []podneeds.Need{test.need}, Daemons: []podneeds.Daemon{test.daemon}, SchedulingBackoffs: test.backoffs})
			launches := map[string]int{}
			for _, l := range plan.Launches {
				launches[l.Offering]++
			}
			if fmt.Sprint(launches) != fmt.Sprint(test.launches) {
				t.Errorf("launches %v, want %v", launches, test.launches)
			}
			if v := plan.Verdicts[0]; (v.Short > 0) != (test.reason != "") || !strings.Contains(v.Reason, test.reason) {
				t.Errorf("%d pods are short: %q; want %q", v.Short, v.Reason, test.reason)
			}
		})
	}
}

// The pods were there before the DaemonSet. They keep the port and their nodes.
func TestPodsThatHaveANodePortKeepIt(t *testing.T) {
	need := podneeds.Need{Profile: podneeds.ProfileOfPod(builders.Pod("a", "p").Requests("cpu", "1").HostPort(80).Obj()), Count: 1}
	need.ID = need.Profile.ID()
	plan := Make(nil, &Cluster{ID: "c", Needs: []podneeds.Need{need}, Daemons: []podneeds.Daemon{{AntiAffinity: need.Profile.AntiAffinity}},
		Machines: []Machine{{ID: "m", State: MachineActive, Allocatable: capacity.Resources{corev1.ResourceCPU: 16000}, Settled: true,
			Assignment: Assignment{Pods: map[string]int32{need.ID: 1}}}}})
	if v := plan.Verdicts[0]; v.Met != 1 || len(plan.Reclaims) > 0 {
		t.Errorf("verdict %+v, reclaims %v; want the pod to stay", v, plan.Reclaims)
	}
}

// The scheduler has had time to place the pods on the test node.
func TestANodePortOfAnExpectedDaemonSetCountsAfterAFailedNode(t *testing.T) {
	need := podneeds.Need{Profile: podneeds.ProfileOfPod(builders.Pod("a", "p").Requests("cpu", "1").HostPort(80).Obj()), Count: 1, Pending: 1}
	need.ID = need.Profile.ID()
	for _, ports := range [][]podneeds.AntiAffinity{nil, need.Profile.AntiAffinity} {
		plan := Make([]capacity.Offering{{Name: "node", Cost: 1, Allocatable: capacity.Resources{corev1.ResourceCPU: 16000},
			Domains: []capacity.Domain{{Name: "a", Available: 9}}}},
			&Cluster{ID: "c", Needs: []podneeds.Need{need}, Daemons: []podneeds.Daemon{{AntiAffinity: ports, Expected: true}}, FollowRunningPods: true,
				PodsByNode: map[string]map[string]int32{"m": {}},
				Machines: []Machine{{ID: "m", Offering: "node", Domain: "a", State: MachineActive, Settled: true,
					Assignment: Assignment{Pods: map[string]int32{need.ID: 1}}}}})
		blamed := false
		for _, backoff := range plan.SchedulingBackoffs {
			blamed = blamed || backoff.HostPort
		}
		if want := len(ports) > 0; blamed != want || (len(plan.Launches) == 0) != want {
			t.Errorf("with ports %v: setbacks %+v, launches %v", ports, plan.SchedulingBackoffs, plan.Launches)
		}
	}
}
