package podneeds_test

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// besideLicensedNode returns a roll-up with the pod web on the machine m, the static node s, and an offering in zone a.
func besideLicensedNode(t *testing.T, static *builders.NodeBuilder, web *builders.PodBuilder) *podneeds.Rollup {
	t.Helper()
	r := podneeds.NewRollup()
	r.SetOfferings([]podneeds.Template{{Labels: map[string]string{corev1.LabelTopologyZone: "a"},
		Allocatable: capacity.Resources{corev1.ResourceCPU: 2000}}})
	r.UpsertNode(builders.Node("m").Machine("m").Label("disk", "ssd").Allocatable("cpu", "2", "pods", "10").Ready().Obj())
	r.UpsertNode(static.Label("pool", "licensed").Label("disk", "ssd").Label(corev1.LabelHostname, "s").Obj())
	withPod(web.Owner("ReplicaSet", "web"))(t, r)
	return r
}

type rollupChange func(*testing.T, *podneeds.Rollup)

func withPod(pod *builders.PodBuilder) rollupChange {
	return func(t *testing.T, r *podneeds.Rollup) {
		if err := r.UpsertPod(pod.Obj()); err != nil {
			t.Fatal(err)
		}
	}
}

func licensed() *builders.PodBuilder { return onStatic("solver").NodeSelector("pool", "licensed") }

func withIdleDeployment(spec corev1.PodSpec) rollupChange {
	return func(_ *testing.T, r *podneeds.Rollup) {
		r.UpsertDeployment(&appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "idle"},
			Spec: appsv1.DeploymentSpec{Replicas: new(int32(0)), Template: corev1.PodTemplateSpec{Spec: spec}}})
	}
}

var nightly = types.NamespacedName{Namespace: "ns", Name: "nightly"}

func withCronJob(_ *testing.T, r *podneeds.Rollup) {
	job := &batchv1.CronJob{ObjectMeta: metav1.ObjectMeta{Namespace: nightly.Namespace, Name: nightly.Name}}
	job.Spec.JobTemplate.Spec.Template.Spec.NodeSelector = map[string]string{"pool": "licensed"}
	r.UpsertCronJob(job)
}

func withVolumeOn(label, value string) rollupChange {
	return func(_ *testing.T, r *podneeds.Rollup) {
		r.UpsertVolume("v", "ns", podneeds.Volume{Claim: "data",
			Requirements: []capacity.Requirement{{Key: label, Operator: capacity.OperatorIn, Values: []string{value}}}})
	}
}

func TestAStaticNodeIsReservedIfOnlyStaticNodesCanRunAPod(t *testing.T) {
	const pod = "Pod ns/solver-on-s"
	selects := map[string]string{"pool": "licensed"}
	for name, tc := range map[string]struct {
		change rollupChange
		// reservedFor is empty if savings may use the node.
		reservedFor string
	}{
		"a pod selects it":           {withPod(licensed()), pod},
		"such a pod is pending":      {withPod(licensed().Node("")), pod},
		"such a pod has succeeded":   {withPod(licensed().Phase(corev1.PodSucceeded)), pod},
		"a pod fits no offering":     {withPod(onStatic("solver").Requests("cpu", "3")), pod},
		"a Deployment has no pod":    {withIdleDeployment(corev1.PodSpec{NodeSelector: selects}), "Deployment ns/idle"},
		"a template names the node":  {withIdleDeployment(corev1.PodSpec{NodeName: "s"}), "Deployment ns/idle"},
		"a CronJob is between runs":  {withCronJob, "CronJob ns/nightly"},
		"it has a local volume":      {withVolumeOn(corev1.LabelHostname, "s"), "PersistentVolumeClaim ns/data"},
		"a volume has a zone":        {withVolumeOn(corev1.LabelTopologyZone, "a"), ""},
		"an offering matches, too":   {withPod(onStatic("db").NodeSelector(corev1.LabelTopologyZone, "a")), ""},
		"a machine matches, too":     {withPod(onStatic("db").NodeSelector("disk", "ssd")), ""},
		"a pod selects other nodes":  {withPod(licensed().Node("").NodeSelector("rack", "7")), ""},
		"a pod fits no node at all":  {withPod(licensed().Node("").Requests("cpu", "5")), ""},
		"a DaemonSet selects it":     {withPod(licensed().Daemon("agent")), ""},
		"a mirror pod selects it":    {withPod(licensed().Mirror()), ""},
		"a pod with system priority": {withPod(licensed().Priority(2e9)), ""},
		"a template with system priority": {
			withIdleDeployment(corev1.PodSpec{NodeSelector: selects, PriorityClassName: "system-cluster-critical"}), ""},
		"the CronJob was deleted": {func(t *testing.T, r *podneeds.Rollup) { withCronJob(t, r); r.DeleteCronJob(nightly) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := besideLicensedNode(t, openStatic(), onMachine("web"))
			tc.change(t, r)
			reserved := tc.reservedFor != ""
			if room := r.StaticRoomForSavings(r.Snapshot().Needs, fit.OnStaticNode, twoVolumes); (len(room) == 0) != reserved {
				t.Errorf("the room for savings is %v", room)
			}
			if survey := r.SurveyAt(time.Time{}); (survey.Unprotected["m"] == 1) != reserved {
				t.Errorf("%d pods stay on the machine", survey.Unprotected["m"])
			}
			reservedFor := ""
			if _, reservation := r.ReservationThatKeeps("m"); reservation != nil {
				reservedFor = reservation.For
			}
			if reservedFor != tc.reservedFor {
				t.Errorf("it is reserved for %q, want %q", reservedFor, tc.reservedFor)
			}
		})
	}
}

func TestASavingEvictsAPodUnlessADedicatedNodeCouldGetIt(t *testing.T) {
	apart := func(pod *builders.PodBuilder) *builders.PodBuilder {
		return pod.Requests("cpu", "1").PodAntiAffinity(corev1.LabelHostname, "app", "web")
	}
	for name, tc := range map[string]struct {
		node       *builders.NodeBuilder
		web, there *builders.PodBuilder
	}{
		"the node has a soft taint": {openStatic().Taint("reserved", "", corev1.TaintEffectPreferNoSchedule), onMachine("web"), onStatic("db")},
		"the node is cordoned":      {openStatic().Unschedulable(), onMachine("web"), onStatic("db")},
		"the node is full":          {openStatic(), onMachine("web"), onStatic("db").NodeSelector("pool", "licensed").Requests("cpu", "3")},
		"other pods share the node": {openStatic(), onMachine("web"), onStatic("db").Requests("cpu", "1100m")},
		"the node has no pod slot":  {openStatic().Allocatable("pods", "2"), onMachine("web"), onStatic("db")},
		"a replica repels the pod":  {openStatic(), apart(onMachine("web")), apart(onStatic("web"))},
	} {
		r := besideLicensedNode(t, tc.node, tc.web)
		withPod(licensed())(t, r)
		withPod(tc.there)(t, r)
		r.Snapshot()
		if stay := r.SurveyAt(time.Time{}).Pods["m"][""]; stay != 0 {
			t.Errorf("%s: %d pods stay on the machine, want none", name, stay)
		}
	}
}
