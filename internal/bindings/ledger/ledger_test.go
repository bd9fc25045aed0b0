package ledger_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/apis/scheduling"

	"github.com/drover-sh/drover/internal/bindings/ledger"
	"github.com/drover-sh/drover/internal/capacity/preemption"
	"github.com/drover-sh/drover/internal/harness/builders"
)

var (
	start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	node  = builders.Node("a").Allocatable("cpu", "4", "memory", "8Gi", "pods", "3", "example.com/gpu", "2", "example.com/gone", "0").Obj()
)

func pod(name string) *builders.PodBuilder { return builders.Pod("ns", name).UID(name) }

func cpus(name, cpu string) *builders.PodBuilder { return pod(name).Requests("cpu", cpu) }

func reading(at time.Time, pods ...*builders.PodBuilder) ledger.Reading {
	r := ledger.Reading{Start: at}
	for _, p := range pods {
		r.Pods = append(r.Pods, *p.Node("a").Obj())
	}
	return r
}

// expect takes a part of the refusal's message, or "" for no refusal.
func expect(t *testing.T, got *ledger.Refusal, want string) {
	t.Helper()
	if (got == nil) != (want == "") || (got != nil && !strings.Contains(got.String(), want)) {
		t.Errorf("got the refusal %v, want %q", got, want)
	}
}

func TestOnlyWhatAKubeletWouldFailIsRefused(t *testing.T) {
	type pods = []*builders.PodBuilder
	for name, test := range map[string]struct {
		running pods
		pod     *builders.PodBuilder
		want    string
	}{
		"the last room":               {pods{cpus("x", "3")}, cpus("p", "1"), ""},
		"too much CPU":                {pods{cpus("x", "3")}, cpus("p", "1001m"), "Insufficient cpu"},
		"too much memory":             {pods{pod("x").Requests("memory", "5Gi")}, pod("p").Requests("memory", "4Gi"), "Insufficient memory"},
		"too many pods":               {pods{pod("x"), pod("y"), pod("z")}, pod("p"), "Too many pods"},
		"no request on a full node":   {pods{cpus("x", "5")}, pod("p"), ""},
		"a large init container":      {pods{cpus("x", "3")}, cpus("p", "1").InitContainer("cpu", "2"), "Insufficient cpu"},
		"a small init container":      {pods{cpus("x", "3")}, cpus("p", "1").InitContainer("cpu", "1"), ""},
		"a sidecar":                   {pods{cpus("x", "2").Sidecar("cpu", "1")}, cpus("p", "1").Sidecar("cpu", "1"), "Insufficient cpu"},
		"overhead":                    {pods{cpus("x", "3")}, cpus("p", "1").Overhead("cpu", "100m"), "Insufficient cpu"},
		"requests of the whole pod":   {pods{pod("x").PodRequests("cpu", "3")}, pod("p").PodRequests("cpu", "2"), "Insufficient cpu"},
		"a pod that is stopping":      {pods{cpus("x", "4").Terminating(start)}, cpus("p", "1"), "Insufficient cpu"},
		"used devices":                {pods{pod("x").Requests("example.com/gpu", "2")}, pod("p").Requests("example.com/gpu", "1"), "example.com/gpu"},
		"a resource that it lacks":    {nil, pod("p").Requests("example.com/licence", "1"), ""},
		"a resource that DRA took on": {nil, pod("p").Requests("example.com/gone", "1"), ""},
		"the same host port":          {pods{pod("x").HostPort(80)}, pod("p").HostPort(80), "host port"},
		"another host port":           {pods{pod("x").HostPort(80)}, pod("p").HostPort(81), ""},
		"a node selector":             {nil, pod("p").NodeSelector("planet", "mars"), ""},
		"a critical pod":              {pods{cpus("x", "4")}, cpus("p", "1").Priority(scheduling.SystemCriticalPriority), ""},
		"a critical pod's port":       {pods{pod("x").HostPort(80)}, pod("p").HostPort(80).Priority(scheduling.SystemCriticalPriority), "host port"},
	} {
		t.Run(name, func(t *testing.T) {
			b := ledger.Binding{Pod: test.pod.Obj(), Node: node}
			claimed := ledger.New()
			bound := ledger.New()
			for _, p := range test.running {
				claimed.Claim(p.Obj(), "a", start)
				bound.SetBound(p.Node("a").Obj(), start)
			}
			expect(t, claimed.Check(b, start), test.want)
			expect(t, claimed.Confirm(b, reading(start)), test.want)
			expect(t, bound.Check(b, start), test.want)
			expect(t, ledger.New().Confirm(b, reading(start, test.running...)), test.want)
		})
	}
}

func TestANodeWithoutASizeTakesAllPods(t *testing.T) {
	expect(t, ledger.New().Check(ledger.Binding{Pod: cpus("p", "1").Obj(), Node: &corev1.Node{}}, start), "")
}

func TestAResizeThatWaitsTakesNoRoom(t *testing.T) {
	growing := cpus("x", "4").Node("a").Condition(corev1.PodCondition{Type: corev1.PodResizePending, Reason: corev1.PodReasonDeferred}).Obj()
	size := builders.Resources("cpu", "3")
	growing.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: growing.Spec.Containers[0].Name, AllocatedResources: size, Resources: &corev1.ResourceRequirements{Requests: size},
	}}
	live := ledger.Reading{Start: start, Pods: []corev1.Pod{*growing}}
	expect(t, ledger.New().Confirm(ledger.Binding{Pod: cpus("p", "1").Obj(), Node: node}, live), "")
	expect(t, ledger.New().Confirm(ledger.Binding{Pod: cpus("p", "2").Obj(), Node: node}, live), "Insufficient cpu")
}

func TestAnEntryThatAReadingLacksCountsOnlyIfItMayBeNewer(t *testing.T) {
	read := start.Add(time.Hour)
	before := read.Add(-time.Millisecond)
	after := read.Add(time.Millisecond)
	pending := cpus("x", "3").Obj()
	bound := cpus("x", "3").Node("a").Obj()
	for name, test := range map[string]struct {
		play   func(*ledger.Ledger)
		counts bool
	}{
		"a binding on its way":      {func(l *ledger.Ledger) { l.Claim(pending, "a", before) }, true},
		"a binding that has failed": {func(l *ledger.Ledger) { l.Claim(pending, "a", before.Add(-ledger.CommitTime)) }, false},
		"an own binding that waits": {func(l *ledger.Ledger) { l.Claim(pending, "a", start); l.Sending("x", before.Add(-ledger.CommitTime)) }, true},
		"an own binding that has failed": {func(l *ledger.Ledger) {
			l.Claim(pending, "a", start)
			l.Sending("x", before.Add(-ledger.CommitTime))
			l.Answered("x", before.Add(-ledger.CommitTime))
		}, false},
		"a pod that is gone":         {func(l *ledger.Ledger) { l.SetBound(bound, before) }, false},
		"bound during the reading":   {func(l *ledger.Ledger) { l.Claim(pending, "a", before); l.SetBound(bound, after) }, true},
		"a late update of a pod":     {func(l *ledger.Ledger) { l.SetBound(bound, before); l.SetBound(bound, after) }, false},
		"a claim that has moved":     {func(l *ledger.Ledger) { l.Claim(pending, "a", before); l.Claim(pending, "b", before) }, false},
		"a claim of a deleted pod":   {func(l *ledger.Ledger) { l.Claim(pending, "a", before); l.Delete("x") }, false},
		"a late claim for elsewhere": {func(l *ledger.Ledger) { l.SetBound(bound, after); l.Claim(pending, "b", after) }, true},
		"the pod's own claim":        {func(l *ledger.Ledger) { l.Claim(cpus("p", "3").Obj(), "a", before) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := ledger.New()
			test.play(l)
			if got := l.Confirm(ledger.Binding{Pod: cpus("p", "3").Obj(), Node: node}, reading(read)); (got != nil) != test.counts {
				t.Errorf("got the refusal %v, want one: %t", got, test.counts)
			}
		})
	}
}

func TestAPodCountsOnce(t *testing.T) {
	l := ledger.New()
	b := ledger.Binding{Pod: cpus("p", "2").Obj(), Node: node}
	for range 2 {
		l.Claim(cpus("x", "2").Obj(), "a", start)
	}
	expect(t, l.Check(b, start), "")
	expect(t, l.Confirm(b, reading(start, cpus("x", "2"))), "")
	l.SetBound(cpus("x", "2").Node("a").Obj(), start)
	expect(t, l.Check(b, start), "")
}

func TestOnlyOldClaimsAreDropped(t *testing.T) {
	l := ledger.New()
	later := start.Add(time.Hour)
	l.SetBound(cpus("bound", "1").Node("a").Obj(), start)
	l.Claim(cpus("old", "2").Obj(), "a", start)
	l.Claim(cpus("new", "1").Obj(), "a", later)
	l.DropOld(later)
	expect(t, l.Check(ledger.Binding{Pod: cpus("p", "2").Obj(), Node: node}, later), "")
	expect(t, l.Check(ledger.Binding{Pod: cpus("p", "3").Obj(), Node: node}, later), "Insufficient cpu")
}

func TestTheRoomOfAPreemptorIsKept(t *testing.T) {
	const kept = "is kept for a pod that has preempted"
	urgent := cpus("urgent", "3").Priority(10).Obj()
	for name, test := range map[string]struct {
		pod   *builders.PodBuilder
		own   bool
		after time.Duration
		play  func(*ledger.Ledger)
		want  string
	}{
		"from a lower priority":        {pod: cpus("p", "2"), want: kept},
		"from the same priority":       {pod: cpus("p", "2").Priority(10), want: kept},
		"after the last victim":        {pod: cpus("p", "2"), play: func(l *ledger.Ledger) { l.Delete("victim") }, want: kept},
		"not from a higher priority":   {pod: cpus("p", "2").Priority(11)},
		"not the room that it leaves":  {pod: cpus("p", "1")},
		"not from its own scheduler":   {pod: cpus("p", "2"), own: true},
		"not from itself":              {pod: cpus("urgent", "2").Priority(10)},
		"not after its nomination":     {pod: cpus("p", "2"), play: func(l *ledger.Ledger) { l.Release(urgent.UID) }},
		"not after its deletion":       {pod: cpus("p", "2"), play: func(l *ledger.Ledger) { l.Delete(urgent.UID) }},
		"not after it has moved":       {pod: cpus("p", "2"), play: func(l *ledger.Ledger) { l.Hold(urgent, "b", start) }},
		"not after it is bound":        {pod: cpus("p", "2"), play: func(l *ledger.Ledger) { l.Claim(urgent, "b", start) }},
		"not longer by a next attempt": {pod: cpus("p", "2"), after: preemption.MaxWait, play: func(l *ledger.Ledger) { l.Hold(urgent, "a", start.Add(time.Second)) }},
	} {
		t.Run(name, func(t *testing.T) {
			l := ledger.New()
			l.SetBound(cpus("victim", "2").Node("a").Preempted(start).Obj(), start)
			l.Hold(urgent, "a", start)
			if test.play != nil {
				test.play(l)
			}
			expect(t, l.Check(ledger.Binding{Pod: test.pod.Obj(), Node: node, Own: test.own}, start.Add(test.after)), test.want)
		})
	}
}

func TestRoomIsKeptForAMinuteFromTheFirstVictim(t *testing.T) {
	type step func(*ledger.Ledger, time.Time)
	set := func(p *builders.PodBuilder) step {
		return func(l *ledger.Ledger, now time.Time) { l.SetBound(p.Obj(), now) }
	}
	victim := func(name string) *builders.PodBuilder { return cpus(name, "1").Node("a").Preempted(start) }
	nominate := func(l *ledger.Ledger, now time.Time) { l.Hold(cpus("urgent", "3").Priority(10).Obj(), "a", now) }
	preempt := set(victim("x"))
	stop := func(l *ledger.Ledger, _ time.Time) { l.Delete("x") }
	type steps = map[int]step // by second
	for name, test := range map[string]struct {
		steps steps
		// from and until are the seconds in which the room is kept.
		from, until int
	}{
		"a pod that only waits":          {steps: steps{0: nominate}},
		"a pod that stops by itself":     {steps: steps{0: nominate, 1: set(cpus("x", "1").Node("a").Terminating(start))}},
		"a victim on another node":       {steps: steps{0: nominate, 1: set(victim("x").Node("b"))}},
		"a victim of a higher priority":  {steps: steps{0: nominate, 1: set(victim("x").Priority(10))}},
		"a victim long ago":              {steps: steps{0: preempt, 1: stop, 70: nominate}},
		"a preemption after a wait":      {steps{0: nominate, 119: nominate, 120: preempt, 121: nominate, 122: stop}, 120, 180},
		"a victim that is still there":   {steps{0: preempt, 70: nominate}, 70, 130},
		"a victim that is gone at once":  {steps{0: preempt, 1: stop, 2: (*ledger.Ledger).DropOld, 3: nominate}, 3, 60},
		"a second victim":                {steps{0: nominate, 1: preempt, 30: set(victim("y"))}, 1, 61},
		"a late update of a slow victim": {steps{0: nominate, 1: preempt, 70: preempt}, 1, 61},
	} {
		t.Run(name, func(t *testing.T) {
			l := ledger.New()
			for second := range 200 {
				now := start.Add(time.Duration(second) * time.Second)
				if play := test.steps[second]; play != nil {
					play(l, now)
				}
				got := l.Check(ledger.Binding{Pod: cpus("p", "2").Obj(), Node: node}, now)
				if want := test.from <= second && second < test.until; (got != nil) != want {
					t.Fatalf("after %d s: got the refusal %v, want one: %t", second, got, want)
				}
			}
		})
	}
}

// BenchmarkBinding measures all that the ledger does for one pod, on a node with 100 others.
func BenchmarkBinding(b *testing.B) {
	large := builders.Node("a").Allocatable("cpu", "200", "memory", "800Gi", "pods", "110").Obj()
	l := ledger.New()
	for i := range 100 {
		l.SetBound(cpus(fmt.Sprint(i), "1").Node("a").Obj(), start)
	}
	bound := pod("p").Requests("cpu", "1", "memory", "1Gi").Node("a").Obj()
	for b.Loop() {
		if refusal := l.Check(ledger.Binding{Pod: bound, Node: large, Own: true}, start); refusal != nil {
			b.Fatal(refusal)
		}
		l.Claim(bound, "a", start)
		l.SetBound(bound, start)
		l.Delete(bound.UID)
	}
}
