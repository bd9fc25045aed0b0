package rollup

import (
	"context"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// Neither workload ever has a pod, so the manager cannot know of their needs from the past.
func TestWorkloadsWithoutPodsReserveStaticNodesFromTheStart(t *testing.T) {
	c := api(t)
	static := func(name, key, value string) *corev1.Node {
		return builders.Node(name).Label(key, value).Allocatable("cpu", "4", "pods", "110").Ready().Obj()
	}
	selecting := func(key, value string) corev1.PodTemplateSpec {
		spec := builders.Pod("default", "p").NodeSelector(key, value).Obj().Spec
		spec.Tolerations = []corev1.Toleration{{Key: "team", Operator: corev1.TolerationOpExists}}
		return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": value}}, Spec: spec}
	}
	idle := func(key, value string) *appsv1.Deployment {
		template := selecting(key, value)
		return &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "idle-" + value},
			Spec: appsv1.DeploymentSpec{Replicas: new(int32(0)), Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template}}
	}
	nightly := &batchv1.CronJob{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "nightly"}, Spec: batchv1.CronJobSpec{Schedule: "@daily"}}
	nightly.Spec.JobTemplate.Spec.Template = selecting("pool", "batch")
	nightly.Spec.JobTemplate.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	t.Cleanup(func() { c.Delete(context.Background(), nightly) })
	machine := managed(0)
	create(t, c, machine, replica("web", machine.Name).Obj(),
		static("for-cron-job", "pool", "batch"), nightly,
		static("for-deployment", "pool", "ingress"), idle("pool", "ingress"),
		static("like-an-offering", corev1.LabelInstanceTypeStable, "m16"), idle(corev1.LabelInstanceTypeStable, "m16"))
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	autoscaler.sendState(&fleetpb.FeedState{Shapes: shapes(), Offerings: []*fleetpb.Offering{{Name: "m16", Availability: "High"}}})
	eventually(t, func() error {
		room := autoscaler.lastRollup().GetStaticRoom()
		return is(len(room) == 1 && room[0].GetId() == "node/like-an-offering", "the room for savings is %v", room)
	})
}
