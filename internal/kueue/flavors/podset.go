package flavors

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	resourcehelper "k8s.io/component-helpers/resource"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// podSet is a pod set with the quota that it needs.
type podSet struct {
	*kueue.PodSet
	index int
	// count is the number of pods that have not succeeded, and usage their quota.
	count int32
	usage corev1.ResourceList
}

func podSetsOf(wl *kueue.Workload, q Queue) []*podSet {
	var sets []*podSet
	for i := range wl.Spec.PodSets {
		set := &podSet{PodSet: &wl.Spec.PodSets[i], index: i, count: wl.Spec.PodSets[i].Count}
		for _, done := range wl.Status.ReclaimablePods {
			if done.Name == set.Name {
				set.count = max(0, set.count-done.Count)
			}
		}
		set.usage = set.usageIn(&wl.Status)
		if slices.ContainsFunc(q.Groups, func(g kueue.ResourceGroup) bool { return slices.Contains(g.CoveredResources, corev1.ResourcePods) }) {
			set.usage[corev1.ResourcePods] = *resource.NewQuantity(int64(set.count), resource.DecimalSI)
		}
		sets = append(sets, set)
	}
	return sets
}

// Requests returns the quota that the pods of a workload need, in any flavor.
func Requests(wl *kueue.Workload) corev1.ResourceList {
	sum := corev1.ResourceList{}
	for _, set := range podSetsOf(wl, Queue{}) {
		add(sum, set.usage)
	}
	return sum
}

// usageIn returns the quota that the pods need. It prefers Kueue's own figures, as these include the defaults of LimitRanges, and resources that
// only the quota has, such as device classes.
func (p *podSet) usageIn(status *kueue.WorkloadStatus) corev1.ResourceList {
	if status.Admission != nil {
		for _, a := range status.Admission.PodSetAssignments {
			if count := ptr.Deref(a.Count, p.Count); a.Name == p.Name && count > 0 && len(a.ResourceUsage) > 0 {
				return scaled(a.ResourceUsage, count, p.count)
			}
		}
	}
	for _, r := range status.ResourceRequests {
		if r.Name == p.Name && len(r.Resources) > 0 {
			return r.Resources.DeepCopy()
		}
	}
	pod := &corev1.Pod{Spec: p.Template.Spec}
	each := resourcehelper.PodLimits(pod, resourcehelper.PodResourcesOptions{}) // a limit is the default of its request
	maps.Copy(each, resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{}))
	return scaled(each, 1, p.count)
}

// leastUsage returns the quota of the fewest pods with which Kueue admits the set.
func (p *podSet) leastUsage() corev1.ResourceList {
	return scaled(p.usage, p.count, min(p.count, ptr.Deref(p.MinCount, p.count)))
}

// scaled returns what `to` pods need, if `from` pods need usage.
func scaled(usage corev1.ResourceList, from, to int32) corev1.ResourceList {
	out := corev1.ResourceList{}
	for name, q := range usage {
		switch {
		case from == to:
			q = q.DeepCopy()
		case name == corev1.ResourceCPU:
			q = *resource.NewMilliQuantity(q.MilliValue()/int64(from), q.Format)
			q.Mul(int64(to))
		default:
			q = *resource.NewQuantity(q.Value()/int64(from), q.Format)
			q.Mul(int64(to))
		}
		out[name] = q
	}
	return out
}

func add(sum, more corev1.ResourceList) {
	for name, q := range more {
		total := sum[name].DeepCopy()
		total.Add(q)
		sum[name] = total
	}
}

func (p *podSet) uses(g *kueue.ResourceGroup) bool {
	return slices.ContainsFunc(g.CoveredResources, func(name corev1.ResourceName) bool { _, used := p.usage[name]; return used })
}

func (p *podSet) groupName() string {
	if p.TopologyRequest == nil {
		return ""
	}
	return ptr.Deref(p.TopologyRequest.PodSetGroupName, "")
}

// objection returns why the pods cannot use the flavor, whatever its quota; empty if they can.
func (p *podSet) objection(flavor *kueue.ResourceFlavor, g *kueue.ResourceGroup, q Queue) string {
	spec := &p.Template.Spec
	for _, taint := range flavor.Spec.NodeTaints {
		if !podneeds.Tolerates(slices.Concat(spec.Tolerations, flavor.Spec.Tolerations), []corev1.Taint{taint}) {
			return fmt.Sprintf("pod set %s does not tolerate its taint %s", p.Name, taint.ToString())
		}
	}
	if !selects(spec, flavor.Spec.NodeLabels) {
		return fmt.Sprintf("the node selector or node affinity of pod set %s excludes its nodes", p.Name)
	}
	// Without any topology in the queue there is nothing to choose by, and a dispatcher does not learn the topologies.
	if with, without := q.topologies(); with && without {
		switch has := flavor.Spec.TopologyName != nil; {
		case has && !p.wantsTopology():
			return fmt.Sprintf("it is only for pods that request a topology, and pod set %s does not", p.Name)
		case !has && p.wantsTopology() && p.uses(g):
			return fmt.Sprintf("it has no topology, and pod set %s requests one", p.Name)
		}
	}
	return ""
}

func (p *podSet) wantsTopology() bool {
	t := p.TopologyRequest
	return t != nil && (t.Required != nil || t.Preferred != nil || t.Unconstrained != nil ||
		t.PodSetSliceRequiredTopology != nil || t.PodSetSliceSize != nil || len(t.PodsetSliceRequiredTopologyConstraints) > 0)
}

// topologies reports whether the queue has flavors with a topology, and flavors without one.
func (q Queue) topologies() (with, without bool) {
	for _, g := range q.Groups {
		for _, f := range g.Flavors {
			if flavor := q.Flavors[string(f.Name)]; flavor != nil {
				with = with || flavor.Spec.TopologyName != nil
				without = without || flavor.Spec.TopologyName == nil
			}
		}
	}
	return with, without
}

// selects reports whether the pod may run on nodes with the labels. As in Kueue, what it requires of other labels is ignored.
func selects(spec *corev1.PodSpec, labels map[string]string) bool {
	for key, want := range spec.NodeSelector {
		if have, known := labels[key]; known && have != want {
			return false
		}
	}
	if spec.Affinity == nil || spec.Affinity.NodeAffinity == nil || spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return true
	}
	var relevant corev1.NodeSelector
	for _, term := range spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
		expressions := slices.DeleteFunc(slices.Clone(term.MatchExpressions), func(e corev1.NodeSelectorRequirement) bool {
			_, known := labels[e.Key]
			return !known
		})
		if len(expressions) == 0 {
			return true
		}
		relevant.NodeSelectorTerms = append(relevant.NodeSelectorTerms, corev1.NodeSelectorTerm{MatchExpressions: expressions})
	}
	match, err := nodeaffinity.NewLazyErrorNodeSelector(&relevant).Match(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: labels}})
	return len(relevant.NodeSelectorTerms) == 0 || (match && err == nil)
}

// limit returns the most of a resource that the queue can ever use in a flavor. There is no limit if it may borrow freely.
func (q Queue) limit(quota kueue.ResourceQuota) (most resource.Quantity, bounded bool) {
	most = quota.NominalQuota.DeepCopy()
	if q.Borrows && quota.BorrowingLimit != nil {
		most.Add(*quota.BorrowingLimit)
	}
	return most, !q.Borrows || quota.BorrowingLimit != nil
}
