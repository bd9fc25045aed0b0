// Package adoption tests that the controller managers of JobSet and LeaderWorkerSet run sharded after the changes in
// docs/guides/sharded-controller.md, in their default configuration with webhooks and certificates. It builds them from the
// module cache, and compares the resulting objects with those of the unchanged programs. Their code is not part of
// this repository. The flag -complete-reads=false runs them as programs that set no option. Start reading at TestAdoption.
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

var jobSet = upstream{
	name: "jobset", module: "sigs.k8s.io/jobset",
	// The program reads its certificate from the default path, regardless of the configuration.
	fixes:    []edit{{"pkg/util/cert/cert.go", "CertDir:        certDir,", "CertDir:        cfg.Webhook.CertDir,"}},
	sharding: sharded("jobset", "main.go", "pkg/controllers/jobset_controller.go", "pkg/controllers/pod_controller.go"),
	steps: []step{
		{"create.yaml", [][]string{
			{"jobsets", "-l=outcome=completed", "--for=condition=Completed"},
			{"jobsets", "-l=outcome=failed", "--for=condition=Failed"},
			{"jobsets", "-l=outcome=suspended", "--for=condition=Suspended"},
			{"jobsets", "-l=outcome=ready", "--for=jsonpath={.status.replicatedJobsStatus[0].ready}=2"},
		}},
		{"resume.yaml", [][]string{
			{"jobsets", "-l=outcome=suspended", "--for=condition=Suspended=False"},
			{"jobsets", "-l=outcome=suspended", "--for=jsonpath={.status.replicatedJobsStatus[0].ready}=1"},
		}},
	},
}

var leaderWorkerSet = upstream{
	name: "lws", module: "sigs.k8s.io/lws", main: "/cmd",
	fixes: append(upgradeWebhook("pkg/webhooks/leaderworkerset_webhook.go"), upgradeWebhook("pkg/webhooks/pod_webhook.go")...),
	sharding: sharded("lws", "cmd/main.go", "pkg/controllers/leaderworkerset_controller.go",
		"pkg/controllers/pod_controller.go"),
	steps: []step{
		{"create.yaml", [][]string{{"leaderworkersets", "--all", "--for=condition=Available"}}},
		{"update.yaml", [][]string{
			{"leaderworkersets", "--all", "--for=condition=UpdateInProgress=False"},
			{"leaderworkersets", "--all", "--for=condition=Available"},
		}},
	},
}

func TestAdoption(t *testing.T) {
	for _, u := range []upstream{jobSet, leaderWorkerSet} {
		t.Run(u.name, func(t *testing.T) {
			programs := u.build(t)
			c := start(t, u, programs.source)
			c.kubectl("create", "namespace", before)
			c.kubectl("create", "namespace", after)
			var want []state
			c.startReplica("a", programs.unsharded)
			for _, step := range u.steps {
				for n := range copies {
					c.apply(before, step.file, n)
				}
				want = append(want, c.settle(before, step.outcomes))
			}
			c.stop("a")

			c.coordinate()
			members := []string{"a", "b", "c"}
			c.startReplica(members[0], programs.sharded)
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
		})
	}
}
