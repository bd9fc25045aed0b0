package integration

import (
	"context"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// Drover knows nothing about Pod Security. The budget would allow seven evictions.
func TestEvictionsPauseWhileSuccessorsAreRefused(t *testing.T) {
	f := startDearFleet(t)
	ns := namespace(t, "refused-successors")
	web := slowDeployment(t, ns, "web", 8, requests("cpu", "200m"))
	create(t, &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "web"},
		Spec: policyv1.PodDisruptionBudgetSpec{Selector: web.Spec.Selector, MinAvailable: new(intstr.FromInt32(1))}})
	waitRunning(t, ns, "web", 8)
	ready := startCensus(t, &corev1.Pod{}, func(p *corev1.Pod) bool { return p.Namespace == ns && eviction.IsReady(p) })
	ready.rangeUntil(t, 8)
	must(t, "label", "--overwrite", "namespace", ns, "pod-security.kubernetes.io/enforce=restricted")
	eventually(t, "the API server refuses new pods", func(ctx context.Context) (bool, string) {
		probe := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "probe"}, Spec: *web.Spec.Template.Spec.DeepCopy()}
		err := env.client.Create(ctx, probe, client.DryRunAll)
		return apierrors.IsForbidden(err), fmt.Sprint(err)
	})

	f.setOfferings(t, dearOffering+cheapOffering)
	eventually(t, "the Deployment has the event EvictionsPaused", func(ctx context.Context) (bool, string) {
		var events corev1.EventList
		failure := list(ctx, &events, client.InNamespace(ns), client.MatchingFields{"reason": "EvictionsPaused", "involvedObject.name": "web"})
		return len(events.Items) > 0, failure
	})
	if least, _ := ready.rangeUntil(t, 7); least < 7 {
		t.Fatalf("the Deployment had %d of 8 Ready pods, want 7", least)
	}

	must(t, "label", "namespace", ns, "pod-security.kubernetes.io/enforce-")
	waitDearNodes(t, 0)
	ready.rangeUntil(t, 8)
}

// The saving pays for any eviction.
const (
	dearOffering = "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n" +
		"- {name: dear, allocatable: {cpu: '4'}, cost: 10000, domains: [{name: a, stock: 10}]}\n"
	cheapOffering = "- {name: cheap, allocatable: {cpu: '4'}, cost: 1000, domains: [{name: a, stock: 10}]}\n"
)

func startDearFleet(t *testing.T) *fleet {
	t.Helper()
	return startFleet(t, fleetOptions{offerings: dearOffering, autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.SurveyPeriod = of(time.Second) // these durations only save time
		c.Policy.ConsolidationDelay = of(time.Second)
		c.Policy.KeptBackoff = of(time.Second)
	}, manager: func(c *configv1alpha1.ManagerConfiguration) {
		c.Reclaim.EvictionRetry = of(300 * time.Millisecond)
	}})
}

func waitDearNodes(t *testing.T, most int) {
	t.Helper()
	eventually(t, fmt.Sprintf("at most %d dear nodes are left", most), func(ctx context.Context) (bool, string) {
		found, failure := nodes(ctx)
		kinds := valuesOf(found, corev1.LabelInstanceTypeStable)
		return failure == "" && kinds["dear"] <= most, fmt.Sprint(kinds, failure)
	})
}
