package simulate

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/kubernetes/pkg/controller/daemon"
	daemonutil "k8s.io/kubernetes/pkg/controller/daemon/util"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/nodeports"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/noderesources"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

var daemonSetKind = appsv1.SchemeGroupVersion.WithKind("DaemonSet")

// daemons is the controller of DaemonSets.
type daemons struct {
	c    *cluster
	sets []*daemonSet
	// unbound has the pods for nodes that existed before them. They wait until their node has room.
	unbound []*pod
}

type daemonSet struct {
	*appsv1.DaemonSet
	revision *revision
	pods     map[*node]*pod
	// outdated has the nodes with a pod of an earlier template, and updating those on which it is being replaced.
	outdated, updating []*node
}

// in returns the DaemonSets of a namespace.
func (d *daemons) in(namespace string) (sets []*appsv1.DaemonSet, _ error) {
	for _, s := range d.sets {
		if s.Namespace == namespace {
			sets = append(sets, s.DaemonSet)
		}
	}
	return sets, nil
}

// startOn starts the missing pods on a node. They are there before any other pod, so those with room need no scheduler.
func (d *daemons) startOn(n *node) {
	for _, s := range d.sets {
		if s.pods[n] != nil {
			continue
		}
		if run, _ := daemon.NodeShouldRunDaemonPod(d.c.scheduler.logger, n.Node, s.DaemonSet); !run {
			continue
		}
		if hasRoom(n, s.revision.template) {
			s.pods[n] = d.c.newPod(nil, s.revision, "")
			d.c.bind(s.pods[n], n)
		} else {
			d.enqueue(s, n)
		}
		d.publish(s)
	}
}

// hasRoom reports whether the node has the resources and host ports for a pod.
func hasRoom(n *node, pod *corev1.Pod) bool {
	info := framework.NewNodeInfo()
	info.SetNode(n.Node)
	for _, p := range n.pods {
		info.AddPod(p.Pod)
	}
	return len(noderesources.Fits(pod, info, nil, noderesources.ResourceRequestsOptions{})) == 0 && nodeports.Fits(pod, info)
}

// forget removes the pods of a node that is removed.
func (d *daemons) forget(n *node) {
	for _, s := range d.sets {
		if p := s.pods[n]; p != nil {
			d.c.removePod(p)
			delete(s.pods, n)
			d.publish(s)
		}
	}
}

// publish informs the roll-up of a DaemonSet and the number of its pods.
func (d *daemons) publish(s *daemonSet) {
	s.Status = appsv1.DaemonSetStatus{DesiredNumberScheduled: int32(len(s.pods)), UpdatedNumberScheduled: int32(len(s.pods))}
	_ = d.c.rollup.UpsertDaemonSet(s.DaemonSet) // invalid ones do not count, as in production
}

// apply creates or changes a DaemonSet.
func (d *daemons) apply(object *appsv1.DaemonSet) {
	at := slices.IndexFunc(d.sets, func(s *daemonSet) bool { return s.Namespace == object.Namespace && s.Name == object.Name })
	if at < 0 {
		at = len(d.sets)
		d.sets = append(d.sets, &daemonSet{DaemonSet: &appsv1.DaemonSet{}, pods: map[*node]*pod{}})
	}
	s := d.sets[at]
	changed := !equality.Semantic.DeepEqual(s.Spec.Template, object.Spec.Template)
	s.DaemonSet = object
	defer d.publish(s)
	if !changed {
		return
	}
	s.revision = newRevision(object, daemonSetKind, &object.Spec.Template, nil)
	s.outdated = nil
	for _, n := range d.c.sortedNodes() {
		run, stay := daemon.NodeShouldRunDaemonPod(d.c.scheduler.logger, n.Node, object)
		switch p := s.pods[n]; {
		case p != nil && !stay:
			d.c.deletePod(p)
			delete(s.pods, n)
		case p != nil && p.phase == unbound:
			d.c.deletePod(p)
			d.enqueue(s, n)
		case p != nil:
			s.outdated = append(s.outdated, n)
		case run:
			d.enqueue(s, n)
		}
	}
}

// enqueue creates a pod that the scheduler has to place on the node.
func (d *daemons) enqueue(s *daemonSet, n *node) {
	r := &revision{template: s.revision.template.DeepCopy(), requests: s.revision.requests}
	daemonutil.AddOrUpdateDaemonPodTolerations(&r.template.Spec)
	r.template.Spec.Affinity = daemonutil.ReplaceDaemonSetPodNodeNameNodeAffinity(r.template.Spec.Affinity, n.Name)
	s.pods[n] = d.c.newPod(nil, r, "")
	d.unbound = append(d.unbound, s.pods[n])
}

// reject writes the scheduler's reasons into the condition of a DaemonSet's pod, where the roll-up reads them.
func (d *daemons) reject(p *pod, rejections []podneeds.Rejection) {
	if p.workload != nil {
		return
	}
	var reasons []string
	for _, r := range rejections {
		reasons = append(reasons, r.Reason)
	}
	slices.Sort(reasons)
	condition := corev1.PodCondition{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable,
		Message: strings.Join(reasons, ", ")}
	if !slices.Contains(p.Status.Conditions, condition) {
		d.c.change(p, func(pod *corev1.Pod) { pod.Status.Conditions = []corev1.PodCondition{condition} })
	}
}

// pending returns the pods that wait for room on their node.
func (d *daemons) pending() []*pod {
	d.unbound = slices.DeleteFunc(d.unbound, func(p *pod) bool { return p.phase != unbound })
	return d.unbound
}

// roll takes a step of each rolling update: the old pod of a node stops, and then the new one starts.
func (d *daemons) roll() {
	for _, s := range d.sets {
		s.updating = slices.DeleteFunc(s.updating, func(n *node) bool {
			if p := s.pods[n]; p != nil && p.phase == gone {
				delete(s.pods, n)
				if run, _ := daemon.NodeShouldRunDaemonPod(d.c.scheduler.logger, n.Node, s.DaemonSet); run {
					d.enqueue(s, n)
				}
			}
			return s.pods[n] == nil || s.pods[n].phase == ready
		})
		for len(s.outdated) > 0 && len(s.updating) < s.maxUnavailable() {
			if n := s.outdated[0]; s.pods[n] != nil {
				d.c.deletePod(s.pods[n])
				s.updating = append(s.updating, n)
			}
			s.outdated = s.outdated[1:]
		}
	}
}

// maxUnavailable returns on how many nodes the pod is replaced at a time.
func (s *daemonSet) maxUnavailable() int {
	if s.Spec.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType {
		return 0
	}
	most := ptr.Deref(s.Spec.UpdateStrategy.RollingUpdate, appsv1.RollingUpdateDaemonSet{}).MaxUnavailable
	n, _ := intstr.GetScaledValueFromIntOrPercent(most, len(s.pods), true) // 0 if it is not set
	return max(n, 1)
}
