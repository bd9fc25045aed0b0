package kubectl

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func hasPodOwner(request *fleetv1alpha1.CapacityRequest) bool {
	return slices.ContainsFunc(request.OwnerReferences, func(ref metav1.OwnerReference) bool { return ref.Kind == "Pod" })
}

// podOf returns the pod that owns a request; nil if there is none.
func (s *clusterSnapshot) podOf(request *fleetv1alpha1.CapacityRequest) *corev1.Pod {
	for _, pod := range all[*corev1.Pod](s.objects) {
		owns := func(ref metav1.OwnerReference) bool { return ref.Kind == "Pod" && ref.UID == pod.UID }
		if pod.Namespace == request.Namespace && slices.ContainsFunc(request.OwnerReferences, owns) {
			return pod
		}
	}
	return nil
}

// explainUnacknowledged quotes the error of the roll-ups, if the manager has written one to the request.
func (s *clusterSnapshot) explainUnacknowledged(w *Why, request *fleetv1alpha1.CapacityRequest) {
	age := s.since(request.CreationTimestamp.Time)
	accepted := meta.FindStatusCondition(ptr.Deref(request.Status.Conditions, nil), fleetv1alpha1.ConditionAccepted)
	if accepted == nil || accepted.Status != metav1.ConditionFalse {
		w.add("request", "%s was written %s ago. The autoscaler has not received it yet.", request.Name, age)
		return
	}
	w.add("request", "%s was written %s ago. The autoscaler has not accepted it.", request.Name, age)
	w.add("roll-up", "It has failed with %s: %s", accepted.Reason, accepted.Message)
}

// explainRoom explains a request for which no node is being launched. No object says on which node the autoscaler keeps its room, so this
// looks for the nodes that have some.
func (s *clusterSnapshot) explainRoom(w *Why, need *podneeds.Need) {
	if !seesAll[*corev1.Node](s.objects) || !seesAll[*corev1.Pod](s.objects) || (need.Profile.Devices != nil && s.devices.unread()) {
		w.add("verdict", "You may not see whether a ready node has room for it.")
		return
	}
	s.wantAllPods()
	podsOn := map[string][]*corev1.Pod{}
	for _, pod := range all[*corev1.Pod](s.objects) {
		podsOn[pod.Spec.NodeName] = append(podsOn[pod.Spec.NodeName], pod)
	}
	var names []string
	room := 0
	for _, node := range all[*corev1.Node](s.objects) {
		if node.Labels[fleetv1alpha1.LabelMachine] == "" || !podneeds.IsReady(node) || node.Spec.Unschedulable {
			continue
		}
		host := s.devices.host(node, podsOn[node.Name], s.judge.Devices)
		if pods, _ := host.Fits(&fit.Pod{Profile: need.Profile}); pods > 0 {
			names = append(names, node.Name)
			room += int(pods)
		}
	}
	switch pods := count(room, "such pod", "such pods"); len(names) {
	case 0:
		w.add("verdict", "No ready node of Drover has room for it, and none is on the way yet.")
	case 1:
		w.add("verdict", "Node %s is ready, and has room for %s.", names[0], pods)
	default:
		w.add("verdict", "%d ready nodes, such as %s, have room for %s.", len(names), names[0], pods)
	}
}
