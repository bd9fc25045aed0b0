package drain

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal"
)

var noon = time.Date(2026, 4, 14, 12, 0, 0, 0, time.UTC)

func hosting(node *builders.NodeBuilder, pods ...*builders.PodBuilder) *Host {
	var list []*corev1.Pod
	for _, p := range pods {
		list = append(list, p.Obj())
	}
	return HostOf(node.Obj(), list, fit.Cluster{}, noon)
}

func takenBelow(priority int32, h *Host) *Host {
	h.Below = &priority
	h.instruction = &Instruction{Removal: RemovalOf(removal.Removal{}, h.Below), Below: h.Below}
	return h
}

func worker(name string) *builders.NodeBuilder {
	return builders.Node(name).Machine("m-"+name).Allocatable("cpu", "4", "memory", "8Gi", "pods", "10").Ready()
}

func web(name string) *builders.PodBuilder {
	return builders.Pod("ns", name).Requests("cpu", "1").Owner("ReplicaSet", "web")
}

// db returns a pod with anti-affinity per zone.
func db(name string) *builders.PodBuilder {
	return web(name).Label("app", "db").PodAntiAffinity(corev1.LabelTopologyZone, "app", "db")
}

func spreadBy(key, name string) *builders.PodBuilder {
	return web(name).Label("app", "web").Spread(key, 1, corev1.DoNotSchedule)
}

func names(hosts []*Host) string {
	var out []string
	for _, h := range hosts {
		out = append(out, h.Name)
	}
	return strings.Join(out, " ")
}

func TestChoose(t *testing.T) {
	gpu := corev1.Taint{Key: "gpu", Value: "yes", Effect: corev1.TaintEffectNoSchedule}
	for _, c := range []struct {
		rule       string
		count      int
		candidates []*Host
		others     []*Host
		pending    []*builders.PodBuilder
		want       string
		kept       map[string]string // node to a part of the reason
	}{
		{
			rule: "anti-affinity between workloads applies in both directions", count: 2,
			candidates: []*Host{hosting(worker("a"), web("p").PodAntiAffinity(corev1.LabelHostname, "app", "cache"))},
			others: []*Host{hosting(worker("b"), web("q").Label("app", "cache")),
				hosting(worker("c"), web("r").PodAntiAffinityTerm(corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{}}))},
			kept: map[string]string{"a": "2 already have a pod that it must not share a domain with"},
		},
		{
			rule: "a pending pod needs no node that its affinity excludes", count: 1, want: "a",
			candidates: []*Host{hosting(worker("a"))},
			others:     []*Host{hosting(worker("b"), web("q").Label("app", "cache").Requests("cpu", "4"))},
			pending: []*builders.PodBuilder{web("p").PodAffinity(corev1.LabelHostname, "app", "cache"),
				web("sibling").Label("app", "cache").PodAffinity(corev1.LabelHostname, "app", "cache")},
		},
		{
			rule: "but the first pod of its kind does", count: 1, candidates: []*Host{hosting(worker("a"))}, kept: map[string]string{"a": "is pending"},
			pending: []*builders.PodBuilder{web("p").Label("app", "cache").PodAffinity(corev1.LabelHostname, "app", "cache")},
		},
		{
			rule: "a pod moves only to a pod that its affinity selects", count: 1, kept: map[string]string{"a": "are not near a pod"},
			candidates: []*Host{hosting(worker("a"), web("p").PodAffinity(corev1.LabelHostname, "app", "cache"))},
			others:     []*Host{hosting(worker("b"), web("q"))},
		},
		{
			rule: "which may move with it", count: 1, want: "a",
			candidates: []*Host{hosting(worker("a"), web("p").Requests("cpu", "2").PodAffinity(corev1.LabelHostname, "app", "cache"),
				web("target").Label("app", "cache"))},
			others: []*Host{hosting(worker("b"), web("q"))},
		},
		{
			rule: "anti-affinity does not apply to a pod that is terminating", count: 1, want: "a",
			candidates: []*Host{hosting(worker("a"), web("p").PodAntiAffinity(corev1.LabelHostname, "app", "cache"))},
			others:     []*Host{hosting(worker("b"), web("q").Label("app", "cache").Terminating(noon))},
		},
		{
			rule:  "empty nodes go first, in order of name",
			count: 2,
			candidates: []*Host{
				hosting(worker("a"), web("p")), hosting(worker("c")), hosting(worker("b")), hosting(worker("d")),
			},
			want: "b c",
		},
		{
			rule:  "DaemonSet, mirror, finished and terminating pods leave a node empty",
			count: 1,
			candidates: []*Host{hosting(worker("a"),
				builders.Pod("ns", "d").Daemon("d"), builders.Pod("ns", "m").Mirror(),
				web("done").Phase(corev1.PodFailed))},
			want: "a",
		},
		{
			rule:  "then the lowest priority, and then the fewest pods",
			count: 2,
			candidates: []*Host{
				hosting(worker("a"), web("a1").Priority(100)),
				hosting(worker("b"), web("b1"), web("b2")),
				hosting(worker("c"), web("c1"), web("c2"), web("c3")),
			},
			others: []*Host{hosting(worker("free").Allocatable("cpu", "8", "pods", "110"))},
			want:   "b c",
		},
		{
			rule:       "all pods must fit elsewhere together",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("p1"), web("p2"), web("p3"))},
			others:     []*Host{hosting(worker("x").Allocatable("cpu", "2", "pods", "10"))},
			kept:       map[string]string{"a": "pod ns/p3 fits on no other node: 1 have too little free cpu"},
		},
		{
			rule:       "pods need not fit elsewhere if another cluster gets the node",
			count:      1,
			candidates: []*Host{takenBelow(1, hosting(worker("a"), web("p1"), web("p2"), web("p3")))},
			others:     []*Host{hosting(worker("x").Allocatable("cpu", "2", "pods", "10"))},
			want:       "a",
		},
		{
			rule:       "an unmovable pod keeps a node that another cluster would get",
			count:      1,
			candidates: []*Host{takenBelow(1, hosting(worker("a"), builders.Pod("ns", "bare")))},
			kept:       map[string]string{"a": "pod ns/bare"},
		},
		{
			rule:       "a pod of the same priority keeps a node that another cluster would get",
			count:      1,
			candidates: []*Host{takenBelow(0, hosting(worker("a"), web("p1")))},
			others:     []*Host{hosting(worker("x"))},
			kept:       map[string]string{"a": "pod ns/p1 has priority 0"},
		},
		{
			rule:       "pods on a node use its resources, DaemonSet pods included",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("p1"))},
			others:     []*Host{hosting(worker("x"), builders.Pod("ns", "d").Daemon("d").Requests("cpu", "3500m"))},
			kept:       map[string]string{"a": "too little free"},
		},
		{
			rule:       "pods that were moved to a candidate are moved again with it",
			count:      3,
			candidates: []*Host{hosting(worker("a"), web("a1"), web("a2")), hosting(worker("b"), web("b1"), web("b2")), hosting(worker("c"), web("c1"), web("c2"))},
			want:       "a",
			kept: map[string]string{
				"b": "too little free",
				"c": "too little free",
			},
		},
		{
			rule:       "a closed node takes no pods",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("p1"))},
			others:     []*Host{hosting(worker("x").Unschedulable())},
			kept:       map[string]string{"a": "1 take no new pods"},
		},
		{
			rule:       "a node that is not ready takes no pods",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("p1"))},
			others:     []*Host{hosting(builders.Node("x").Allocatable("cpu", "4", "pods", "10"))},
			kept:       map[string]string{"a": "1 take no new pods"},
		},
		{
			rule:       "taints keep a pod away",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("p1"))},
			others:     []*Host{hosting(worker("x").Taint(gpu.Key, gpu.Value, gpu.Effect))},
			kept:       map[string]string{"a": "taints that it does not tolerate"},
		},
		{
			rule:       "a toleration allows a taint",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("p1").Tolerates("gpu", corev1.TaintEffectNoSchedule))},
			others:     []*Host{hosting(worker("x").Taint(gpu.Key, gpu.Value, gpu.Effect))},
			want:       "a",
		},
		{
			rule:       "node selectors are kept",
			count:      1,
			candidates: []*Host{hosting(worker("a").Label("disk", "ssd"), web("p1").NodeSelector("disk", "ssd"))},
			others:     []*Host{hosting(worker("x"))},
			kept:       map[string]string{"a": "node selector"},
		},
		{
			rule:       "required affinity is kept",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("p1").NodeAffinity(builders.NodeExpr("disk", corev1.NodeSelectorOpIn, "ssd")))},
			others:     []*Host{hosting(worker("x").Label("disk", "hdd")), hosting(worker("y").Label("disk", "ssd"))},
			want:       "a",
		},
		{
			rule:       "host ports are kept apart",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("p1").HostPort(80))},
			others:     []*Host{hosting(worker("x"), builders.Pod("ns", "d").Daemon("d").HostPort(80))},
			kept:       map[string]string{"a": "host port"},
		},
		{
			rule:       "volumes keep a pod in its zone",
			count:      1,
			candidates: []*Host{hosting(worker("a").Zone("z1"), web("p1").Claim("data"))},
			others:     []*Host{hosting(worker("x").Zone("z2"))},
			kept:       map[string]string{"a": "another zone than its volumes"},
		},
		{
			rule:  "members of an anti-affinity set stay apart",
			count: 1,
			candidates: []*Host{hosting(worker("a").Label(corev1.LabelHostname, "a"),
				web("p1").Label("app", "db").PodAntiAffinity(corev1.LabelHostname, "app", "db"))},
			others: []*Host{hosting(worker("x").Label(corev1.LabelHostname, "x"),
				web("p2").Label("app", "db").PodAntiAffinity(corev1.LabelHostname, "app", "db"))},
			kept: map[string]string{"a": "must not share a domain"},
		},
		{
			rule:  "a spread is not made worse",
			count: 1,
			candidates: []*Host{hosting(worker("a").Zone("z1"),
				spreadBy(corev1.LabelTopologyZone, "p1"))},
			others: []*Host{hosting(worker("x").Zone("z2"), web("other-profile").Label("app", "web"))},
			kept:   map[string]string{"a": "could break its spread"},
		},
		{
			rule: "a pod moves to another zone if the skew allows it", count: 1, want: "a",
			candidates: []*Host{hosting(worker("a").Zone("z1"), spreadBy(corev1.LabelTopologyZone, "p1"))},
			others:     []*Host{hosting(worker("x").Zone("z2"))},
		},
		{
			rule: "the skew includes the pods that have moved", count: 1, kept: map[string]string{"a": "pod ns/p2"},
			candidates: []*Host{hosting(worker("a").Zone("z1"), spreadBy(corev1.LabelTopologyZone, "p1"), spreadBy(corev1.LabelTopologyZone, "p2"))},
			others:     []*Host{hosting(worker("x").Zone("z2"))},
		},
		{
			rule: "a pod joins another one of its spread if all remaining nodes have one", count: 1, want: "a",
			candidates: []*Host{hosting(worker("a"), spreadBy(corev1.LabelHostname, "p1"))},
			others:     []*Host{hosting(worker("x"), spreadBy(corev1.LabelHostname, "p2"))},
		},
		{
			rule: "but not if a full node has none", count: 1, kept: map[string]string{"a": "too many pods of its spread"},
			candidates: []*Host{hosting(worker("a"), spreadBy(corev1.LabelHostname, "p1"))},
			others:     []*Host{hosting(worker("x"), spreadBy(corev1.LabelHostname, "p2")), hosting(worker("y"), web("q").Requests("cpu", "4"))},
		},
		{
			rule:  "ScheduleAnyway does not matter",
			count: 1,
			candidates: []*Host{hosting(worker("a").Zone("z1"),
				web("p1").Spread(corev1.LabelTopologyZone, 1, corev1.ScheduleAnyway))},
			others: []*Host{hosting(worker("x").Zone("z2"))},
			want:   "a",
		},
		{
			rule:       "a pod without a controller keeps its node",
			count:      1,
			candidates: []*Host{hosting(worker("a"), builders.Pod("ns", "bare").Requests("cpu", "1"))},
			others:     []*Host{hosting(worker("x"))},
			kept:       map[string]string{"a": "pod ns/bare has no controller"},
		},
		{
			rule:       "an annotation of a pod keeps its node",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("p1").Annotation(eviction.AnnotationDoNotDisrupt, "true"))},
			others:     []*Host{hosting(worker("x"))},
			kept:       map[string]string{"a": eviction.AnnotationDoNotDisrupt},
		},
		{
			rule:  "an annotation of a node keeps it, even if it is empty",
			count: 3,
			candidates: []*Host{hosting(worker("a").Annotation(eviction.AnnotationDoNotDisrupt, "true")),
				hosting(worker("b").Annotation(podneeds.AnnotationNoScaleDown, "true")), hosting(worker("c").Annotation(podneeds.AnnotationNoScaleDown, "false"))},
			want: "c",
			kept: map[string]string{"a": eviction.AnnotationDoNotDisrupt, "b": podneeds.AnnotationNoScaleDown},
		},
		{
			rule:  "no annotation keeps a node that its provider terminates",
			count: 2,
			candidates: []*Host{takenBelow(math.MaxInt32, hosting(worker("a").Annotation(eviction.AnnotationDoNotDisrupt, "true"))),
				takenBelow(math.MaxInt32, hosting(worker("b"), builders.Pod("ns", "bare"), web("p").Annotation(eviction.AnnotationDoNotDisrupt, "true")))},
			want: "a b",
		},
		{
			rule:  "an annotation can keep a pod for a while after its start",
			count: 3,
			candidates: []*Host{hosting(worker("a"), web("p1").Annotation(eviction.AnnotationDoNotDisrupt, "1h").Started(noon.Add(-59*time.Minute))),
				hosting(worker("b"), web("p2").Annotation(eviction.AnnotationDoNotDisrupt, "1h").Started(noon.Add(-time.Hour))),
				hosting(worker("c"), web("p3").Annotation(eviction.AnnotationDoNotDisrupt, "soon").Started(noon))},
			others: []*Host{hosting(worker("x"))},
			want:   "b c",
			kept:   map[string]string{"a": eviction.AnnotationDoNotDisrupt + ": 1h"},
		},
		{
			rule:       "pending pods get the free resources first",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("a1"))},
			others:     []*Host{hosting(worker("x").Allocatable("cpu", "1", "pods", "10"))},
			pending:    []*builders.PodBuilder{web("p")},
			kept:       map[string]string{"a": "pod ns/a1 fits on no other node: 1 have too little free"},
		},
		{
			rule:       "a node that a pending pod needs is kept",
			count:      1,
			candidates: []*Host{hosting(worker("a"))},
			others:     []*Host{hosting(worker("x").Allocatable("cpu", "1", "pods", "10"))},
			pending:    []*builders.PodBuilder{web("p").Requests("cpu", "2")},
			kept:       map[string]string{"a": "pod ns/p is pending and fits on no other node"},
		},
		{
			rule:       "the anti-affinity of a terminating pod does not matter",
			count:      1,
			candidates: []*Host{hosting(worker("a").Zone("z2"))},
			others:     []*Host{hosting(worker("x").Zone("z1"), db("old").Terminating(time.Unix(1, 0)))},
			pending:    []*builders.PodBuilder{db("new")},
			want:       "a",
		},
		{
			rule:       "a pending pod that fits nowhere does not matter",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("a1"))},
			others:     []*Host{hosting(worker("x").Allocatable("cpu", "1", "pods", "10"))},
			pending:    []*builders.PodBuilder{web("p").Requests("cpu", "64")},
			want:       "a",
		},
		{
			rule:       "a failed move changes nothing",
			count:      1,
			candidates: []*Host{hosting(worker("a"), web("a1"), web("a2").NodeSelector("no", "where")), hosting(worker("b"), web("b1").Priority(5), web("b2"))},
			others:     []*Host{hosting(worker("x").Allocatable("cpu", "2", "pods", "2"))},
			want:       "b",
			kept:       map[string]string{"a": "pod ns/a2"},
		},
	} {
		t.Run(c.rule, func(t *testing.T) {
			hosts := append(slices.Clone(c.candidates), c.others...)
			cluster := Cluster{Hosts: func() []*Host { return hosts }}
			for _, p := range c.pending {
				pending := ResidentOf(p.Obj(), fit.Cluster{}, noon)
				pending.Pending = true
				cluster.Pending = append(cluster.Pending, pending)
			}
			chosen, kept := Choose(c.count, c.candidates, cluster)
			if got := names(chosen); got != c.want {
				t.Errorf("chosen are %q, want %q", got, c.want)
			}
			reasons := map[string]string{}
			for _, k := range kept {
				reasons[k.Host.Name] = k.Reason
			}
			if got, want := slices.Sorted(maps.Keys(reasons)), slices.Sorted(maps.Keys(c.kept)); !slices.Equal(got, want) {
				t.Errorf("kept are %v, want %v", reasons, c.kept)
			}
			for name, part := range c.kept {
				if !strings.Contains(reasons[name], part) {
					t.Errorf("%s is kept because %q, want %q in it", name, reasons[name], part)
				}
			}
		})
	}
}

// For any cluster, Choose returns at most as many nodes as requested and none with unmovable pods. All evicted pods fit on the others
// together. The Hosts do not change.
func TestPodsOfChosenNodesFitElsewhere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var hosts, candidates []*Host
		n := rapid.IntRange(1, 8).Draw(t, "hosts")
		for i := range n {
			h := &Host{Machine: "m", Node: fit.Node{Name: fmt.Sprint("h", i),
				Free: capacity.Resources{corev1.ResourceCPU: rapid.Int64Range(0, 8).Draw(t, "free"), corev1.ResourcePods: 20}},
				Closed: rapid.IntRange(0, 5).Draw(t, "closed") == 0}
			for j := range rapid.IntRange(0, 4).Draw(t, "pods") {
				p := Resident{Name: fmt.Sprintf("p%d-%d", i, j), Pod: fit.Pod{Profile: podneeds.Profile{
					Priority:  rapid.Int32Range(0, 3).Draw(t, "priority"),
					Resources: capacity.Resources{corev1.ResourceCPU: rapid.Int64Range(1, 4).Draw(t, "cpu")}}}}
				if rapid.IntRange(0, 9).Draw(t, "stays") == 0 {
					p.Unmovable = "stays"
				}
				h.Residents = append(h.Residents, p)
			}
			hosts = append(hosts, h)
			if rapid.Bool().Draw(t, "candidate") {
				candidates = append(candidates, h)
			}
		}
		count := rapid.IntRange(0, 8).Draw(t, "count")
		before := fmt.Sprintf("%+v", flat(hosts))
		chosen, kept := Choose(count, candidates, Cluster{Hosts: func() []*Host { return hosts }})
		if after := fmt.Sprintf("%+v", flat(hosts)); after != before {
			t.Fatalf("the hosts were changed: %s, before %s", after, before)
		}
		if len(chosen) > count {
			t.Fatalf("%d chosen, %d asked for", len(chosen), count)
		}
		if len(chosen) < count && len(chosen)+len(kept) != len(candidates) {
			t.Fatalf("%d chosen and %d kept of %d candidates: one was not looked at", len(chosen), len(kept), len(candidates))
		}
		gone := map[string]bool{}
		for _, h := range chosen {
			gone[h.Name] = true
			for _, p := range h.Residents {
				if p.Unmovable != "" {
					t.Fatalf("%s is chosen though it has %s", h.Name, p.Name)
				}
			}
		}
		// A necessary condition that needs no bin packing: the evicted pods request no more than what is free.
		var displaced, free int64
		for _, h := range hosts {
			switch {
			case gone[h.Name]:
				for _, p := range h.Residents {
					displaced += p.Resources[corev1.ResourceCPU]
				}
			case !h.Closed:
				free += h.Free[corev1.ResourceCPU]
			}
		}
		if displaced > free {
			t.Fatalf("%d are displaced, %d are free", displaced, free)
		}
	})
}

func flat(hosts []*Host) (out []Host) {
	for _, h := range hosts {
		out = append(out, *h)
	}
	return out
}

// The number of running drains is bounded. A host whose pods fit nowhere stays cordoned until the others are empty, so that no pods are
// evicted twice.
func TestBegin(t *testing.T) {
	small := hosting(worker("small"), web("s"))
	large := hosting(worker("large"), web("l").Requests("cpu", "4"))
	for _, h := range []*Host{small, large} {
		h.Closed = true
		h.Reclaiming = true
	}
	room := hosting(worker("room").Allocatable("cpu", "2", "pods", "10"))
	cluster := Cluster{Hosts: func() []*Host { return []*Host{small, large, room} }}
	for _, c := range []struct {
		slots, running int
		marked         []*Host
		begin          string
		kept           int
	}{
		{1, 0, []*Host{small, large}, "small", 0},
		{1, 1, []*Host{small, large}, "", 0},
		{2, 1, []*Host{large}, "", 0},
		{2, 0, []*Host{large}, "", 1},
	} {
		begin, kept := Begin(c.slots, c.running, c.marked, cluster)
		if names(begin) != c.begin || len(kept) != c.kept {
			t.Errorf("%d slots, %d running: %q begin and %d are kept, want %q and %d", c.slots, c.running, names(begin), len(kept),
				c.begin, c.kept)
		}
	}
}

// A node is needed if an evicted pod fits on no other.
func TestNeeded(t *testing.T) {
	leaving := hosting(worker("leaving"))
	leaving.Closed = true
	leaving.Reclaiming = true
	drained := hosting(worker("drained"))
	drained.Closed = true
	room := hosting(worker("room").Allocatable("cpu", "1", "pods", "10"))
	cluster := Cluster{Hosts: func() []*Host { return []*Host{drained, leaving, room} }}
	for _, c := range []struct {
		pending []*builders.PodBuilder
		want    string
	}{
		{nil, ""},
		{[]*builders.PodBuilder{web("a")}, ""},
		{[]*builders.PodBuilder{web("a"), web("b")}, "leaving"},
		{[]*builders.PodBuilder{web("a").Requests("cpu", "64")}, ""},
	} {
		cluster.Pending = nil
		for _, p := range c.pending {
			cluster.Pending = append(cluster.Pending, ResidentOf(p.Obj(), fit.Cluster{}, noon))
		}
		var hosts []*Host
		for _, k := range Needed(cluster) {
			hosts = append(hosts, k.Host)
		}
		if names(hosts) != c.want {
			t.Errorf("%d pending pods: %q are needed, want %q", len(c.pending), names(hosts), c.want)
		}
	}
}

// BenchmarkNeeded: 10,000 pending pods that fit on none of 1,000 nodes, of which 100 are being drained.
func BenchmarkNeeded(b *testing.B) {
	var hosts []*Host
	for i := range 1000 {
		h := hosting(worker(fmt.Sprint("n-", i)), web("p").Requests("cpu", "3500m"))
		h.Reclaiming = i%10 == 0
		h.Closed = h.Reclaiming
		hosts = append(hosts, h)
	}
	cluster := Cluster{Hosts: func() []*Host { return hosts }}
	for i := range 10_000 {
		cluster.Pending = append(cluster.Pending, ResidentOf(web(fmt.Sprint("p-", i)).Requests("cpu", fmt.Sprint(1+i%3)).Obj(), fit.Cluster{}, noon))
	}
	for b.Loop() {
		Needed(cluster)
	}
}

// A consolidation moves a large pod and a smaller one with a GPU. The first node with room for the large pod has the only GPU.
func TestPodsAreCheckedOnTheirTargetsFirst(t *testing.T) {
	large := web("large").Requests("cpu", "4")
	gpu := web("gpu").Requests("cpu", "2", "nvidia.com/gpu", "1")
	plan := func(pod *builders.PodBuilder) map[string]int32 {
		return map[string]int32{ResidentOf(pod.Obj(), fit.Cluster{}, noon).ProfileID: 1}
	}
	for _, c := range []struct {
		rule   string
		a, b   map[string]int32
		closed bool
		want   string
	}{
		{rule: "without targets, the first node that fits gets a pod"},
		{rule: "the targets have room", a: plan(gpu), b: plan(large), want: "from"},
		{rule: "a target is checked, not believed", a: plan(gpu), b: plan(large), closed: true},
	} {
		from := hosting(worker("from").Allocatable("cpu", "8", "nvidia.com/gpu", "1", "pods", "10"), large, gpu)
		a := hosting(worker("a").Allocatable("cpu", "4", "nvidia.com/gpu", "1", "pods", "10"))
		b := hosting(worker("b"))
		a.plannedPods = c.a
		b.plannedPods = c.b
		b.Closed = c.closed
		if chosen, kept := Choose(1, []*Host{from}, Cluster{Hosts: func() []*Host { return []*Host{from, a, b} }}); names(chosen) != c.want {
			t.Errorf("%s: chosen are %q, want %q; kept: %v", c.rule, names(chosen), c.want, kept)
		}
	}
}

func TestAnEmptyNodeGetsPodsOnlyForAReason(t *testing.T) {
	pod := web("p").Spread(corev1.LabelTopologyZone, 1, corev1.DoNotSchedule)
	target := map[string]int32{ResidentOf(pod.Obj(), fit.Cluster{}, noon).ProfileID: 1}
	for _, c := range []struct {
		rule           string
		cause          capacity.RemovalCause
		guessed, moves bool
		change         func(to *Host)
	}{
		{rule: "not for a surplus", cause: capacity.RemovalSurplus},
		{rule: "not for a consolidation that has no pods for it", cause: capacity.RemovalConsolidated},
		{rule: "it is a target", cause: capacity.RemovalConsolidated, moves: true, change: func(to *Host) { to.plannedPods = target }},
		{rule: "also in another domain of a spread", cause: capacity.RemovalConsolidated, moves: true,
			change: func(to *Host) {
				to.plannedPods = target
				to.Labels[corev1.LabelTopologyZone] = "z2"
			}},
		{rule: "it is a static node", cause: capacity.RemovalSurplus, moves: true, change: func(to *Host) { to.Machine = "" }},
		{rule: "the pod's node is replaced", cause: capacity.RemovalReplaced, moves: true},
		{rule: "an autoscaler that states no cause sends no targets", cause: capacity.RemovalSurplus, guessed: true, moves: true},
	} {
		from := hosting(worker("from").Zone("z1"), pod)
		to := hosting(worker("to").Zone("z1"))
		from.instruction = &Instruction{Removal: removal.Removal{Cause: c.cause}, Stated: !c.guessed}
		if c.change != nil {
			c.change(to)
		}
		if chosen, kept := Choose(1, []*Host{from}, Cluster{Hosts: func() []*Host { return []*Host{from, to} }}); (len(chosen) == 1) != c.moves {
			t.Errorf("%s: chosen are %q; kept: %v", c.rule, names(chosen), kept)
		}
	}
}

// The manager's cache drops the other volumes, but the simulator and callers of package rollup pass whole pods.
func TestOnlyAVolumeWithAClaimKeepsAPodInItsZone(t *testing.T) {
	for name, c := range map[string]struct {
		source corev1.VolumeSource
		moves  bool
	}{
		"emptyDir":  {corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}, true},
		"configMap": {corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{}}, true},
		"claim":     {corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}, false},
		"ephemeral": {corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}, false},
	} {
		pod := web("p").Obj()
		pod.Spec.Volumes = []corev1.Volume{{Name: "v", VolumeSource: c.source}}
		hosts := []*Host{HostOf(worker("a").Zone("z1").Obj(), []*corev1.Pod{pod}, fit.Cluster{}, noon), hosting(worker("b").Zone("z2"))}
		if chosen, kept := Choose(1, hosts[:1], Cluster{Hosts: func() []*Host { return hosts }}); (len(chosen) == 1) != c.moves {
			t.Errorf("%s: %d nodes are chosen and %v kept; the pod may move to another zone: %v", name, len(chosen), kept, c.moves)
		}
	}
}
