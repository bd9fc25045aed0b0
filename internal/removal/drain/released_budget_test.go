package drain_test

import (
	"slices"
	"testing"
	"time"
)

// A node with a released pod uses the disruption budget of all namespaces. So minReadySeconds must not keep it in that state for ever.
func TestAMachineIsReportedWhileItsReleasedPodWaitsButNotForEver(t *testing.T) {
	w := newWorld(t)
	withDeployment(w, 1).Spec.MinReadySeconds = 365 * 24 * 60 * 60
	w.send(reclaim("r", replaced, 1, "a"))
	w.add(deployed("next").Node("x"))
	w.becomeReady("next")
	w.wait(4 * time.Hour)
	if got := w.successors.WithReleasedPods; !slices.Equal(got, []string{"a"}) {
		t.Errorf("while the successor is not available, the machines with released pods are %v, want a", got)
	}
	w.wait(time.Hour + time.Second)
	if got := w.successors.WithReleasedPods; len(got) > 0 {
		t.Errorf("after the deadline, the machines with released pods are %v, want none: %q", got, w.lines)
	}
}
