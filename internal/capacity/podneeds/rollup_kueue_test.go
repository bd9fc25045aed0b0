package podneeds_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestTheSurveyOfAServiceThatKueueHasPlaced(t *testing.T) {
	r := twoMachines()
	for _, node := range []string{"a", "b"} {
		if err := r.UpsertPod(webPod("on-"+node, "1").AdmittedAlone().PlacedByKueue(node).Condition(isReady).Obj()); err != nil {
			t.Fatal(err)
		}
	}
	need := podneeds.ProfileOfPod(webPod("template", "1").Obj()).ID()
	pinned := webWith(appsv1.RollingUpdateDeploymentStrategyType)
	pinned.Spec.Template.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "a"}
	for _, step := range []struct {
		name                 string
		deployment           *appsv1.Deployment
		stays, untilDeadline int32
	}{
		{"a rolling update", webWith(appsv1.RollingUpdateDeploymentStrategyType), 0, 0},
		{"a host name in the template", pinned, 1, 0},
		{"Recreate", webWith(appsv1.RecreateDeploymentStrategyType), 1, 1},
	} {
		r.UpsertDeployment(step.deployment)
		s := surveyOf(r)
		if s.Pods["a"][need] != 1 || s.Pods["b"][need] != 1 {
			t.Errorf("%s: the pods are %v, want both in the need of their template", step.name, s.Pods)
		}
		if s.Pods["a"][""] != step.stays || s.Degraded["a"] != step.untilDeadline || s.Unprotected["a"] != 0 {
			t.Errorf("%s: the survey is %+v, want %d pods that stay, %d of them until a deadline", step.name, s, step.stays, step.untilDeadline)
		}
	}
}
