package demand

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestRequestIsUpdated(t *testing.T) {
	tolerates := func(keys ...string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			for _, key := range keys {
				p.Spec.Tolerations = append(p.Spec.Tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists})
			}
		}
	}
	selects := func(labels map[string]string) func(*corev1.Pod) {
		return func(p *corev1.Pod) { p.Spec.NodeSelector = labels }
	}
	avoidsWeb := func(app string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Labels = map[string]string{"app": app}
			p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
				TopologyKey: "zone", LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}}}}
		}
	}
	joinsDB := func(labels map[string]string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Spec.NodeSelector = labels
			p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
				TopologyKey: "zone", LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}}}}}
		}
	}
	for _, c := range []struct {
		name          string
		before, after func(*corev1.Pod)
		want          func(*corev1.Pod) // its profile is that of the request in the end
	}{
		{"a toleration is added", tolerates("a"), tolerates("a", "b"), tolerates("a", "b")},
		{"a writer with an older version of the pod removes none", tolerates("a", "b"), tolerates("a"), tolerates("a", "b")},
		{"a volume is bound in a zone", selects(nil), selects(map[string]string{"zone": "a"}),
			selects(map[string]string{"zone": "a"})},
		{"the pods of its affinity have moved", selects(map[string]string{"zone": "a"}), selects(map[string]string{"zone": "b"}),
			selects(map[string]string{"zone": "b"})},
		{"a writer that does not know the zone does not remove it", selects(map[string]string{"zone": "a"}), selects(nil),
			selects(map[string]string{"zone": "a"})},
		{"an earlier release wrote the zone of its affinity", selects(map[string]string{"zone": "a"}), joinsDB(nil), joinsDB(nil)},
		{"beside an affinity, the zone of a volume stays", joinsDB(map[string]string{"zone": "a"}), joinsDB(nil),
			joinsDB(map[string]string{"zone": "a"})},
		{"its anti-affinity selects it no more", avoidsWeb("web"), avoidsWeb("api"), avoidsWeb("api")},
		{"nothing has changed", selects(map[string]string{"zone": "a"}), selects(map[string]string{"zone": "a"}),
			selects(map[string]string{"zone": "a"})},
	} {
		t.Run(c.name, func(t *testing.T) {
			api := newFakeAPI()
			for _, state := range []func(*corev1.Pod){c.before, c.after} {
				w := newTestWriter(t, api, nil)
				w.Enqueue(pod("web-0", state), nil)
				work(t, w)
			}
			got := podneeds.ProfileOfRequest(&api.objects[Name("web-0", "uid-web-0")].Spec)
			if diff := cmp.Diff(podneeds.ProfileOfPod(pod("web-0", c.want)), got); diff != "" {
				t.Errorf("need (-want +got):\n%s", diff)
			}
		})
	}
}

func TestVerifyComparesAWrittenRequestAgain(t *testing.T) {
	api := newFakeAPI()
	minCount := int32(0)
	w := newTestWriter(t, api, func(o *Options) {
		o.Describe = func(pod *corev1.Pod) podneeds.Profile {
			p := podneeds.ProfileOfPod(pod)
			p.Group = &podneeds.Group{Name: "ns/g", MinCount: minCount}
			return p
		}
	})
	w.Verify(pod("web-0"))
	work(t, w)
	wantVerbs(t, api) // it was not queued

	w.Enqueue(pod("web-0"), nil)
	work(t, w)
	minCount = 8
	w.Verify(pod("web-0"))
	w.Verify(pod("web-0"))
	work(t, w)
	wantVerbs(t, api, "create", "create", "get", "update")
	if got := api.objects[Name("web-0", "uid-web-0")].Spec.Group.MinCount; got != 8 {
		t.Errorf("minimum is %d, want 8", got)
	}

	t.Run("during a write", func(t *testing.T) {
		api := newFakeAPI()
		w := newTestWriter(t, api, nil)
		api.fail = func(call int) error {
			if call == 0 {
				w.Verify(pod("web-0"))
			}
			return nil
		}
		w.Enqueue(pod("web-0"), nil)
		work(t, w)
		wantVerbs(t, api, "create", "create", "get")
	})
}

func TestEventsTakeTheirShareOfTheRateLimit(t *testing.T) {
	api := newFakeAPI()
	clock := clocktesting.NewFakeClock(time.Unix(1000, 0))
	w := newTestWriter(t, api, func(o *Options) {
		o.Clock = clock
		o.QPS = 1
		o.Burst = 2
		o.Decide = func(*corev1.Pod, []podneeds.Rejection) podneeds.Decision {
			return podneeds.Decision{Reason: "Hopeless"}
		}
	})
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // waiting for the rate limit then fails immediately
	for i := range 5 {
		w.Enqueue(pod(fmt.Sprint("web-", i)), nil)
		uid := types.UID(fmt.Sprint("uid-web-", i))
		if err := w.processPod(ctx, uid); (err != nil) != (i >= 2) {
			t.Errorf("event %d: error %v", i, err)
		}
	}
	if len(api.warnings) != 2 {
		t.Errorf("got %d events in a burst of 2", len(api.warnings))
	}
}

func TestOnlyAWriterWithAnAnswerChangesExclusions(t *testing.T) {
	api := newFakeAPI()
	exclusions := []podneeds.Exclusion{{Offerings: []string{"small"}}}
	for i, step := range []struct {
		answer *Answer // nil: the back-stop
		want   int
	}{{nil, 0}, {&Answer{Exclusions: exclusions}, 1}, {nil, 1}, {&Answer{}, 0}} {
		w := newTestWriter(t, api, func(o *Options) { o.Answer = func(*corev1.Pod) *Answer { return step.answer } })
		w.Enqueue(pod("web-0"), nil)
		work(t, w)
		if got := api.objects[Name("web-0", "uid-web-0")].Spec.Exclusions; len(got) != step.want {
			t.Errorf("step %d: %+v, want %d exclusions", i, got, step.want)
		}
	}
}
