package operator

import (
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestOnlyEqualFieldsShareTheirMemory(t *testing.T) {
	transform := CacheOptions("fleet-system").DefaultTransform
	// addresses returns where a pod and its request have their resources in the cache.
	addresses := func(name, cpu string) [2]uintptr {
		pod := builders.Pod("ns", name).Requests("cpu", cpu).Tolerates(name[:3], corev1.TaintEffectNoSchedule).Obj()
		want := podneeds.ProfileOfPod(pod)
		request := demand.RequestFor(pod, want)
		for _, obj := range []any{pod, request, pod, request} { // a streaming list transforms each object twice
			if _, err := transform(obj); err != nil {
				t.Fatal(err)
			}
		}
		for _, got := range []podneeds.Profile{podneeds.ProfileOfPod(pod), podneeds.ProfileOfRequest(&request.Spec)} {
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("the profile of %s changed (-want +got):\n%s", name, diff)
			}
		}
		return [2]uintptr{reflect.ValueOf(pod.Spec.Containers).Pointer(), reflect.ValueOf(request.Spec.Resources.Requests).Pointer()}
	}
	first := addresses("web-1", "1")
	if other := addresses("job-1", "2"); other == first {
		t.Error("different pods have the same resources")
	}
	if replica := addresses("web-2", "1"); replica != first {
		t.Errorf("two replicas have their resources at %x and %x", first, replica)
	}
}

// Other goroutines read shared containers while an object is transformed again.
func TestStripDoesNotWriteToContainers(t *testing.T) {
	containers := []corev1.Container{{Image: "web"}}
	stripPod(&corev1.Pod{Spec: corev1.PodSpec{Containers: containers, InitContainers: containers}})
	if containers[0].Image != "web" {
		t.Error("the container was overwritten")
	}
}

func TestAStrippedPodLacksOnlyTheConditionsOfItsStartup(t *testing.T) {
	want := []corev1.PodCondition{{Type: corev1.PodReady}, {Type: corev1.PodScheduled}, {Type: corev1.DisruptionTarget}, {Type: corev1.PodResizePending}}
	startup := []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers}, {Type: corev1.PodInitialized}, {Type: corev1.ContainersReady}}
	pod := &corev1.Pod{Status: corev1.PodStatus{Conditions: append(startup, want...)}}
	stripPod(pod)
	if diff := cmp.Diff(want, pod.Status.Conditions); diff != "" {
		t.Errorf("conditions (-want +got):\n%s", diff)
	}
}
