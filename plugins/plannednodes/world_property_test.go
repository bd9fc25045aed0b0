package plannednodes

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// shapes has the CPUs of pods.
var shapes = []int{1, 2, 4, 7}

func shaped(name string, shape int) *builders.PodBuilder {
	return cpuPod(name, fmt.Sprint(shape)).Priority(int32(shape % 2))
}

// Machines are launched, become ready, fail and get other plans; pods are created and deleted; pods of other schedulers stay pending. No
// place is assigned twice, and when all plans have expired, no pod is pending that fits on a node.
func TestNoPodWaitsForAnExpiredPlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		var machines []string
		pods := 0
		coming := map[string]int{} // upcoming machines, with their CPUs
		plan := func() (plan []any, cpus int) {
			for _, shape := range shapes {
				if n := rapid.IntRange(0, 3).Draw(t, "places"); n > 0 {
					plan = append(plan, shaped("", shape), n)
					cpus += n * shape
				}
			}
			return plan, cpus
		}
		pick := func(from []string) string { return rapid.SampledFrom(from).Draw(t, "which") }
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				if len(w.twice) > 0 {
					t.Fatalf("no place was left for %v", w.twice)
				}
			},
			"pods come": func(t *rapid.T) {
				shape := rapid.SampledFrom(shapes).Draw(t, "shape")
				for range rapid.IntRange(1, 4).Draw(t, "count") {
					pods++
					w.create(shaped(fmt.Sprintf("p%03d", pods), shape))
				}
			},
			"a pod of another scheduler is created": func(t *rapid.T) {
				pods++
				w.ignore(shaped(fmt.Sprintf("x%03d", pods), rapid.SampledFrom(shapes).Draw(t, "shape")))
			},
			"a pod is deleted": func(t *rapid.T) {
				if len(w.pods) > 0 {
					w.delete(pick(slices.Sorted(maps.Keys(w.pods))))
				}
			},
			"a machine is announced": func(t *rapid.T) {
				name := fmt.Sprintf("m%03d", len(machines))
				plan, cpus := plan()
				machines = append(machines, name)
				coming[name] = max(cpus, 1)
				w.announce(name, plan...)
			},
			"a plan changes": func(t *rapid.T) {
				if len(machines) > 0 {
					plan, _ := plan()
					w.announce(pick(machines), plan...)
				}
			},
			"a node is created": func(t *rapid.T) {
				if len(coming) > 0 {
					name := pick(slices.Sorted(maps.Keys(coming)))
					w.node(name, fmt.Sprint(max(coming[name]-rapid.IntRange(0, 1).Draw(t, "less"), 1)))
					delete(coming, name)
				}
			},
			"a machine fails": func(t *rapid.T) {
				if len(coming) > 0 {
					name := pick(slices.Sorted(maps.Keys(coming)))
					w.fail(name)
					delete(coming, name)
				}
			},
			"a node is deleted": func(t *rapid.T) {
				if names := slices.Sorted(maps.Keys(w.infos)); len(names) > 0 {
					name := pick(names)
					for _, p := range w.pods {
						if p.pod.Spec.NodeName == name {
							delete(w.pods, p.pod.Name)
							w.plugin.deletePod(p.pod)
						}
					}
					w.removeNode(name)
				}
			},
			"time passes": func(t *rapid.T) { w.wait(time.Duration(rapid.IntRange(1, 40).Draw(t, "seconds")) * time.Second) },
		})
		w.wait(2*reservation + 5*probePeriod)
		for name, p := range w.pods {
			if p.pod.Spec.NodeName != "" {
				continue
			}
			for node, info := range w.infos {
				if hasRoom(info, podneeds.RequestsOf(&p.pod.Spec), nil, 0) {
					t.Fatalf("pod %s is %s, and node %s has room", name, w.where(name), node)
				}
			}
		}
	})
}

// If all machines become ready as planned, all pods are scheduled as planned, after one failed attempt each.
func TestPodsAreScheduledAsPlanned(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		pods := 0
		plans := map[string]map[int]int{}
		cpus := map[string]int{}
		for i := range rapid.IntRange(1, 6).Draw(t, "machines") {
			name := fmt.Sprint("m", i)
			plans[name] = map[int]int{}
			for _, shape := range shapes {
				n := rapid.IntRange(0, 4).Draw(t, "places")
				plans[name][shape] = n
				cpus[name] += n * shape
				for range n {
					pods++
					w.create(shaped(fmt.Sprintf("p%03d", pods), shape))
				}
			}
		}
		for name, plan := range plans {
			var pairs []any
			for shape, n := range plan {
				pairs = append(pairs, shaped("", shape), n)
			}
			w.announce(name, pairs...)
		}
		for _, name := range rapid.Permutation(slices.Sorted(maps.Keys(plans))).Draw(t, "order") {
			w.node(name, fmt.Sprint(max(cpus[name], 1)))
		}
		got := map[string]map[int]int{}
		for name := range plans {
			got[name] = map[int]int{}
		}
		for name, p := range w.pods {
			if p.pod.Spec.NodeName == "" {
				t.Fatalf("pod %s is %s", name, w.where(name))
			}
			got[p.pod.Spec.NodeName][int(podneeds.RequestsOf(&p.pod.Spec)["cpu"]/1000)]++
		}
		for name, plan := range plans {
			for shape, n := range plan {
				if got[name][shape] != n {
					t.Errorf("%d pods of %d CPUs on %s, want %d", got[name][shape], shape, name, n)
				}
			}
		}
		if n := w.failures(); n > pods {
			t.Errorf("%d pods failed %d times", pods, n)
		}
	})
}
