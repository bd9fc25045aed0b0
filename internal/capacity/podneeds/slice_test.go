package podneeds_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestThePodsOfASliceAreOneGroup(t *testing.T) {
	group := func(job, index string) *podneeds.Group {
		return podneeds.ProfileOfPod(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{
			Namespace: "ns", Name: job + "-" + index,
			Labels: map[string]string{"jobset.sigs.k8s.io/job-index": job, "batch.kubernetes.io/job-completion-index": index},
			Annotations: map[string]string{
				"kueue.x-k8s.io/workload":                       "w",
				"kueue.x-k8s.io/podset-slice-required-topology": "rack", "kueue.x-k8s.io/podset-slice-size": "2",
			},
		}}).Group
	}
	first := group("0", "0")
	if first == nil || first.TopologyKey != "rack" {
		t.Fatalf("the group is %+v, expected one with the key rack", first)
	}
	for _, c := range []struct {
		job, index string
		same       bool
	}{{"0", "1", true}, {"0", "2", false}, {"1", "0", false}} {
		if other := group(c.job, c.index); (*other == *first) != c.same {
			t.Errorf("pod %s of Job %s is in group %+v, and the first pod in %+v", c.index, c.job, other, first)
		}
	}
	if g := group("0", ""); g != nil {
		t.Errorf("a pod without an index is in group %+v", g)
	}
}
