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
	)
	tooLarge := []string{"until a node or offering is large enough", "with lower requests", "To stop it",
		"not back-off", "not queued again in", "not activates it again"}
	for name, test := range map[string]struct {
		end, reason, message string
		want                 []string
	}{
		"too large, after the back-off":  {end: past, reason: "PodTooLarge", want: tooLarge},
		"too large, during the back-off": {end: future, reason: "PodTooLarge", want: tooLarge},
		"more than the stock": {end: past, reason: "CapacityShort", message: "it stays inactive until the known stock can carry it",
			want: []string{"until the nodes and the known stock can carry it", "add stock", "not back-off", "not queued again in"}},
		"a back-off": {end: future, reason: "CapacityShort", want: []string{"back-off ends at " + future, "queued again in 63 s"}},
		"overdue":    {end: past, reason: "CapacityShort", want: []string{"back-off ended at " + past, "drover-manager", "not back-off ends"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := clusterOf(t, yamlWorkload("ml", "big", fmt.Sprintf("annotations: {%s: %q}", messages.AnnotationQueuedAgain, test.end), fmt.Sprintf(`spec: {active: false}
status:
  admissionChecks: [{name: capacity, state: Retry, message: "no room; queued again in 63 s"}]
  conditions: [{type: fleet.lucy.sh/CapacityChosen, status: "False", reason: %s, message: %q}]`, test.reason, test.message)))
			out := c.run("why", "job/big", "-n=ml")
			wantLines(t, out, test.want...)
			wantLines(t, out, "capacity is Retry: no room")
		})
	}
}
