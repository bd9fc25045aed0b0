// Package adoption tests that the operators JobSet, LeaderWorkerSet and KubeRay run sharded after the change of one line, in their
// default configuration. It builds them from the module cache, and compares the resulting objects with those of the unchanged
// programs. Their code is not part of this repository. Start reading at TestAdoption.
//
// BenchmarkKubeRay compares the heap and the CPU time of a member with a single replica: `make bench-kuberay`.
package adoption

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/go-logr/logr"
	"github.com/google/go-cmp/cmp"
	ctrl "sigs.k8s.io/controller-runtime"
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	os.Exit(m.Run())
}

const (
	before = "unsharded" // the namespace of the unsharded program's objects
	after  = "sharded"
	copies = 3 // of each object, one for each change of the members
)

func TestAdoption(t *testing.T) {
	for _, u := range []upstream{jobSet, leaderWorkerSet, kubeRay} {
		t.Run(u.name, func(t *testing.T) { adopt(t, u) })
	}
}

// adopt runs the steps with the unsharded program. It then rolls the sharded program out, and repeats the steps in another namespace
// while members come and go.
func adopt(t *testing.T, u upstream) {
	programs := u.build(t)
	c := start(t, u, programs.source)
	c.kubectl("create", "namespace", before)
	c.kubectl("create", "namespace", after)
	created := c.countPods()
	var want []state
	c.startReplica("old", programs.unsharded)
	for _, step := range u.steps {
		for n := range copies {
			c.apply(before, step.file, n)
		}
		want = append(want, c.settle(before, step.outcomes))
	}

	c.coordinate()
	members := []string{"a", "b", "c"}
	c.startReplica(members[0], programs.sharded)
	c.stop("old")
	c.shared(1)
	c.awaitSharding(members[0])
	// One member joins, then another one. The first one is killed, and the second one leaves.
	turn := func(work func(n int, members int32)) {
		c.startReplica(members[1], programs.sharded)
		work(0, 2)
		c.startReplica(members[2], programs.sharded)
		work(1, 3)
		c.kill(members[0])
		work(2, 2)
		c.stop(members[1])
		members = []string{members[2], members[0], members[1]}
	}
	for i, step := range u.steps {
		turn(func(n int, _ int32) { c.apply(after, step.file, n) })
		c.eventually("the objects are those of the unsharded run", func(context.Context) error {
			if diff := cmp.Diff(want[i], c.state(after)); diff != "" {
				return errors.New(diff)
			}
			return nil
		})
	}

	c.shared(1)
	settled := c.versions(before, after)
	turn(func(_ int, members int32) { c.shared(members) })
	c.shared(1)
	if diff := cmp.Diff(settled, c.versions(before, after)); diff != "" {
		t.Errorf("objects that had settled were written while members came and went:\n%s", diff)
	}
	if diff := cmp.Diff(want[len(want)-1], c.state(before)); diff != "" {
		t.Errorf("the objects of the unsharded run have changed:\n%s", diff)
	}
	if u.pods == nil {
		return
	}
	for _, namespace := range []string{before, after} {
		if diff := cmp.Diff(inEachCopy(u.pods), created.in(namespace)); diff != "" {
			t.Errorf("the numbers of Pods that were created in the namespace %s are wrong:\n%s", namespace, diff)
		}
	}
}
