package podneeds

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/harness/builders"
)

var preemptedAt = time.Unix(1_000_000, 0)

func urgent(name string) *builders.PodBuilder {
	return web(name).Priority(10).UnschedulableSince(preemptedAt)
}

// withVictim returns a roll-up with node a, on which a victim has 30 s to stop. The pods with a request count with one CPU, too.
func withVictim(t *testing.T, node *builders.NodeBuilder, requested *corev1.Pod, others ...*corev1.Pod) *Rollup {
	t.Helper()
	r := NewRollup()
	r.UpsertNode(node.Obj())
	victim := web("victim").Node("a").Preempted(preemptedAt.Add(30 * time.Second)).Obj()
	for _, pod := range append(others, requested, victim) {
		if err := r.UpsertPod(pod); err != nil {
			t.Fatal(err)
		}
	}
	request := builders.CapacityRequest("ns", "request").For(requested).Requests("cpu", "1").Obj()
	request.Spec.Priority = 10
	if err := r.UpsertRequest(request); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestAPodThatWaitsForItsVictimsIsNotPending(t *testing.T) {
	preemptor := urgent("preemptor").Nominated("a").Obj()
	sibling := urgent("sibling").Obj()
	for _, c := range []struct {
		name      string
		node      *builders.NodeBuilder
		requested *corev1.Pod
		other     *corev1.Pod
		want      string
	}{
		{"its sibling has a request", builders.Node("a"), sibling, preemptor, "1, 1 pending"},
		{"on a managed node", builders.Node("a").Provisioned(), sibling, preemptor, "2, 1 pending"},
		{"it has a request", builders.Node("a").Provisioned(), preemptor, web("victim").Obj(), "1, 0 pending"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := withVictim(t, c.node, c.requested, c.other)
			if next, want := r.CountPreemptorsAt(preemptedAt), preemptedAt.Add(35*time.Second); !next.Equal(want) {
				t.Errorf("the wait ends at %v, want %v", next, want)
			}
			expectTally(t, r, map[string]string{"1 CPU": c.want})
		})
	}
}

func TestAPreemptorIsPendingAgain(t *testing.T) {
	for name, change := range map[string]func(*Rollup) time.Time{
		"when its victim is overdue": func(*Rollup) time.Time { return preemptedAt.Add(35 * time.Second) },
		"when it is nominated for a node without victims": func(r *Rollup) time.Time {
			_ = r.UpsertPod(urgent("preemptor").Nominated("b").Obj())
			return preemptedAt
		},
		"when it loses the nomination": func(r *Rollup) time.Time {
			_ = r.UpsertPod(urgent("preemptor").Obj())
			return preemptedAt
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := withVictim(t, builders.Node("a"), urgent("preemptor").Nominated("a").Obj())
			r.CountPreemptorsAt(preemptedAt)
			expectTally(t, r, map[string]string{})
			if next := r.CountPreemptorsAt(change(r)); !next.IsZero() {
				t.Errorf("a wait ends at %v", next)
			}
			expectTally(t, r, map[string]string{"1 CPU": "1, 1 pending"})
		})
	}
}

func TestAPreemptorIsNotPendingBetweenItsVictimsEndAndItsBinding(t *testing.T) {
	preemptor := urgent("preemptor").Nominated("a").Obj()
	r := withVictim(t, builders.Node("a"), preemptor)
	r.CountPreemptorsAt(preemptedAt)
	r.DeletePod(key("victim"))
	if err := r.UpsertPod(preemptor); err != nil {
		t.Fatal(err)
	}
	r.CountPreemptorsAt(preemptedAt.Add(time.Second))
	expectTally(t, r, map[string]string{})
	r.CountPreemptorsAt(preemptedAt.Add(35 * time.Second))
	expectTally(t, r, map[string]string{"1 CPU": "1, 1 pending"})
}

func TestAPreemptorKeepsItsNode(t *testing.T) {
	r := withVictim(t, builders.Node("a").Provisioned().Machine("a"), urgent("preemptor").Owner("ReplicaSet", "r").Nominated("a").Obj())
	r.CountPreemptorsAt(preemptedAt)
	r.Snapshot()
	if staying := r.SurveyAt(preemptedAt).Pods["a"][""]; staying != 1 {
		t.Errorf("%d pods keep the node, want the preemptor", staying)
	}
}
