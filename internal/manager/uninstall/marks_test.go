package uninstall

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// internal/harness/chart tests the Remover with an API server.

func TestAManagerMayRunUntilItsGracePeriodEnds(t *testing.T) {
	now := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		pod  *builders.PodBuilder
		want bool
	}{
		"starting":       {builders.Pod("ns", "p"), true},
		"terminating":    {builders.Pod("ns", "p").Terminating(now.Add(time.Second)), true},
		"on a lost node": {builders.Pod("ns", "p").Terminating(now), false},
		"failed":         {builders.Pod("ns", "p").Phase(corev1.PodFailed), false},
	} {
		if got := mayRun(c.pod.Obj(), now); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestOnlyPodsThatADrainEvictsOccupyANode(t *testing.T) {
	for name, c := range map[string]struct {
		pod  *builders.PodBuilder
		want bool
	}{
		"ordinary":      {builders.Pod("ns", "p"), true},
		"daemon":        {builders.Pod("ns", "p").Daemon("logs"), false},
		"the Job's own": {builders.Pod("ns", "p").Label(labelName, jobName), false},
	} {
		if got := occupies(c.pod.Obj()); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestACopyOfTheAnnotationGetsNoPodEvicted(t *testing.T) {
	for name, pod := range map[string]*builders.PodBuilder{
		"no owner":           builders.Pod("ns", "p"),
		"another controller": builders.Pod("ns", "p").Owner("Job", "other"),
	} {
		if orphaned(pod.Annotation(fleetv1alpha1.AnnotationReleased, "web").Obj()) {
			t.Errorf("%s: the pod counts as orphaned", name)
		}
	}
}
