package drain_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal"
	"github.com/drover-sh/drover/internal/removal/drain"
)

var start = time.Date(2026, 4, 14, 12, 0, 0, 0, time.UTC)

var verbs = map[drain.Verb]string{drain.Cordon: "cordon", drain.Uncordon: "uncordon", drain.DryRun: "try", drain.EvictAll: "evict",
	drain.EvictEach: "evict-each", drain.Confirm: "confirm", drain.Release: "release", drain.Restore: "restore",
	drain.Discard: "discard", drain.Exclude: "exclude", drain.Close: "close", drain.Reopen: "reopen",
	drain.Steer: "steer", drain.Unsteer: "unsteer"}

// world is a cluster without controllers around a Drainer. It calls Step only after the events that Step lists, and lists objects in random
// order. A machine has the name of its node.
type world struct {
	t       testing.TB
	now     time.Time
	config  configv1alpha1.ReclaimConfig
	drainer *drain.Drainer
	feed    drain.Feed
	next    time.Time
	nodes   map[string]*corev1.Node
	pods    map[string]*corev1.Pod
	daemons []fit.Daemon
	cluster eviction.Cluster

	// errs has the errors of actions, by "verb node". Actions in slow have no effect and no result until finish is called.
	errs    map[string]error
	slow    map[string]bool
	running []*drain.Action
	// lingers: evicted pods stay, as terminating.
	lingers bool
	// lags: evicted pods stay as they are.
	lags bool
	// attached has the volumes of each node.
	attached map[string][]string
	// notesExclusions: lines has the action Exclude, which is part of every drain.
	notesExclusions bool

	// successors is from the last step.
	successors *drain.Successors
	// lines has the actions, and the reports that are news.
	lines    []string
	reported map[string]string
	// passes and podLists count reads of all nodes, and of pods.
	passes, podLists int
}

func newWorld(t testing.TB) *world {
	manager := &configv1alpha1.ManagerConfiguration{}
	manager.Default()
	return &world{t: t, now: start, config: manager.Reclaim, nodes: map[string]*corev1.Node{}, pods: map[string]*corev1.Pod{},
		errs: map[string]error{}, slow: map[string]bool{}, reported: map[string]string{}}
}

// node adds a node with a number of cores, and pods that request one each.
func (w *world) node(name string, cores int, pods ...string) {
	w.nodes[name] = builders.Node(name).Machine(name).Allocatable("cpu", fmt.Sprint(cores), "pods", "110").Ready().Obj()
	for _, pod := range pods {
		w.add(replica(pod).Node(name))
	}
}

func replica(name string) *builders.PodBuilder {
	return builders.Pod("ns", name).Requests("cpu", "1").Owner("ReplicaSet", "web")
}

func (w *world) add(b *builders.PodBuilder) {
	pod := b.Obj()
	pod.CreationTimestamp = metav1.NewTime(w.now)
	w.pods[pod.Name] = pod
}

func reclaim(id string, why removal.Removal, count int, candidates ...string) *drain.Instruction {
	return &drain.Instruction{ID: id, Removal: why, Count: count, Candidates: candidates}
}

// send replaces the instructions, and steps.
func (w *world) send(instructions ...*drain.Instruction) {
	w.feed.Instructions = instructions
	w.step()
}

// step steps until no action has a result.
func (w *world) step(results ...*drain.Action) {
	if w.drainer == nil {
		w.drainer = drain.New(w.config, drain.DefaultHold)
	}
	for range 100 {
		out := w.drainer.Step(w.now, w.feed, w, results)
		w.next = out.Next
		w.successors = out.Successors
		results = nil
		if !w.next.IsZero() && !w.next.After(w.now) {
			w.t.Fatalf("at %s, the next step is at %s", w.now, w.next)
		}
		for _, r := range out.Reports {
			line := strings.TrimSuffix(fmt.Sprintf("%s %s: %s", r.State, r.Machine, r.Refusal), ": ")
			if w.reported[r.Machine] != line {
				w.reported[r.Machine] = line
				w.note(line)
			}
		}
		for _, a := range out.Advice {
			w.note(fmt.Sprintf("advise %s: %d pods on %s", a.Owner.Name, a.Pods, a.Node))
		}
		for _, p := range out.Pauses {
			w.note(fmt.Sprintf("pause %s: %s", p.Owner.Name, p.Reason))
		}
		for _, a := range out.Actions {
			line := keyOf(a)
			for _, pod := range a.Pods {
				line += " " + pod.Name
			}
			if a.Last && w.notesExclusions {
				w.note("exclude " + a.Node.Name)
			}
			if a.Verb != drain.Exclude || w.notesExclusions {
				w.note(line)
			}
			if w.slow[keyOf(a)] {
				w.running = append(w.running, a)
			} else {
				results = append(results, w.carryOut(a))
			}
		}
		if len(results) == 0 {
			return
		}
	}
	w.t.Fatalf("the steps do not end:\n%s", strings.Join(w.lines, "\n"))
}

func keyOf(a *drain.Action) string { return verbs[a.Verb] + " " + a.Node.Name }

func (w *world) note(line string) {
	w.lines = append(w.lines, fmt.Sprintf("%s %s", w.now.Sub(start), line))
}

func (w *world) carryOut(a *drain.Action) *drain.Action {
	a.Err = w.errs[keyOf(a)]
	if a.Err != nil {
		return a
	}
	node := w.nodes[a.Node.Name].DeepCopy()
	if a.Last {
		drain.MarkExcluded(node)
	}
	switch a.Verb {
	case drain.Cordon:
		drain.MarkCordoned(node, a.Instruction.ID, w.now)
	case drain.Confirm:
		drain.MarkDrained(node)
	case drain.Exclude:
		drain.MarkExcluded(node)
	case drain.Steer:
		drain.MarkSteered(node)
	case drain.Unsteer:
		drain.MarkUnsteered(node)
	case drain.Close:
		drain.MarkClosed(node)
	case drain.Uncordon, drain.Reopen:
		drain.MarkUncordoned(node)
	case drain.Release:
		for _, pod := range a.Pods {
			w.pods[pod.Name] = pod.DeepCopy()
			drain.MarkReleased(w.pods[pod.Name], nil, node)
		}
	case drain.Restore:
		w.pods[a.Pods[0].Name] = a.Pods[0].DeepCopy()
		drain.MarkRestored(w.pods[a.Pods[0].Name])
	case drain.EvictAll, drain.EvictEach, drain.Discard:
		if w.lags {
			break
		}
		for _, pod := range a.Pods {
			delete(w.pods, pod.Name)
			if w.lingers {
				w.pods[pod.Name] = pod.DeepCopy()
				w.pods[pod.Name].DeletionTimestamp = ptr.To(metav1.NewTime(w.now))
			}
		}
	}
	w.nodes[node.Name] = node
	return a
}

// finish ends the slow actions. Later ones are quick.
func (w *world) finish() {
	var results []*drain.Action
	for _, a := range w.running {
		results = append(results, w.carryOut(a))
	}
	w.running = nil
	w.slow = nil
	w.step(results...)
}

// wait advances the time, and steps whenever the Drainer has asked for it.
func (w *world) wait(d time.Duration) {
	end := w.now.Add(d)
	for !w.next.IsZero() && !w.next.After(end) {
		w.now = w.next
		w.step()
	}
	w.now = end
}

// skip drops the transcript so far.
func (w *world) skip() { w.lines = nil }

func (w *world) skipDryRuns() {
	w.lines = slices.DeleteFunc(w.lines, func(line string) bool { return strings.Contains(line, " try ") })
}

func (w *world) Tainted() []*corev1.Node {
	return slices.DeleteFunc(slices.Collect(maps.Values(w.nodes)), func(node *corev1.Node) bool { return drain.ReclaimOf(node) == "" })
}

func (w *world) Node(name string) *corev1.Node { return w.nodes[name] }

func (w *world) Nodes() []*corev1.Node {
	w.passes++
	return slices.Collect(maps.Values(w.nodes))
}

func (w *world) PodsOn(node string) []*corev1.Pod {
	w.podLists++
	return slices.DeleteFunc(slices.Collect(maps.Values(w.pods)), func(pod *corev1.Pod) bool { return pod.Spec.NodeName != node })
}

func (w *world) Pending() []*corev1.Pod                     { return w.PodsOn("") }
func (w *world) WithDevices(node *corev1.Node) *corev1.Node { return node }
func (w *world) Fit() fit.Cluster                           { return fit.Cluster{Daemons: w.daemons} }

func (w *world) Evictions() eviction.Cluster { return w.cluster }

func (w *world) Released() []*corev1.Pod {
	return slices.DeleteFunc(slices.Collect(maps.Values(w.pods)), func(pod *corev1.Pod) bool { return !drain.Released(pod) })
}

func (w *world) PodsOf(workload eviction.Workload) []*corev1.Pod {
	return slices.DeleteFunc(slices.Collect(maps.Values(w.pods)), func(pod *corev1.Pod) bool { return eviction.WorkloadOf(pod) != workload })
}

func (w *world) Steered() []*corev1.Node {
	return slices.DeleteFunc(slices.Collect(maps.Values(w.nodes)), func(n *corev1.Node) bool { return !drain.Steered(n) })
}

func (w *world) Closed() []*corev1.Node {
	return slices.DeleteFunc(slices.Collect(maps.Values(w.nodes)), func(node *corev1.Node) bool { return !drain.Closed(node) })
}

func (w *world) Attached(node string) []string { return w.attached[node] }
