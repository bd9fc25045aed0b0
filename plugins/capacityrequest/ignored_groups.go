package capacityrequest

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/component-base/version"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/demand/featuregates"
)

const reasonPodGroupIgnored = "PodGroupIgnored"

// ignoredGroupWarner emits a warning event for a pod if a disabled feature gate makes the scheduler ignore the pod's in-tree PodGroup, or
// some of its settings. It only handles the pods of one scheduler profile.
type ignoredGroupWarner struct {
	dependencies
	profileName string
	features    featuregates.PodGroups
}

// warnAboutIgnoredGroups adds an ignoredGroupWarner to the scheduler's pod informer. The informer calls each handler in its own goroutine,
// so writing the events delays no other handler.
func warnAboutIgnoredGroups(ctx context.Context, handle fwk.Handle, features featuregates.PodGroups, deps dependencies) error {
	warner := ignoredGroupWarner{dependencies: deps, profileName: handle.ProfileName(), features: features}
	podInformer := handle.SharedInformerFactory().Core().V1().Pods().Informer()
	if _, err := podInformer.AddEventHandler(warner.eventHandler(ctx)); err != nil {
		return fmt.Errorf("watching pods: %w", err)
	}
	return nil
}

// eventHandler returns a handler that checks each pod when it is created. It checks again when the pod is bound, because the PodGroup may
// have been created after the pod. demand.Events keeps only one warning for each pod.
func (w ignoredGroupWarner) eventHandler(ctx context.Context) cache.ResourceEventHandler {
	return cache.ResourceEventHandlerFuncs{
		AddFunc: func(obj any) {
			if pod := obj.(*corev1.Pod); pod.Spec.NodeName == "" {
				w.warnIfIgnored(ctx, pod)
			}
		},
		UpdateFunc: func(oldObj, newObj any) {
			oldPod := oldObj.(*corev1.Pod)
			newPod := newObj.(*corev1.Pod)
			if newPod.Spec.NodeName != oldPod.Spec.NodeName {
				w.warnIfIgnored(ctx, newPod)
			}
		},
	}
}

func (w ignoredGroupWarner) warnIfIgnored(ctx context.Context, pod *corev1.Pod) {
	message := w.warningFor(pod)
	if message == "" {
		return
	}
	if err := w.events.Warn(ctx, pod, reasonPodGroupIgnored, message, w.clock.Now()); err != nil {
		w.logger.Error(err, "Could not warn that a PodGroup is ignored")
	}
}

// warningFor returns the message of the warning for the pod. It returns "" if the pod needs no warning.
func (w ignoredGroupWarner) warningFor(pod *corev1.Pod) string {
	if pod.Spec.SchedulingGroup == nil || pod.Spec.SchedulerName != w.profileName {
		return ""
	}
	groupName := ptr.Deref(pod.Spec.SchedulingGroup.PodGroupName, "")
	group := w.groups.GroupOf(pod)
	switch {
	case !w.features.Together:
		return fmt.Sprintf("%s ignores PodGroup %s, and binds its pods one by one: the feature gate GenericWorkload is off. "+
			"This scheduler is for Kubernetes %s. Run the one for the cluster's version, and restart it after the API is enabled.",
			w.profileName, groupName, version.DefaultKubeBinaryVersion)
	case !w.features.MinCount && group.MinCount > 1:
		return fmt.Sprintf("%s ignores minCount of PodGroup %s: the feature gate GangScheduling is off.", w.profileName, groupName)
	case !w.features.Topology && group.TopologyKey != "":
		return fmt.Sprintf("%s ignores the topology of PodGroup %s: the feature gate TopologyAwareWorkloadScheduling is off.",
			w.profileName, groupName)
	}
	return ""
}
