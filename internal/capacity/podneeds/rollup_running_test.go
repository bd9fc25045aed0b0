package podneeds_test

import (
	"errors"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestARunningPodCountsWithItsVolumeAndItsRealRequests(t *testing.T) {
	r := podneeds.NewRollup()
	node := builders.Node("n").Machine("m").Obj()
	pod := builders.Pod("ns", "db-0").Requests("cpu", "4").Owner("StatefulSet", "db").Node("n").Obj()
	pod.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "db"}}
	set.Spec.Template.Spec = *pod.Spec.DeepCopy()
	r.UpsertStatefulSet(set)
	volume := func(key string) func() {
		return func() {
			r.UpsertVolume("pv", "ns", podneeds.Volume{Claim: "data", Requirements: []capacity.Requirement{{Key: key, Operator: capacity.OperatorIn, Values: []string{"a"}}}})
		}
	}
	resize := func(asked, granted string) func() {
		return func() {
			pod.Generation = 2
			c := &pod.Spec.Containers[0]
			c.Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(asked)}
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: c.Name,
				Resources: &corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(granted)}}}}
			if err := r.UpsertPod(pod); err != nil {
				t.Fatal(err)
			}
		}
	}
	type counted struct {
		millicores   int64
		requirements int
		staying      int32
	}
	for _, step := range []struct {
		name   string
		change func()
		want   counted
	}{
		{"a deferred resize", resize("7", "4"), counted{4000, 0, 0}},
		{"a volume in a zone", volume(corev1.LabelTopologyZone), counted{4000, 1, 0}},
		{"a local volume", volume(corev1.LabelHostname), counted{4000, 0, 1}},
		{"no volume", func() { r.DeleteVolume("pv") }, counted{4000, 0, 0}},
		{"smaller than its template", resize("1", "1"), counted{1000, 0, 1}},
		{"with room for its template", func() { node.Status.Allocatable = builders.Resources("cpu", "4") }, counted{4000, 0, 0}},
		{"without that room", func() { node.Status.Allocatable = builders.Resources("cpu", "3") }, counted{1000, 0, 1}},
		{"on a cordoned node", func() { node.Spec.Unschedulable = true }, counted{4000, 0, 1}},
	} {
		step.change()
		r.UpsertNode(node)
		needs := r.Snapshot().Needs
		if len(needs) != 1 || needs[0].Count != 1 {
			t.Fatalf("%s: got the needs %v, want one pod", step.name, needs)
		}
		p := needs[0].Profile
		if got := (counted{p.Resources[corev1.ResourceCPU], len(p.Requirements), r.SurveyAt(time.Time{}).Pods["m"][""]}); got != step.want {
			t.Errorf("%s: got %+v, want %+v", step.name, got, step.want)
		}
	}
}

func TestAPodThatWaitsForItsVolumeCountsOnTheChosenNode(t *testing.T) {
	r := podneeds.NewRollup()
	r.UpsertNode(builders.Node("n").Machine("m").Obj())
	pod := builders.Pod("ns", "db").Requests("cpu", "1").Owner("ReplicaSet", "db").Claim("data").Obj()
	if err := errors.Join(r.UpsertPod(pod), r.UpsertRequest(builders.CapacityRequest("ns", "db").Requests("cpu", "1").For(pod).Obj())); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		node, volume string
		pending      int32
	}{{"", "", 1}, {"n", "", 0}, {"", "", 1}, {"n", "", 0}, {"n", "pv", 1}} {
		claim := &corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{VolumeName: step.volume}}
		claim.Namespace = "ns"
		claim.Name = "data"
		claim.Annotations = map[string]string{"volume.kubernetes.io/selected-node": step.node}
		r.UpsertVolumeClaim(claim)
		need := r.Snapshot().Needs[0]
		if staying := r.SurveyAt(time.Time{}).Pods["m"][""]; need.Count != 1 || need.Volumes != 1 || need.Pending != step.pending || staying != 1-step.pending {
			t.Errorf("%+v: got %+v, and %d pods that keep the node", step, need, staying)
		}
	}
}
