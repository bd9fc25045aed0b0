package demand

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/flowcontrol"

	"github.com/drover-sh/drover/capacity"
)

func TestDeprecatedSettledIsTrueUntilThePodChanges(t *testing.T) {
	w := newTestWriter(t, newFakeAPI(), nil)
	before := w.Settled(pod("web"))
	w.Enqueue(pod("web"), nil)
	work(t, w)
	got := []bool{before, w.Settled(pod("web")), w.Settled(pod("web", cpu("2", 2)))}
	if want := []bool{false, true, false}; !slices.Equal(got, want) {
		t.Errorf("before the write, after it, and after a change: %v, want %v", got, want)
	}
}

// everyGroup has the same facts for every pod.
type everyGroup GroupFacts

func (g everyGroup) GroupOf(*corev1.Pod) GroupFacts { return GroupFacts(g) }

func TestDeprecatedDescriberAddsVolumesAndTheGroup(t *testing.T) {
	inZoneA := &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{
		{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{"a"}},
	}}}}
	d := Describer{Groups: everyGroup{MinCount: 4, TopologyKey: "rack"}, Volumes: Volumes{
		Claim: func(_, _ string) (*corev1.PersistentVolumeClaim, error) {
			return &corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "data"}}, nil
		},
		Volume: func(string) (*corev1.PersistentVolume, error) {
			return &corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{NodeAffinity: &corev1.VolumeNodeAffinity{Required: inZoneA}}}, nil
		},
	}}
	p := d.Profile(pod("trainer", func(p *corev1.Pod) {
		p.Labels = map[string]string{capacity.LabelPodGroup: "train"}
		p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"},
		}}}
	}))
	if p.Group == nil || p.Group.MinCount != 4 || p.Group.TopologyKey != "rack" {
		t.Errorf("group %+v, want 4 pods in one rack", p.Group)
	}
	in := func(zone string) bool { return p.MatchesLabels(map[string]string{corev1.LabelTopologyZone: zone}) }
	if !in("a") || in("b") {
		t.Errorf("requirements %v, want zone a", p.Requirements)
	}
}

func TestDeprecatedEventsClientHasItsOwnRateLimit(t *testing.T) {
	shared := flowcontrol.NewTokenBucketRateLimiter(1, 1)
	cfg := &rest.Config{Host: "http://127.0.0.1", RateLimiter: shared}
	client, err := EventsClient(cfg, 7, 14)
	if err != nil {
		t.Fatal(err)
	}
	if qps := client.(interface{ RESTClient() rest.Interface }).RESTClient().GetRateLimiter().QPS(); qps != 7 {
		t.Errorf("%v requests per second, want 7", qps)
	}
	if cfg.RateLimiter != shared || cfg.QPS != 0 {
		t.Errorf("the caller's configuration has changed: %+v", cfg)
	}
}
