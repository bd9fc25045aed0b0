package retire_test

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal/drain"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// world is a cluster that carries out the writes of a Marker. Machines have the names of their nodes, and are in the zone of its first letter.
type world struct {
	*retire.Marker
	now   time.Time
	nodes map[string]*corev1.Node
	pods  map[string]*corev1.Pod
}

func newWorld(rate float64, nodes ...string) *world {
	w := &world{Marker: retire.New(rate), now: time.Unix(1e9, 0), nodes: map[string]*corev1.Node{}, pods: map[string]*corev1.Pod{}}
	for _, name := range nodes {
		w.nodes[name] = builders.Node(name).Machine(name).Label(corev1.LabelTopologyZone, name[:1]).Obj()
		w.nodes[name].UID = "node"
	}
	return w
}

func (w *world) Node(name string) *corev1.Node { return w.nodes[name] }

func (w *world) NodesOf(machine string) []*corev1.Node {
	return slices.DeleteFunc([]*corev1.Node{w.nodes[machine]}, func(n *corev1.Node) bool { return n == nil })
}

func (w *world) where(holds func(*corev1.Pod) bool) []*corev1.Pod {
	return slices.DeleteFunc(slices.Collect(maps.Values(w.pods)), func(p *corev1.Pod) bool { return !holds(p) })
}

func (w *world) PodsOn(node string) []*corev1.Pod {
	return w.where(func(p *corev1.Pod) bool { return p.Spec.NodeName == node })
}

func (w *world) Replicas(of *corev1.Pod) iter.Seq[*corev1.Pod] {
	return slices.Values(w.where(func(p *corev1.Pod) bool { return retire.ReplicaSetOf(p) == retire.ReplicaSetOf(of) }))
}

func replica(name, node string) *builders.PodBuilder {
	return builders.Pod("default", name).UID(name).Owner("ReplicaSet", "web").Node(node)
}

func (w *world) add(pods ...*builders.PodBuilder) {
	for _, p := range pods {
		w.pods[p.Obj().Name] = p.Obj()
	}
}

// fill adds n replicas to a node.
func (w *world) fill(node string, n int, change ...func(*builders.PodBuilder)) {
	for i := range n {
		p := replica(fmt.Sprint(node, "-", i), node)
		for _, f := range change {
			f(p)
		}
		w.add(p)
	}
}

// retire lists the machines, each with a saving of 1.
func ready(p *builders.PodBuilder) {
	p.Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
}

func (w *world) retire(machines ...string) {
	list := map[string]retire.Figures{}
	for _, id := range machines {
		list[id] = retire.Figures{SavingPerHour: 1}
	}
	w.Receive(list)
}

func (w *world) touchAll() {
	for name := range w.nodes {
		w.Touch(name)
	}
}

// step makes a step after a second, and returns its writes as text.
func (w *world) step() string {
	w.now = w.now.Add(time.Second)
	out := w.Step(w.now, w)
	var writes []string
	for _, write := range out.Nodes {
		w.nodes[write.Node.Name] = write.Result()
		writes = append(writes, map[bool]string{true: "mark ", false: "unmark "}[write.Figures != nil]+write.Node.Name)
	}
	for _, write := range out.Pods {
		w.pods[write.Pod.Name] = write.Result()
		writes = append(writes, fmt.Sprint(write.Change, " ", write.Pod.Name))
	}
	return strings.Join(writes, ", ")
}

func (w *world) expect(t *testing.T, steps ...string) {
	t.Helper()
	for i, want := range steps {
		if got := w.step(); got != want {
			t.Fatalf("step %d writes %q, want %q", i+1, got, want)
		}
	}
}

func TestMarksComeAndGoWithTheFeed(t *testing.T) {
	w := newWorld(10, "a", "b")
	w.nodes["a"].Spec.Taints = []corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoSchedule}}
	w.fill("a", 2)
	w.fill("b", 1)
	w.retire("a", "without-a-node")
	w.expect(t, "mark a, set a-0, set a-1")
	if f, ok := retire.FiguresOf(w.nodes["a"]); !ok || f.SavingPerHour != 1 || !retire.IsTaint(w.nodes["a"].Spec.Taints[1]) {
		t.Errorf("the node is %v", w.nodes["a"])
	}
	if cost := retire.DeletionCost(w.pods["a-0"]); cost != -50_000 {
		t.Errorf("the cost is %d", cost)
	}
	w.touchAll()
	w.expect(t, "")
	w.retire()
	w.expect(t, "unmark a, remove a-0, remove a-1", "")
	if node := w.nodes["a"]; len(node.Spec.Taints) != 1 || len(node.Annotations)+len(w.pods["a-0"].Annotations) > 0 {
		t.Errorf("left: %v, %v, %v", node.Spec.Taints, node.Annotations, w.pods["a-0"].Annotations)
	}
}

func TestANewMarkerContinues(t *testing.T) {
	for name, test := range map[string]struct {
		rate     float64
		retiring []string
		want     string
	}{
		"with the same feed":    {10, []string{"a"}, ""},
		"without the machine":   {10, nil, "unmark a, remove a-0"},
		"with costs turned off": {0, []string{"a", "b"}, "mark b, remove a-0"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(10, "a", "b")
			w.fill("a", 1)
			w.fill("b", 1)
			w.retire("a")
			w.step()
			w.Marker = retire.New(test.rate)
			w.touchAll()
			w.retire(test.retiring...)
			w.expect(t, test.want)
		})
	}
}

func TestSmallChangesOfTheFiguresAreNotWritten(t *testing.T) {
	w := newWorld(10, "a")
	for _, step := range []struct {
		saving, price float64
		want          string
	}{{1, 1, "mark a"}, {1.1, 0.9, ""}, {1.3, 1, "mark a"}, {1.3, 0, "mark a"}, {math.NaN(), math.Inf(1), "mark a"}, {-1, math.Inf(1), ""}} {
		w.Receive(map[string]retire.Figures{"a": {SavingPerHour: step.saving, EvictionPrice: step.price}})
		w.expect(t, step.want)
	}
}

func TestANodeThatRunsEmptyNeedsTwoWritesForEachPod(t *testing.T) {
	const pods = 64
	w := newWorld(1000, "a", "b")
	w.fill("a", pods)
	w.fill("b", 1)
	w.retire("a")
	writes := 0
	for i := range pods {
		step := w.step()
		writes += strings.Count(step, "set") + strings.Count(step, "update")
		delete(w.pods, fmt.Sprint("a-", i))
		w.Touch("a")
	}
	if writes <= pods || writes > 2*pods {
		t.Errorf("%d writes for %d pods", writes, pods)
	}
}

func TestTheBudgetGoesToTheMostValuableWrites(t *testing.T) {
	w := newWorld(2, "a", "b", "c")
	w.fill("a", 1)
	w.fill("b", 3)
	w.fill("c", 2)
	w.retire("a")
	w.step()
	w.retire("b", "c")
	w.expect(t, "unmark a, mark b, mark c, set c-0, set c-1")
	if out := w.Step(w.now, w); len(out.Pods) > 0 || out.Deferred != 4 || out.Wait != time.Second {
		t.Errorf("without budget: %+v", out)
	}
	w.expect(t, "set b-0, set b-1", "set b-2, remove a-0", "")
}

func TestACostThatCouldSpoilAScaleDownIsRemovedFirst(t *testing.T) {
	w := newWorld(1, "a", "b", "c")
	w.fill("a", 1)
	w.fill("b", 1)
	w.retire("a")
	w.expect(t, "mark a, set a-0")
	w.add(replica("first-to-go", "b").Annotation(corev1.PodDeletionCost, "-1"))
	for _, node := range []string{"b", "c"} {
		w.add(builders.Pod("default", "api-"+node).UID("api-"+node).Owner("ReplicaSet", "api").Node(node))
	}
	w.retire("a", "c")
	w.touchAll()
	w.expect(t, "mark c, remove a-0", "set api-c", "")
}

func TestARefusedPodLeavesTheBudgetToOthers(t *testing.T) {
	w := newWorld(1, "a", "b")
	w.fill("a", 2)
	w.fill("b", 1)
	w.retire("a")
	w.Refused(w.now, w.Step(w.now, w).Pods[0].Pod.UID, "a")
	w.expect(t, "mark a, set a-1", "")
	w.now = w.now.Add(2 * time.Minute)
	w.expect(t, "set a-0")
}

func TestPodsThatGetNoCost(t *testing.T) {
	other := func(kind string) *builders.PodBuilder {
		return builders.Pod("default", "p").Owner(kind, "other").Node("a")
	}
	for name, pods := range map[string][]*builders.PodBuilder{
		"with a user's cost":           {replica("p", "a").Annotation(corev1.PodDeletionCost, "5")},
		"with a user's cost of 0":      {replica("p", "a").Annotation(corev1.PodDeletionCost, "0")},
		"the user wants another first": {replica("p", "a"), replica("q", "b").Annotation(corev1.PodDeletionCost, "-1")},
		"terminating":                  {replica("p", "a").Terminating(time.Unix(1, 0))},
		"failed":                       {replica("p", "a").Phase(corev1.PodFailed)},
		"of a Job":                     {other("Job")},
		"of a StatefulSet":             {other("StatefulSet")},
		"the only replica":             {other("ReplicaSet")},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(10, "a", "b")
			w.fill("b", 1)
			w.add(pods...)
			w.retire("a")
			w.expect(t, "mark a")
		})
	}
}

func TestACostThatAUserChangesIsTheirs(t *testing.T) {
	w := newWorld(10, "a", "b")
	w.fill("a", 1)
	w.fill("b", 1)
	w.retire("a")
	w.step()
	w.pods["a-0"].Annotations[corev1.PodDeletionCost] = "9"
	w.Touch("a")
	w.expect(t, "")
	w.retire()
	w.expect(t, "unmark a, remove a-0")
	if got := w.pods["a-0"].Annotations; !maps.Equal(got, map[string]string{corev1.PodDeletionCost: "9"}) {
		t.Errorf("the annotations are %v", got)
	}
}

func TestAnOverruledCostIsNotWrittenAgain(t *testing.T) {
	type write struct{ pod, cost string } // an empty cost is erased
	for name, test := range map[string]struct {
		others []write
		left   map[string]string
	}{
		"erased":                               {others: []write{{"a-0", ""}}},
		"changed, then erased":                 {others: []write{{"a-0", "-3"}, {"a-0", ""}}},
		"erased, then set":                     {[]write{{"a-0", ""}, {"a-0", "-2147483648"}}, map[string]string{corev1.PodDeletionCost: "-2147483648"}},
		"the cost of a replica comes and goes": {others: []write{{"a-0", ""}, {"b-0", "-1"}, {"b-0", ""}}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(10, "a", "b")
			w.fill("a", 1)
			w.add(replica("b-0", "b").Annotation("team", "web"))
			w.retire("a")
			w.expect(t, "mark a, set a-0")
			for _, other := range test.others {
				annotations := w.pods[other.pod].Annotations
				annotations[corev1.PodDeletionCost] = other.cost
				if other.cost == "" {
					delete(annotations, corev1.PodDeletionCost)
				}
				w.Marker = retire.New(10) // the rule outlasts a restart
				w.retire("a")
				w.touchAll()
				w.expect(t, "")
			}
			w.retire()
			w.expect(t, "unmark a, remove a-0")
			if got := w.pods["a-0"].Annotations; !maps.Equal(got, test.left) {
				t.Errorf("the annotations are %v, want %v", got, test.left)
			}
		})
	}
}

func TestPodsWithASpreadGetNoCost(t *testing.T) {
	for _, key := range []string{corev1.LabelTopologyZone, corev1.LabelHostname} {
		for _, when := range []corev1.UnsatisfiableConstraintAction{corev1.DoNotSchedule, corev1.ScheduleAnyway} {
			w := newWorld(10, "a", "b")
			spread := func(p *builders.PodBuilder) { p.Label("app", "web").Spread(key, 2, when) }
			w.fill("a", 4, spread)
			w.fill("b", 4, spread)
			w.retire("a")
			if step := w.step(); step == "" || strings.Contains(step, "set") {
				t.Errorf("%s by %s: writes: %s; want only that of the node", when, key, step)
			}
		}
	}
}

// Node a retires with one replica. The nodes b and c stay, unless a case says otherwise.
func TestPodsThatPreferToBeApartGetACostOnlyIfTwoNodesRemain(t *testing.T) {
	for name, c := range map[string]struct {
		key      string
		onB, onC int
		change   func(*world)
		getsCost bool
	}{
		"a replica is alone on its node": {onB: 3, onC: 1, getsCost: true},
		"only one other node":            {onB: 1},
		"the last two may share a node":  {onB: 3, onC: 2},
		"the rule is by zone":            {key: corev1.LabelTopologyZone, onB: 1, onC: 1},
		"the rule is by rack":            {key: "example.com/rack", onB: 1, onC: 1},
		"the second node retires":        {onB: 1, onC: 1, change: func(w *world) { w.retire("a", "c") }},
		"the second node is drained":     {onB: 1, onC: 1, change: func(w *world) { drain.MarkCordoned(w.nodes["c"], "r-1", w.now) }},
		"its replica is not Ready":       {onB: 1, onC: 1, change: func(w *world) { w.pods["c-0"].Status.Conditions = nil }},
	} {
		t.Run(name, func(t *testing.T) {
			apart := func(p *builders.PodBuilder) {
				p.Label("app", "web").PrefersApart(cmp.Or(c.key, corev1.LabelHostname), "app", "web")
			}
			w := newWorld(10, "a", "b", "c")
			w.fill("a", 1, apart, ready)
			w.fill("b", c.onB, apart, ready)
			w.fill("c", c.onC, apart, ready)
			w.retire("a")
			if c.change != nil {
				c.change(w)
			}
			if step := w.step(); strings.Contains(step, "set") != c.getsCost {
				t.Fatalf("writes: %s; want a cost: %t", step, c.getsCost)
			}
			if c.getsCost {
				delete(w.pods, "c-0")
				w.Touch("a")
				w.expect(t, "remove a-0")
			}
		})
	}
}

func TestANodeThatIsDrainedGetsNoWrites(t *testing.T) {
	w := newWorld(10, "a", "b")
	w.fill("a", 1)
	w.fill("b", 1)
	w.retire("a")
	w.step()
	drain.MarkCordoned(w.nodes["a"], "r-1", w.now)
	w.retire()
	w.expect(t, "")
	drain.MarkUncordoned(w.nodes["a"])
	w.Touch("a")
	w.expect(t, "unmark a, remove a-0")
}

func TestAnEntryWithoutAnIDMarksNoNode(t *testing.T) {
	w := newWorld(10, "a")
	delete(w.nodes["a"].Labels, fleetv1alpha1.LabelMachine)
	w.retire("")
	w.touchAll()
	w.expect(t, "")
}
