package schedulers

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// These shapes need all that the API server can do.
func TestEachSidePlacesThePodsOfARound(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: needs the programs of the schedulers")
	}
	wantNodes := map[string]int{"preempt": replicas, "planned": replicas / podsPerPlannedNode, "gangs": replicas}
	r := &rig{nodes: 100, dir: t.TempDir()}
	defer r.stop(t)
	for _, shape := range Shapes {
		if wantNodes[shape.Name] == 0 {
			continue
		}
		r.start(t, shape.Setting)
		results := r.play(t, shape, replicas)
		for _, side := range []SideName{Drover, Default, Tuned} {
			if got := results[side]; got.Nodes != wantNodes[shape.Name] || got.CPU <= 0 {
				t.Errorf("%s, side %s: got %+v, want %d nodes and some CPU time", shape.Name, side, got, wantNodes[shape.Name])
			}
		}
	}
}

func TestTheRunningPodsAreValidAndThreeOfTenHaveAntiAffinity(t *testing.T) {
	for setting, want := range map[Setting]float64{{}: 0.3, {WithoutRules: true}: 0} {
		c := NewCluster(100, setting)
		if err := newPlacement(c.nodes, c.running, uidsOf(c.running)).check(); err != nil {
			t.Error(err)
		}
		withRule := slices.DeleteFunc(slices.Clone(c.running), func(pod *corev1.Pod) bool { return pod.Spec.Affinity == nil })
		if got := float64(len(withRule)) / float64(len(c.running)); math.Abs(got-want) > 0.02 {
			t.Errorf("%+v: the share of pods with anti-affinity is %.2f, want %.2f", setting, got, want)
		}
	}
}

func TestANameSelectsOneShape(t *testing.T) {
	for i, shape := range Shapes {
		for j, other := range Shapes {
			if i != j && strings.Contains(other.Name, shape.Name) {
				t.Errorf("PART=/%s would also select %s", shape.Name, other.Name)
			}
		}
	}
}

func TestAnInvalidPlacementIsFound(t *testing.T) {
	// a and d are in the same zone.
	nodes := []*corev1.Node{newNode("a", 0).Obj(), newNode("b", 1).Obj(), newNode("c", 2).Obj(), newNode("d", 3).Obj()}
	for _, test := range []struct {
		name     string
		workload workload
		on       []string
		want     string
	}{
		{"a full node", workload{millicores: 8000}, []string{"a", "a"}, ""},
		{"too many cores", workload{millicores: 8001}, []string{"a", "a"}, "cpu: the pods need 16002m of 16"},
		{"too much memory", workload{mebibytes: 33 << 10}, []string{"a", "a"}, "memory"},
		{"too many pods", workload{}, slices.Repeat([]string{"a"}, 111), "pods: the pods need 111 of 110"},
		{"an unknown node", workload{}, []string{"e"}, "does not exist"},
		{"an even spread", workload{rule: hardSpread}, []string{"a", "b", "c", "d"}, ""},
		{"an empty zone", workload{rule: hardSpread}, []string{"a", "b", "d"}, "skew"},
		{"an uneven soft spread", workload{rule: softSpread}, []string{"a", "a"}, ""},
		{"replicas apart", workload{rule: requiredAntiAffinity}, []string{"a", "d"}, ""},
		{"replicas together", workload{rule: requiredAntiAffinity}, []string{"a", "a"}, "anti-affinity"},
	} {
		t.Run(test.name, func(t *testing.T) {
			var pods []*corev1.Pod
			for i, node := range test.on {
				pods = append(pods, test.workload.runningPod(i, node, rand.New(rand.NewPCG(1, 1))))
			}
			// Only the first pod is new: the others count all the same.
			err := newPlacement(nodes, pods, uidsOf(pods[:1])).check()
			if test.want == "" && err != nil {
				t.Errorf("got %v, want no error", err)
			}
			if test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("got %v, want an error with %q", err, test.want)
			}
		})
	}
}

func TestARoundPaysForItsShareOfTheNextCollection(t *testing.T) {
	cycle := gcCycle{cost: time.Second, room: 400}
	for roomLeft, want := range map[float64]time.Duration{400: 0, 300: 250 * time.Millisecond, 0: time.Second, 500: 0} {
		if got := cycle.debt(roomLeft); got != want {
			t.Errorf("with %.0f of 400 bytes left: got %s, want %s", roomLeft, got, want)
		}
	}
}

func TestTheTableHasTheMediansOfTheRounds(t *testing.T) {
	rounds := func(nodes int, millis ...time.Duration) (results []Result) {
		for _, each := range millis {
			results = append(results, Result{Pods: 100, CPU: each * time.Millisecond, Clock: each * time.Millisecond / 2, Nodes: nodes})
		}
		return results
	}
	got := Table([]Row{{Shape: "jobs", Results: map[SideName][]Result{
		Drover: rounds(10, 900, 100, 50), Default: rounds(80, 400, 400, 400), Tuned: rounds(20, 200, 300, 100),
	}}})
	const want = "| shape | ratio to default | ratio to tuned | CPU ms per pod: Drover / default / tuned | pods a second | nodes that got pods |\n" +
		"|---|---|---|---|---|---|\n" +
		"| `jobs` | 0.25 | 0.50 | 1.00 / 4.00 / 2.00 | 2000 / 500 / 1000 | 10 / 80 / 20 |\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
