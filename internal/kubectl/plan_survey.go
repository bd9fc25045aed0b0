package kubectl

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// moveSurvey is the survey that the manager would send if Drover managed the nodes now. It decides which pods a saving does not move.
type moveSurvey struct {
	byNode podneeds.Survey
	// byPod has a machine for each pod of the nodes that stay, with the name podName. A survey has only counts by machine.
	byPod podneeds.Survey
}

func surveyMoves(o *objects, unmanaged map[string]string, now time.Time) moveSurvey {
	devices := o.newJudge(clock.RealClock{}).Devices
	rollup := managerRollup(o, devices, func(node string) bool { return unmanaged[node] != "" })
	o.gangs.Apply(rollup)
	rollup.Snapshot() // a pod that this leaves out keeps its node, too
	s := moveSurvey{byNode: rollup.SurveyAt(now)}
	for name, pods := range podsToEvict(o) {
		if !s.keepsNode(name) {
			continue
		}
		for _, pod := range pods {
			alone := *devices.WithDevices(pod)
			alone.Spec.NodeName = podName(pod)
			node := asMachine(find[*corev1.Node](o, "", name), alone.Spec.NodeName)
			node.Annotations = nil // the node's protection is not the pod's
			rollup.UpsertNode(node)
			_ = rollup.UpsertPod(&alone)
		}
	}
	s.byPod = rollup.SurveyAt(now)
	return s
}

func (s *moveSurvey) keepsNode(name string) bool { return s.byNode.Pods[name][""] > 0 }

// stays reports whether a saving does not move the pod.
func (s *moveSurvey) stays(pod *corev1.Pod) bool { return s.byPod.Pods[podName(pod)][""] > 0 }

// counts reports whether the roll-up has a need for a pod that stays. The other entry of its machine is the need "".
func (s *moveSurvey) counts(pod *corev1.Pod) bool { return len(s.byPod.Pods[podName(pod)]) > 1 }

// protects reports whether only a forced removal evicts the pod.
func (s *moveSurvey) protects(pod *corev1.Pod) bool {
	return s.stays(pod) && s.byPod.Unprotected[podName(pod)] == 0
}

// managerRollup returns the roll-up that the manager would have if Drover managed all nodes that are not static.
func managerRollup(o *objects, devices demand.Devices, static func(node string) bool) *podneeds.Rollup {
	r := o.newRollup()
	each(o, func(node *corev1.Node) {
		if static(node.Name) {
			r.UpsertNode(asStatic(node))
		} else {
			r.UpsertNode(asMachine(node, node.Name))
		}
	})
	each(o, func(pod *corev1.Pod) { _ = r.UpsertPod(devices.WithDevices(pod)) }) // an invalid pod keeps its node
	return r
}

// podsToEvict returns the pods that a drain would evict, by node.
func podsToEvict(o *objects) map[string][]*corev1.Pod {
	pods := map[string][]*corev1.Pod{}
	for _, pod := range all[*corev1.Pod](o) {
		if drain.Evictable(pod) && pod.DeletionTimestamp == nil {
			pods[pod.Spec.NodeName] = append(pods[pod.Spec.NodeName], pod)
		}
	}
	return pods
}

func podName(pod *corev1.Pod) string { return pod.Namespace + "/" + pod.Name }
