package kubectl

import (
	"fmt"
	"testing"

	"github.com/drover-sh/drover/internal/kueue/messages"
)

// yamlWorkload is the Workload of a Job.
func yamlWorkload(namespace, job, meta, rest string) string {
	owner := fmt.Sprintf("ownerReferences: [{apiVersion: batch/v1, kind: Job, name: %s, uid: %[1]s, controller: true}]", job)
	return yamlObject("kueue.x-k8s.io/v1beta2", "Workload", fmt.Sprintf("namespace: %s, name: job-%s, uid: job-%[2]s, %s, %s", namespace, job, owner, meta), rest)
}

func TestWhyShowsTheEndOfABackoffOnlyIfTheWorkloadWaitsForIt(t *testing.T) {
	const (
		past   = "2026-01-01T11:59:00Z"
		future = "2026-01-01T12:01:00Z"
		never  = "2100-01-01T00:00:00Z"
	)
	tooLarge := []string{"until a node or offering is large enough", "with lower requests", "not back-off", "not queued again in"}
	for name, test := range map[string]struct {
		end, reason string
		want        []string
	}{
		"too large": {end: never, reason: "PodTooLarge", want: tooLarge},
		"more than the stock": {end: never, reason: "CapacityShort",
			want: []string{"until the nodes and the known stock can carry it", "add stock", "not back-off", "not queued again in"}},
		"a back-off": {end: future, reason: "CapacityShort", want: []string{"back-off ends at " + future, "queued again in 63 s"}},
		"overdue":    {end: past, reason: "CapacityShort", want: []string{"back-off ended at " + past, "drover-manager", "not back-off ends"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := clusterOf(t, yamlWorkload("ml", "big", "labels: {}", fmt.Sprintf(`status:
  requeueState: {requeueAt: %q}
  admissionChecks: [{name: capacity, state: Retry, message: "no room; queued again in 63 s"}]
  conditions: [{type: Evicted, status: "True", reason: CapacityBackOff}, {type: fleet.lucy.sh/CapacityChosen, status: "False", reason: %s}]`, test.end, test.reason)))
			out := c.run("why", "job/big", "-n=ml")
			wantLines(t, out, test.want...)
			wantLines(t, out, "capacity is Retry: no room")
		})
	}
}

func TestWhyGivesTheCauseOnceForAPodThatIsTooLarge(t *testing.T) {
	const cause = "can never run in flavor gpu"
	c := clusterOf(t, yamlWorkload("ml", "big", "labels: {}", fmt.Sprintf(`status:
  requeueState: {requeueAt: "2100-01-01T00:00:00Z"}
  admissionChecks: [{name: capacity, state: Retry, message: %q}]
  conditions: [{type: Evicted, status: "True", reason: CapacityBackOff}, {type: fleet.lucy.sh/CapacityChosen, status: "False", reason: PodTooLarge, message: %q}]`,
		cause, messages.FlavorLine("gpu", cause)+"\n"+messages.InadmissibleUntilLargerNode)))
	wantLines(t, c.run("why", "job/big", "-n=ml"), "capacity is Retry: "+cause, "with lower requests", "not considered", "not its start is unknown")
}

func TestWhyNamesKueueForAQueuedJobWithoutAWorkload(t *testing.T) {
	c := clusterOf(t, yamlObject("batch/v1", "Job", "namespace: ml, name: typo, uid: typo, labels: {kueue.x-k8s.io/queue-name: gpus}", "spec: {suspend: true}"))
	wantLines(t, c.run("why", "job/typo", "-n=ml"), "Kueue keeps it suspended", "priority class", "not spec.suspend")
}

func TestWhyNamesAPreemption(t *testing.T) {
	const message = "Drover has preempted it, as its nodes are needed by the Workload with the UID hot"
	for status, want := range map[string]string{"True": "It was preempted: " + message, "False": "preempted it earlier, for the Workload with the UID hot"} {
		c := clusterOf(t, yamlWorkload("ml", "low", "labels: {}", fmt.Sprintf("status: {conditions: [{type: Preempted, status: %q, message: %q}]}", status, message)))
		wantLines(t, c.run("why", "job/low", "-n=ml"), want)
	}
}
