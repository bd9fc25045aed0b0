package backstop

import (
	"context"
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestAlsoServesDecidesAboutPodsThatTheConfigurationLeavesOut(t *testing.T) {
	now := time.Unix(10_000, 0)
	const waited = 10 * time.Second
	pod := builders.Pod("ns", "p").UID("uid").Scheduler("theirs").Requests("cpu", "1").Obj()
	pod.Status.Conditions = []corev1.PodCondition{{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable,
		LastTransitionTime: metav1.NewTime(now.Add(-waited)),
	}}
	onlyOurs := configv1alpha1.BackstopConfig{SchedulerNames: []string{"ours"}}
	for name, c := range map[string]struct {
		config configv1alpha1.BackstopConfig
		// answer and err are the results of AlsoServes.
		answer bool
		err    error
		asks   bool
		after  time.Duration
	}{
		"another scheduler":             {config: onlyOurs, answer: true, asks: true, after: recheck},
		"another namespace":             {config: configv1alpha1.BackstopConfig{Namespaces: []string{"other"}}, answer: true, asks: true, after: recheck},
		"the back-stop is disabled":     {config: configv1alpha1.BackstopConfig{Enabled: new(false)}, answer: true, asks: true, after: recheck},
		"disabled, and another pod":     {config: configv1alpha1.BackstopConfig{Enabled: new(false)}, after: waited},
		"a refusal is asked again":      {config: onlyOurs, after: waited},
		"an error is returned":          {config: onlyOurs, err: errors.New("no cache")},
		"a selected pod needs no reply": {asks: true, after: recheck},
	} {
		t.Run(name, func(t *testing.T) {
			r := unit(t, c.config, now, pod.DeepCopy())
			r.alsoServes = func(context.Context, *corev1.Pod) (bool, error) { return c.answer, c.err }
			if !r.predicate().Create(event.CreateEvent{Object: pod}) {
				t.Error("the pod is not reconciled")
			}
			result, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(pod)})
			if asks := r.Writer.Handled(pod); asks != c.asks || result.RequeueAfter != c.after || !errors.Is(err, c.err) {
				t.Errorf("asks: %t, again after %s, error %v; want %t, %s, %v", asks, result.RequeueAfter, err, c.asks, c.after, c.err)
			}
		})
	}
}
