package backstop

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

var failedAt = time.Unix(10_000, 0)

func urgentPod(nominatedNode string) *corev1.Pod {
	return builders.Pod("ns", "urgent").UID("urgent").Priority(10).UnschedulableSince(failedAt).Nominated(nominatedNode).Obj()
}

func TestAPodGetsNoRequestWhileItsVictimsStop(t *testing.T) {
	const second = time.Second
	for _, c := range []struct {
		name                 string
		victimNode           string
		gracePeriod, elapsed time.Duration
		// wait is 0 if the pod gets its request.
		wait time.Duration
	}{
		{"within the grace period", "there", 30 * second, 10 * second, 25 * second},
		{"after the grace period", "there", 30 * second, 35 * second, 0},
		{"within a long grace period", "there", time.Hour, 10 * second, 50 * second},
		{"after a minute", "there", time.Hour, time.Minute, 0},
		{"the victim is on another node", "elsewhere", 30 * second, 10 * second, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			pod := urgentPod("there")
			victim := builders.Pod("ns", "victim").Node(c.victimNode).Preempted(failedAt.Add(c.gracePeriod)).Obj()
			r := unit(t, configv1alpha1.BackstopConfig{}, failedAt.Add(c.elapsed), pod, victim)
			result, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(pod)})
			if err != nil {
				t.Fatal(err)
			}
			if got, want := r.Writer.Handled(pod), c.wait == 0; got != want {
				t.Errorf("asks: %v, want %v", got, want)
			}
			if c.wait > 0 && result.RequeueAfter != c.wait {
				t.Errorf("the pod is reconciled again after %v, want %v", result.RequeueAfter, c.wait)
			}
		})
	}
}

func TestAPreemptorIsOnlyReconciledWhenItsNominationChanges(t *testing.T) {
	r := unit(t, configv1alpha1.BackstopConfig{}, failedAt)
	for node, want := range map[string]bool{"there": false, "elsewhere": true, "": true} {
		if got := r.predicate().Update(event.UpdateEvent{ObjectOld: urgentPod("there"), ObjectNew: urgentPod(node)}); got != want {
			t.Errorf("nominated for %q: reconciled: %v, want %v", node, got, want)
		}
	}
}
