package drain

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestARefusalNamesTheAffinityThatTiesAPodToItsNode(t *testing.T) {
	pod := builders.Pod("ns", "p").Label("app", "a").Owner("ReplicaSet", "a").PodAffinity(corev1.LabelHostname, "app", "a").Node("n").Obj()
	own := HostOf(builders.Node("n").Ready().Obj(), []*corev1.Pod{pod}, fit.Cluster{}, time.Time{})
	own.AsSaving()
	_, kept := Choose(1, []*Host{own}, Cluster{Hosts: func() []*Host { return []*Host{own} }})
	if len(kept) != 1 || !strings.Contains(kept[0].Reason, "required affinity") {
		t.Errorf("got %v, want a refusal that names the affinity", kept)
	}
}
