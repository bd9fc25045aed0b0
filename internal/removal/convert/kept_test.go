package convert

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestAnAnnotationProtectsADeadNodeUntilItsPodIsDeleted(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	bare := func() *builders.PodBuilder { return builders.Pod("ns", "p").Node("n").Started(now.Add(-time.Hour)) }
	annotated := func(value string) *builders.PodBuilder {
		return bare().Annotation(eviction.AnnotationDoNotDisrupt, value)
	}
	for name, test := range map[string]struct {
		nodeAnnotation string
		pod            *builders.PodBuilder
		want           bool
	}{
		"scale-down-disabled":        {podneeds.AnnotationNoScaleDown, bare(), true},
		"do-not-disrupt on the Node": {eviction.AnnotationDoNotDisrupt, bare(), true},
		"do-not-disrupt on a pod":    {"", annotated("true"), true},
		"safe-to-evict":              {"", bare().Annotation(eviction.AnnotationSafeToEvict, "false"), true},
		"for a time":                 {"", annotated("2h"), true},
		"for a time that has passed": {"", annotated("30m"), false},
		"a terminating pod":          {"", annotated("true").Terminating(now), false},
		"a pod that has ended":       {"", annotated("true").Phase(corev1.PodFailed), false},
		"the pod of a DaemonSet":     {"", annotated("true").Daemon("agent"), false},
		"a pod without a controller": {"", bare(), false},
	} {
		t.Run(name, func(t *testing.T) {
			node := builders.Node("n").Machine("m").Annotation(test.nodeAnnotation, "true").Obj()
			rollup := podneeds.NewRollup()
			rollup.UpsertNode(node)
			if err := rollup.UpsertPod(test.pod.Obj()); err != nil {
				t.Fatal(err)
			}
			kept := KeptNodes(rollup, slices.Values([]*corev1.Node{node}), func(*corev1.Node) string { return "m" }, now)
			if got := slices.Contains(kept.GetProtected(), "m"); got != test.want {
				t.Errorf("it is protected: %t, want %t", got, test.want)
			}
		})
	}
}
