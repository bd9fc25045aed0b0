package chart

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/uninstall"
)

func TestAnUninstallLeavesNoPodToAMissingScheduler(t *testing.T) {
	c := startCluster(t)
	c.helm("install", "drover", Dir, "--set", forAll)
	c.awaitScheduler(podIn("default"), droverScheduler)
	waiting := podIn("default")
	bound := podIn("default", withScheduler(droverScheduler), func(p *corev1.Pod) { p.Spec.NodeName = "a" })
	other := podIn("default", withScheduler("volcano"))
	for name, pod := range map[string]*corev1.Pod{"waiting": waiting, "bound": bound, "other": other} {
		pod.Name = name
		c.create(pod)
	}
	err := c.uninstall("uninstall", "drover")
	for _, want := range []string{"for ever: default/waiting.", "drover.sh/scheduler=false", "Go back to kube-scheduler", "drover.sh/force-uninstall=true"} {
		if !errors.Is(err, uninstall.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Fatalf("got error %v, want a refusal with %q", err, want)
		}
	}
	c.check(c.client.Delete(t.Context(), waiting))
	c.check(c.uninstall("uninstall", "drover"))
}

// The pod has named drover-scheduler itself, so it causes no refusal.
func TestAnUninstallDeletesOnlyWhatDroverHasDerived(t *testing.T) {
	c := startCluster(t)
	c.helm("install", "drover", Dir)
	pod := podIn("default", withScheduler(droverScheduler))
	pod.Name = "web"
	c.create(pod)
	bound := podIn("default", func(p *corev1.Pod) { p.Spec.NodeName = "a" })
	c.create(bound)
	request := func(pod *corev1.Pod, name string) client.Object {
		cr := demand.RequestFor(pod, podneeds.Profile{})
		cr.Name = name
		cr.Spec = builders.CapacityRequest("default", name).Requests("cpu", "1").Obj().Spec
		return cr
	}
	event := func(namespace, source string) client.Object {
		return &corev1.Event{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: source}, Reason: "FileIgnored", Action: "Provide",
			EventTime: metav1.NowMicro(), ReportingController: source, ReportingInstance: "a",
			InvolvedObject: corev1.ObjectReference{Kind: "Namespace", Name: system}}
	}
	hint := func(name string) client.Object {
		return builders.AvailableCapacity(name, 3).Resources("cpu", "1").Obj()
	}
	upcoming := func(name string) client.Object { return builders.UpcomingNode(name).Resources("cpu", "1").Obj() }
	fromFeed := func(o client.Object) client.Object {
		o.SetLabels(map[string]string{fleetv1alpha1.LabelManagedBy: fleetv1alpha1.ManagedByManager})
		return o
	}
	derived := []client.Object{fromFeed(hint("small")), fromFeed(upcoming("small-1")), request(pod, demand.Name(pod.Name, pod.UID)),
		event("default", "drover-rollup")}
	foreign := []client.Object{hint("own"), upcoming("own"), builders.CapacityRequest("default", "own").Requests("cpu", "1").Obj(), event("default", "own")}
	kept := append([]client.Object{request(pod, "booked"), request(bound, demand.Name(bound.Name, bound.UID))}, foreign...)
	for _, o := range append(derived, kept...) {
		c.create(o)
	}
	job, err := c.as(t.Context(), uninstallJob)
	c.check(err)
	for _, o := range foreign {
		c.until(fmt.Sprintf("the Job cannot delete a user's %T", o), func(ctx context.Context) string {
			if err := job.Delete(ctx, o, client.DryRunAll); !strings.Contains(message(err), "only objects that Drover has written") {
				return fmt.Sprint("got error ", err)
			}
			return ""
		})
	}

	c.check(c.uninstall("uninstall", "drover"))
	for _, o := range derived {
		if err := c.client.Get(t.Context(), client.ObjectKeyFromObject(o), o); !apierrors.IsNotFound(err) {
			t.Errorf("%T %s: got error %v, want that it is deleted", o, o.GetName(), err)
		}
	}
	for _, o := range kept {
		read(c, o)
	}
}
