package operator

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal/drain"
)

var noon = time.Date(2026, 4, 14, 12, 0, 0, 0, time.UTC)

// The profile, and whether a pod can be evicted, do not depend on the stripped fields.
func TestStrippedPodsHaveTheSameProfile(t *testing.T) {
	for name, pod := range map[string]*corev1.Pod{
		"plain":    builders.Pod("ns", "p").Requests("cpu", "1", "memory", "1Gi").Obj(),
		"sidecars": builders.Pod("ns", "p").Requests("cpu", "1").InitContainer("cpu", "4").Sidecar("cpu", "1").Obj(),
		"overhead": builders.Pod("ns", "p").Requests("cpu", "1").Overhead("cpu", "100m").PodRequests("cpu", "3").Obj(),
		"placed":   builders.Pod("ns", "p").Requests("cpu", "1").Node("n").Priority(7).HostPort(80).Claim("data").Obj(),
		"rules": builders.Pod("ns", "p").Label("app", "db").NodeSelector("disk", "ssd").
			NodeAffinity(builders.NodeExpr("zone", corev1.NodeSelectorOpIn, "a", "b")).
			PodAntiAffinity(corev1.LabelHostname, "app", "db").Spread(corev1.LabelTopologyZone, 1, corev1.DoNotSchedule).
			Tolerates("gpu", corev1.TaintEffectNoSchedule).Obj(),
		"gang":   builders.Pod("ns", "p").Requests("cpu", "1").PodGroup("g").PodAffinity(corev1.LabelTopologyZone, "a", "b").Obj(),
		"native": builders.Pod("ns", "p").Requests("cpu", "1").SchedulingGroup("g").Obj(),
		"kueue": builders.Pod("ns", "p").Label("kueue.x-k8s.io/pod-group-name", "g").
			Annotation("kueue.x-k8s.io/podset-required-topology", corev1.LabelTopologyZone).Obj(),
		"daemon":            builders.Pod("ns", "p").Daemon("d").Obj(),
		"mirror":            builders.Pod("ns", "p").Mirror().Obj(),
		"stays":             builders.Pod("ns", "p").Annotation(eviction.AnnotationSafeToEvict, "false").Obj(),
		"stays for a while": builders.Pod("ns", "p").Owner("ReplicaSet", "web").Annotation(eviction.AnnotationDoNotDisrupt, "1h").Started(noon).Obj(),
		"weighed": builders.Pod("ns", "p").Owner("Job", "j").Annotation(fleetv1alpha1.AnnotationEvictionWeight, "0.5").
			Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue}).Obj(),
		"ending": builders.Pod("ns", "p").Node("n").Terminating(time.Unix(1, 0)).Obj(),
		"ended":  builders.Pod("ns", "p").Node("n").Phase(corev1.PodFailed).Obj(),
	} {
		t.Run(name, func(t *testing.T) {
			pod.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "kubectl"}}
			metav1.SetMetaDataAnnotation(&pod.ObjectMeta, corev1.LastAppliedConfigAnnotation, "{}")
			for i := range pod.Spec.InitContainers {
				pod.Spec.InitContainers[i].Env = []corev1.EnvVar{{Name: "A", Value: "B"}}
			}
			pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: "more", Args: []string{"x"}, RestartPolicy: nil})
			pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "config",
				VolumeSource: corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{}}})
			stripped, err := strip(pod.DeepCopy())
			if err != nil {
				t.Fatal(err)
			}
			got := stripped.(*corev1.Pod)
			if diff := cmp.Diff(podneeds.ProfileOfPod(pod), podneeds.ProfileOfPod(got)); diff != "" {
				t.Errorf("the profile changed (-whole +stripped):\n%s", diff)
			}
			if drain.Evictable(pod) != drain.Evictable(got) || drain.UnmovableReason(pod, noon) != drain.UnmovableReason(got, noon) {
				t.Error("a different answer to whether the pod may be evicted")
			}
			if diff := cmp.Diff(eviction.Of(pod), eviction.Of(got), cmp.AllowUnexported(eviction.Pod{})); diff != "" {
				t.Errorf("the terms of its eviction changed (-whole +stripped):\n%s", diff)
			}
			if diff := cmp.Diff(podneeds.AntiAffinityOf(pod), podneeds.AntiAffinityOf(got)); diff != "" {
				t.Errorf("host ports changed: %s", diff)
			}
			if len(got.ManagedFields) != 0 || got.Annotations[corev1.LastAppliedConfigAnnotation] != "" ||
				len(got.Spec.Containers[1].Args) != 0 || len(got.Spec.Volumes) == len(pod.Spec.Volumes) {
				t.Errorf("not stripped: %+v", got)
			}
		})
	}
}

func TestAStrippedDeploymentHasOnlyWhatADrainReads(t *testing.T) {
	want := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "web", UID: "1"}}
	want.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	want.Spec.Replicas = new(int32(3))
	want.Spec.MinReadySeconds = 10
	spec := builders.Pod("ns", "p").Requests("cpu", "1").Obj().Spec
	want.Spec.Template.Spec.Containers = []corev1.Container{{Name: spec.Containers[0].Name, Resources: spec.Containers[0].Resources}}
	spec.NodeSelector = map[string]string{corev1.LabelHostname: "a"}
	want.Spec.Template.Spec.NodeSelector = spec.NodeSelector
	whole := want.DeepCopy()
	whole.Spec.Template.Spec = spec
	whole.Status.Replicas = 3
	got, err := strip(whole)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

// The back-stop reads these, in the fields and annotations of old and new Kubernetes versions.
func TestStrippedClaimsKeepTheirClassAndNode(t *testing.T) {
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{
		corev1.BetaStorageClassAnnotation:          "fast",
		"volume.kubernetes.io/selected-node":       "n",
		corev1.LastAppliedConfigAnnotation:         "{}",
		"volume.kubernetes.io/storage-provisioner": "x",
	}}}
	got, err := CacheOptions("fleet-system").DefaultTransform(claim)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{corev1.BetaStorageClassAnnotation: "fast", "volume.kubernetes.io/selected-node": "n"}
	if diff := cmp.Diff(want, got.(*corev1.PersistentVolumeClaim).Annotations); diff != "" {
		t.Errorf("annotations (-want +got):\n%s", diff)
	}
}
