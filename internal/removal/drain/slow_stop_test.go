package drain_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The autoscaler begins no grace period while an awaited workload is not protected, and has no time limit.
func TestOtherWorkloadsDoNotWaitForEverForAPodThatIsStopping(t *testing.T) {
	w := newWorld(t)
	serving(w, database("db"))
	w.add(member("db-1", "StatefulSet", "db").Node("x"))
	w.lingers = true
	w.send(reclaim("r", replaced, 1, "a"))
	w.pods["db-0"].DeletionTimestamp = new(metav1.NewTime(w.now.Add(365 * 24 * time.Hour)))
	w.wait(3 * time.Hour)
	if got := w.successors.Awaited; len(got) != 1 || !got[0].FailsAt.IsZero() || got[0].Protected {
		t.Fatalf("after three hours, the awaited workloads are %+v, want one that others wait for", got)
	}
	w.wait(time.Hour + time.Second)
	if got := w.successors.Awaited; len(got) != 1 || !got[0].Protected {
		t.Errorf("after four hours, the awaited workloads are %+v, want one that others do not wait for", got)
	}
	if kept := w.successors.Kept; kept["x"].Name != "db" {
		t.Errorf("the kept machines are %v, want the one with the other replica", kept)
	}
}
