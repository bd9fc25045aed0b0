package rollup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestTheSurveyFollowsWeightsAndStrategies(t *testing.T) {
	c := api(t)
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "weights-"}}
	create(t, c, ns)
	t.Cleanup(func() { // later tests would count the pods, and get the namespace's event again
		ns.Annotations = nil
		ctx := context.Background()
		if err := errors.Join(c.Update(ctx, ns), c.DeleteAllOf(ctx, &corev1.Pod{}, client.InNamespace(ns.Name), client.GracePeriodSeconds(0))); err != nil {
			t.Error(err)
		}
	})
	labels := map[string]string{"app": "web"}
	web := builders.Pod(ns.Name, "web").Owner("ReplicaSet", "web-1").Label(appsv1.DefaultDeploymentUniqueLabelKey, "1").Claim("data").Node("n").Obj()
	job := builders.Pod(ns.Name, "job").Owner("Job", "job").Node("n").Obj()
	deployment := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "web"}, Spec: appsv1.DeploymentSpec{
		Selector: &metav1.LabelSelector{MatchLabels: labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{Containers: web.Spec.Containers}}}}
	create(t, c, builders.Node("n").Machine("m").Obj(), web, job, deployment)
	autoscaler, conn := newFakeAutoscaler(t)
	autoscaler.sendState(&fleetpb.FeedState{Survey: true})
	startManager(t, conn, testConfig())

	patch := func(json string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(json)) }
	weigh := func(o client.Object, value string) error {
		return c.Patch(t.Context(), o, patch(fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, fleetv1alpha1.AnnotationEvictionWeight, value)))
	}
	after := func(event string, err error, staying int32, weight float64) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", event, err)
		}
		eventually(t, func() error {
			got := autoscaler.lastRollup().GetStanding()
			return is(len(got) == 1 && got[0].Pods[""] == staying && got[0].Unprotected == staying && got[0].GetEvictionWeight() == weight,
				"after %s the survey is %v, want %d pods that stay and the weight %v", event, got, staying, weight)
		})
	}
	after("a weight of a service", weigh(web, "4"), 1, 5)
	after("a weight of the namespace", weigh(ns, "0.5"), 0, 4.5)
	after("a Ready pod with an unknown volume", c.Status().Patch(t.Context(), web, patch(`{"status":{"conditions":[{"type":"Ready","status":"True"}]}}`)), 1, 4.5)
	after("ReadWriteMany", c.Create(t.Context(), &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "data"},
		Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany},
			Resources: corev1.VolumeResourceRequirements{Requests: builders.Resources("storage", "1Gi")}}}), 0, 4.5)
	after("Recreate", c.Patch(t.Context(), deployment, patch(`{"spec":{"strategy":{"type":"Recreate","rollingUpdate":null}}}`)), 1, 4.5)
	after("an invalid weight of a pod", weigh(job, "-3"), 1, 4.5)
	after("an invalid weight of the namespace", weigh(ns, "cheap"), 2, 5)

	for name, value := range map[string]string{job.Name: "-3", ns.Name: "cheap"} {
		want := fmt.Sprintf("metadata.annotations[%s]: %q", fleetv1alpha1.AnnotationEvictionWeight, value)
		eventually(t, func() error {
			var events eventsv1.EventList
			err := c.List(t.Context(), &events)
			return is(slices.ContainsFunc(events.Items, func(e eventsv1.Event) bool {
				return e.Regarding.Name == name && e.Reason == "InvalidEvictionWeight" && strings.Contains(e.Note, want)
			}), "%s has no event with %s: %v", name, want, err)
		})
	}
}
