package booking

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

func consumer(name, gpu string) *corev1.Pod {
	pod := gpus(gpu).Obj()
	pod.Name = name
	pod.UID = types.UID(name)
	return pod
}

func TestAPodTakesTheRequestWithItsClaims(t *testing.T) {
	var sets []nodefit.PodSet
	var pods []*corev1.Pod
	for _, c := range []struct{ pod, claims string }{{"b", "large"}, {"a", "small"}} {
		pod := consumer(c.pod, "1")
		pod.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu"}}
		devices.SetClaims(pod, &fleetv1alpha1.DeviceClaims{Claims: c.claims})
		pods = append(pods, pod)
		sets = append(sets, nodefit.PodSet{Profile: podneeds.ProfileOfPod(pod), Count: 1})
	}
	got := Match(sets, []Slot{{Name: "large", PodSet: 0}, {Name: "small", PodSet: 1}}, pods)
	if got["large"] != pods[0] || got["small"] != pods[1] {
		t.Errorf("the request for large devices went to %s, and that for small ones to %s", got["large"].Name, got["small"].Name)
	}
}

func TestMatch(t *testing.T) {
	sets := []nodefit.PodSet{set(2, "g", "", gpus("8")), set(1, "g", "", gpus("1"))}
	all := []Slot{{Name: "0-0", PodSet: 0}, {Name: "0-1", PodSet: 0}, {Name: "1-0", PodSet: 1}}
	for _, c := range []struct {
		name  string
		slots []Slot
		pods  []*corev1.Pod
		want  map[string]string // slot: pod
	}{
		{"each pod takes a request of its own set", all, []*corev1.Pod{consumer("a", "1"), consumer("b", "8")},
			map[string]string{"1-0": "a", "0-0": "b"}},
		{"a pod with a request gets no other", []Slot{{Name: "0-0", Pod: "a"}, {Name: "0-1"}}, []*corev1.Pod{consumer("a", "8")},
			map[string]string{}},
		{"a pod beyond the booking gets none", []Slot{{Name: "1-0", PodSet: 1}}, []*corev1.Pod{consumer("a", "1"), consumer("b", "1")},
			map[string]string{"1-0": "a"}},
		{"a smaller pod takes a larger request", all, []*corev1.Pod{consumer("a", "4")}, map[string]string{"0-0": "a"}},
		{"but not if the request fits another pod exactly", []Slot{{Name: "0-0"}, {Name: "1-0", PodSet: 1}},
			[]*corev1.Pod{consumer("a", "4"), consumer("b", "8")}, map[string]string{"0-0": "b", "1-0": "a"}},
		{"a larger pod gets a request too", []Slot{{Name: "1-0", PodSet: 1}}, []*corev1.Pod{consumer("a", "8")},
			map[string]string{"1-0": "a"}},
		{"deleted requests are not handed over", nil, []*corev1.Pod{consumer("a", "8")}, map[string]string{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := map[string]string{}
			for slot, pod := range Match(sets, c.slots, c.pods) {
				got[slot] = pod.Name
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("transfers (-want +got):\n%s", diff)
			}
		})
	}
}

func TestOutstandingCountsEveryPodOnce(t *testing.T) {
	sets := []nodefit.PodSet{set(4, "g", "", gpus("8"))}
	slots := []Slot{{Name: "held"}, {Name: "gated", Pod: "a"}, {Name: "bound", Pod: "b"}, {Name: "left", Pod: "c"}}
	bound := consumer("b", "8")
	bound.Spec.NodeName = "n"
	got := Outstanding(sets, slots, []*corev1.Pod{consumer("a", "8"), bound})
	if got[0].Count != 2 {
		t.Errorf("outstanding %d, want the one that is held and the one without a node", got[0].Count)
	}
	if sets[0].Count != 4 {
		t.Error("the booking itself changed")
	}
}
