package podindex

import (
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/features"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/helper"
)

// spreadRule is the rule of PodTopologySpread. The plugin counts the pods that the constraints select.
type spreadRule struct {
	// defaults apply to a pod without constraints, with the selector of its Services and its controller.
	defaults        []corev1.TopologySpreadConstraint
	defaultSelector func(*corev1.Pod) labels.Selector
}

// systemDefaults has the keys of kube-scheduler's own default constraints.
var systemDefaults = []corev1.TopologySpreadConstraint{
	{TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.ScheduleAnyway},
	{TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.ScheduleAnyway},
}

func newSpreadRule(object runtime.Object, handle fwk.Handle) rule {
	args := object.(*config.PodTopologySpreadArgs)
	r := &spreadRule{defaults: args.DefaultConstraints}
	if args.DefaultingType == config.SystemDefaulting {
		r.defaults = systemDefaults
	}
	if len(r.defaults) > 0 {
		r.defaultSelector = defaultSelectorOf(handle)
	}
	return r
}

// defaultSelectorOf returns a function whose selector has at least the pods that the default constraints of a pod count.
func defaultSelectorOf(handle fwk.Handle) func(*corev1.Pod) labels.Selector {
	factory := handle.SharedInformerFactory()
	services := factory.Core().V1().Services().Lister()
	noServices := corelisters.NewServiceLister(cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{cache.NamespaceIndex: cache.MetaNamespaceIndexFunc}))
	controllers := factory.Core().V1().ReplicationControllers().Lister()
	replicaSets := factory.Apps().V1().ReplicaSets().Lister()
	statefulSets := factory.Apps().V1().StatefulSets().Lister()
	return func(pod *corev1.Pod) labels.Selector {
		// Services only narrow the controller's selector, and finding them reads all Services of the namespace.
		if selector := helper.DefaultSelector(pod, noServices, controllers, replicaSets, statefulSets); !selector.Empty() {
			return selector
		}
		return helper.DefaultSelector(pod, services, controllers, replicaSets, statefulSets)
	}
}

func (r *spreadRule) showForFilter(v *View, pod *corev1.Pod) {
	if r.showCounted(v, pod, corev1.DoNotSchedule) {
		showEmptyDomains(v, pod)
	}
}

func (r *spreadRule) showForScore(v *View, pod *corev1.Pod) {
	if r.showCounted(v, pod, corev1.ScheduleAnyway) {
		v.addNode(v.cluster.nodes[0]) // without any node, PreScore skips Score
	}
}

// showCounted adds the pods that the pod's constraints with this action can count, and reports whether there is such a constraint.
func (r *spreadRule) showCounted(v *View, pod *corev1.Pod, action corev1.UnsatisfiableConstraintAction) bool {
	constraints := withAction(pod.Spec.TopologySpreadConstraints, action)
	for _, c := range constraints {
		v.addSelected(selectionOf(c.LabelSelector, pod.Namespace))
	}
	if len(pod.Spec.TopologySpreadConstraints) == 0 {
		constraints = r.showCountedByDefault(v, pod, action)
	}
	for _, c := range constraints {
		v.addTopologyKey(c.TopologyKey)
	}
	return len(constraints) > 0
}

func (r *spreadRule) showCountedByDefault(v *View, pod *corev1.Pod, action corev1.UnsatisfiableConstraintAction) []*corev1.TopologySpreadConstraint {
	constraints := withAction(r.defaults, action)
	if len(constraints) == 0 {
		return nil
	}
	selector := r.defaultSelector(pod)
	if selector.Empty() {
		return nil
	}
	v.addSelected(selectionOfParsed(selector, pod.Namespace))
	return constraints
}

func withAction(all []corev1.TopologySpreadConstraint, action corev1.UnsatisfiableConstraintAction) (some []*corev1.TopologySpreadConstraint) {
	for i := range all {
		if all[i].WhenUnsatisfiable == action {
			some = append(some, &all[i])
		}
	}
	return some
}

// showEmptyDomains adds nodes without counted pods. The plugin then finds the same least count as in the whole cluster. If the view
// lacks a domain, that count is 0, so minDomains makes no difference.
func showEmptyDomains(v *View, pod *corev1.Pod) {
	grouping := v.cluster.grouping(v.topologyKeys, byInclusionPolicies(pod))
	perGroup := 1
	if grouping.mergesHosts {
		perGroup = 2 // one stays empty when a nominated pod is added to the other
	}
	for _, members := range grouping.members {
		enough := len(v.nodes) + perGroup
		for i := 0; i < len(members) && len(v.nodes) < enough; i++ {
			v.addNode(members[i])
		}
	}
}

// byInclusionPolicies tells apart the nodes that nodeAffinityPolicy or nodeTaintsPolicy can leave out for the pod.
func byInclusionPolicies(pod *corev1.Pod) *refinement {
	read := corev1.PodSpec{NodeSelector: pod.Spec.NodeSelector, Tolerations: pod.Spec.Tolerations}
	if pod.Spec.Affinity != nil {
		read.Affinity = &corev1.Affinity{NodeAffinity: pod.Spec.Affinity.NodeAffinity}
	}
	id, _ := read.Marshal() // the generated code returns no errors
	required := nodeaffinity.GetRequiredNodeAffinity(pod)
	comparesValues := utilfeature.DefaultFeatureGate.Enabled(features.TaintTolerationComparisonOperators)
	isHard := helper.DoNotScheduleTaintsFilterFunc()
	return &refinement{id: string(id), classify: func(node *corev1.Node) string {
		matches, _ := required.Match(node) // like the plugin, take an invalid affinity as no match
		_, isTainted := corev1helpers.FindMatchingUntoleratedTaint(klog.Background(), node.Spec.Taints, read.Tolerations, isHard, comparesValues)
		return strconv.FormatBool(matches) + strconv.FormatBool(isTainted)
	}}
}
