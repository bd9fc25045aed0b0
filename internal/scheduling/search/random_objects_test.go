package search

import (
	"fmt"
	"math/rand/v2"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// The values of random objects are few, so that selectors and pods often meet.
var (
	namespaces   = []string{"a", "b", "c"}
	apps         = []string{"web", "db", "cache", "queue", "batch"}
	topologyKeys = []string{corev1.LabelHostname, corev1.LabelTopologyZone, "rack"}
	images       = []string{"small:1", "large:1", "model:1"}
)

// dice makes random objects.
type dice struct{ *rand.Rand }

func pick[T any](d dice, values ...T) T { return values[d.IntN(len(values))] }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

func (d dice) node(name string, sharesHostnames bool) *corev1.Node {
	b := builders.Node(name).Allocatable("cpu", pick(d, "2", "4", "16"), "memory", pick(d, "4Gi", "32Gi"), "pods", pick(d, "3", "110", "110"),
		"nvidia.com/gpu", pick(d, "0", "0", "2")).Label("disk", pick(d, "ssd", "hdd")).Label(corev1.LabelHostname, name)
	if !d.oneIn(15) {
		b.Zone(pick(d, "z1", "z1", "z2", "z2", "z3", ""))
	}
	if !d.oneIn(6) {
		b.Label("rack", fmt.Sprint("r", d.IntN(12)))
	}
	if d.oneIn(4) {
		b.Taint(pick(d, "team", "spot"), pick(d, "x", "y"), pick(d, corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule))
	}
	if d.oneIn(25) {
		b.Unschedulable()
	}
	node := b.Obj()
	if d.oneIn(25) {
		delete(node.Labels, corev1.LabelHostname)
	} else if sharesHostnames && d.oneIn(5) {
		node.Labels[corev1.LabelHostname] = pick(d, "host-1", "host-2")
	}
	if d.oneIn(2) {
		node.Status.Images = []corev1.ContainerImage{{Names: []string{pick(d, images...)}, SizeBytes: 3 << 30}}
	}
	return node
}

// template returns the pod of a workload. someNode returns the name of a node, which may not exist.
func (d dice) template(someNode func() string) *corev1.Pod {
	app := pick(d, apps...)
	b := builders.Pod(pick(d, namespaces...), "template").Label("app", app).Label("version", pick(d, "1", "2")).Priority(pick[int32](d, 0, 0, 10)).
		Requests("cpu", pick(d, "0", "100m", "100m", "1", "3", "20"), "memory", pick(d, "0", "1Gi", "6Gi"))
	options := []func(){
		func() { b.Owner("ReplicaSet", app) },
		func() { b.Label(labelOwn, "true") },
		func() { b.Tolerates(pick(d, "team", "spot"), pick(d, "", corev1.TaintEffectNoSchedule)) },
		func() { b.NodeSelector("disk", "ssd") },
		func() {
			b.PrefersNodes(1+d.Int32N(100), builders.NodeExpr("rack", corev1.NodeSelectorOpIn, "r1", "r2", "r3"))
		},
		func() { b.SpreadConstraint(d.constraint(pick(d, topologyKeys...), corev1.DoNotSchedule, app)) },
		func() { b.SpreadConstraint(d.constraint(pick(d, topologyKeys...), corev1.DoNotSchedule, app)) },
		func() { b.SpreadConstraint(d.constraint(pick(d, topologyKeys...), corev1.ScheduleAnyway, app)) },
		func() {
			b.PodAntiAffinityTerm(d.term(app, pick(d, corev1.LabelHostname, corev1.LabelHostname, "rack")))
		},
	}
	rareOptions := []func(){
		func() { b.HostPort(8080) },
		func() { b.Container("nvidia.com/gpu", "1") },
		func() { b.InitContainer("cpu", "3") },
		func() { b.Overhead("cpu", "1") },
		func() { b.Claim("missing") },
		func() { b.ForNode(someNode()) },
		func() { b.NodeAffinity(builders.NodeExpr(corev1.LabelTopologyZone, corev1.NodeSelectorOpNotIn, "z1")) },
		func() { b.PodAffinityTerm(d.term(app, pick(d, topologyKeys...))) },
		func() { b.PodAffinityTerm(d.term(app, pick(d, topologyKeys...))) },
	}
	d.applySome(options, 4)
	d.applySome(rareOptions, 14)
	pod := b.Obj()
	pod.Spec.Containers[0].Image = pick(d, images...)
	if d.oneIn(8) {
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{VolumeSource: corev1.VolumeSource{Image: &corev1.ImageVolumeSource{Reference: "model:1"}}})
	}
	if d.oneIn(3) {
		d.addPreferredTerm(pod, app)
	}
	return pod
}

func (d dice) applySome(options []func(), oneIn int) {
	for _, option := range options {
		if d.oneIn(oneIn) {
			option()
		}
	}
}

func (d dice) addPreferredTerm(pod *corev1.Pod, app string) {
	terms := []corev1.WeightedPodAffinityTerm{{Weight: 1 + d.Int32N(100), PodAffinityTerm: d.term(app, pick(d, topologyKeys...))}}
	if pod.Spec.Affinity == nil {
		pod.Spec.Affinity = &corev1.Affinity{}
	}
	a := pod.Spec.Affinity
	if a.PodAffinity == nil && d.oneIn(2) {
		a.PodAffinity = &corev1.PodAffinity{PreferredDuringSchedulingIgnoredDuringExecution: terms}
		return
	}
	if a.PodAntiAffinity == nil {
		a.PodAntiAffinity = &corev1.PodAntiAffinity{}
	}
	a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution = terms
}

func (d dice) selector(app string) *metav1.LabelSelector {
	expression := func(op metav1.LabelSelectorOperator, values ...string) *metav1.LabelSelector {
		return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "app", Operator: op, Values: values}}}
	}
	if !d.oneIn(3) {
		return &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
	}
	return pick(d, nil, &metav1.LabelSelector{},
		&metav1.LabelSelector{MatchLabels: map[string]string{"app": pick(d, apps...), "version": "1"}},
		expression(metav1.LabelSelectorOpIn, app, pick(d, apps...)),
		expression(metav1.LabelSelectorOpNotIn, pick(d, apps...)),
		expression(metav1.LabelSelectorOpExists),
		expression(metav1.LabelSelectorOpDoesNotExist))
}

func (d dice) term(app, topologyKey string) corev1.PodAffinityTerm {
	term := corev1.PodAffinityTerm{TopologyKey: topologyKey, LabelSelector: d.selector(app)}
	if d.oneIn(4) {
		term.Namespaces = []string{pick(d, namespaces...), pick(d, namespaces...)}
	}
	if d.oneIn(4) {
		term.NamespaceSelector = pick(d, &metav1.LabelSelector{}, &metav1.LabelSelector{MatchLabels: map[string]string{"tier": "1"}})
	}
	return term
}

func (d dice) constraint(key string, action corev1.UnsatisfiableConstraintAction, app string) corev1.TopologySpreadConstraint {
	honor := new(corev1.NodeInclusionPolicyHonor)
	ignore := new(corev1.NodeInclusionPolicyIgnore)
	c := corev1.TopologySpreadConstraint{
		TopologyKey: key, WhenUnsatisfiable: action, MaxSkew: pick[int32](d, 1, 1, 2), LabelSelector: d.selector(app),
		NodeAffinityPolicy: pick(d, nil, honor, ignore), NodeTaintsPolicy: pick(d, nil, honor, ignore),
	}
	if action == corev1.DoNotSchedule && d.oneIn(3) {
		c.MinDomains = new(pick[int32](d, 2, 4, 5, 13, 30, 500))
	}
	if d.oneIn(3) {
		c.MatchLabelKeys = []string{"version"}
	}
	return c
}

// changed returns a running pod after an update.
func (d dice) changed(pod *corev1.Pod) *corev1.Pod {
	pod = pod.DeepCopy()
	switch d.IntN(3) {
	case 0:
		pod.Labels["app"] = pick(d, apps...)
	case 1:
		delete(pod.Labels, pick(d, "app", "version"))
	default:
		pod.DeletionTimestamp = &metav1.Time{Time: time.Unix(1, 0)}
	}
	return pod
}
