package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// custom is an object of one of customKinds.
type custom struct {
	metav1.ObjectMeta
	kind    string
	podSets []podSet
	// leftOut is the result of whyLeftOut.
	leftOut string
	// rayCluster is the name of the RayCluster that a RayJob has created.
	rayCluster string
}

// podSet is a number of groups of equal pods.
type podSet struct {
	name string
	// labels tell its pods from those of later sets.
	labels       labels.Set
	groups, pods int64
	// base has the template.
	base workload
}

// unsimulated matches the settings that decide where or when pods run, and that the simulation lacks.
var unsimulated = regexp.MustCompile(`"(dependsOn|volumeClaimPolicies|[a-z0-9./-]+/((subgroup-)?exclusive|podset-slice-required)-topology)"`)

func (in *Objects) decodeCustom(d decoding.Object, kind string) error {
	object := value{content: d.JSON, mistake: new(error)}
	o := &custom{kind: kind, rayCluster: object.at("status.rayClusterName").text()}
	object.at("metadata").decode(&o.ObjectMeta)
	for _, rule := range customKinds[kind].podSets {
		o.podSets = append(o.podSets, rule.podSetsIn(object)...)
	}
	o.leftOut = o.whyLeftOut(object)
	if *object.mistake != nil {
		return *object.mistake
	}
	if len(o.podSets) == 0 {
		return errors.New("spec: it has no pod template")
	}
	for _, match := range unsimulated.FindAllSubmatch(d.JSON, -1) {
		in.remarks.add("Warning: "+string(match[1])+" is ignored, so the price may be wrong", d.Kind+" "+d.Name)
	}
	if hasRayAutoscaler(object) {
		in.remarks.add("Ray's autoscaler sees no load, so no group grows towards its maxReplicas", d.Kind+" "+d.Name)
	}
	if err := CheckAmounts(d.JSON); err != nil {
		return err
	}
	return in.add(o, d.Position)
}

// podSetsIn returns the sets that the rule finds in an object.
func (r *podSetRule) podSetsIn(object value) (sets []podSet) {
	found := object.at(cmp.Or(r.at, r.each, r.byName))
	switch {
	case r.unless != "" && len(object.at(r.unless).keys()) > 0:
	case !found.exists():
		if !r.optional {
			found.fail(field.Required(found.path, ""))
		}
	case r.each != "":
		for _, set := range found.items() {
			sets = append(sets, r.read(object, set, set.at(r.nameField).text()))
		}
	case r.byName != "":
		for _, name := range found.keys() {
			sets = append(sets, r.read(object, found.child(name), strings.ToLower(name)))
		}
	default:
		sets = append(sets, r.read(object, found, r.name))
	}
	return sets
}

func (r *podSetRule) read(object, set value, name string) podSet {
	s := podSet{name: name, labels: labels.Set{}, groups: 1, pods: 1}
	for label, text := range r.labels {
		s.labels[label] = strings.ReplaceAll(text, setName, s.name)
	}
	if r.groups != "" {
		s.groups = object.at(r.groups).count(1)
	}
	if r.pods != nil {
		s.pods = r.pods(set)
	}
	for i, path := range r.template {
		template := set.at(path)
		if template.exists() {
			template.decode(&s.base.Template)
			break
		}
		if i == len(r.template)-1 {
			template.fail(field.Required(template.path, ""))
		}
	}
	if r.complete != nil {
		r.complete(object, set, &s.base)
	}
	return s
}

func (o *custom) whyLeftOut(object value) string {
	for _, condition := range object.at("status.conditions").items() {
		ends := slices.Contains([]string{"Completed", "Succeeded", "Failed"}, condition.at("type").text())
		if ends && condition.at("status").text() == string(metav1.ConditionTrue) {
			return finishedJobs
		}
	}
	if slices.Contains([]string{"Complete", "Failed"}, object.at("status.jobDeploymentStatus").text()) {
		return finishedJobs
	}
	if path := customKinds[o.kind].suspend; path != "" && object.at(path).isTrue() && o.Labels[labelKueueQueue] == "" {
		return suspendedJobs
	}
	return ""
}

// workloadsOf returns a workload for each pod set. pods are those of the object that are in the input.
func (c *converter) workloadsOf(o *custom, pods []*corev1.Pod) (workloads []*workload) {
	newest := o.newestPods(pods)
	for i := range o.podSets {
		set := &o.podSets[i]
		if set.pods == 0 {
			continue
		}
		groups := int64(c.withinAutoscaler(keyOf(o), int32(set.groups)))
		total := groups * set.pods // a product of at most two int32
		if total > maxPods {
			err := fmt.Errorf("%s: with its %d pods of %s, the cluster has more than %d pods", c.origin(keyOf(o)), total, set.name, maxPods)
			c.tooManyPods = cmp.Or(c.tooManyPods, err)
			continue
		}
		c.remarks.add("Pods of custom resources", fmt.Sprintf("%s has %d of %s", keyOf(o), total, set.name))
		c.customPods += total
		// Each group needs a domain of its own choice.
		copies := int64(1)
		if set.base.Template.Annotations[eviction.AnnotationRequiredTopology] != "" && c.customPods <= maxPods {
			copies = max(groups, 1)
		}
		for group := range copies {
			suffix := ""
			if copies > 1 {
				suffix = fmt.Sprint("-", group)
			}
			w := o.workloadOf(set, suffix)
			w.Replicas = int32(total / copies)
			if newest[i] != nil {
				c.takeAdmitted(w, newest[i])
			}
			workloads = append(workloads, w)
		}
	}
	return workloads
}

// newestPods returns the newest pod of each pod set, by its index.
func (o *custom) newestPods(pods []*corev1.Pod) map[int]*corev1.Pod {
	newest := map[int]*corev1.Pod{}
	for _, pod := range pods {
		i := slices.IndexFunc(o.podSets, func(set podSet) bool { return set.labels.AsSelector().Matches(labels.Set(pod.Labels)) })
		if newest[i] == nil || newest[i].CreationTimestamp.Before(&pod.CreationTimestamp) {
			newest[i] = pod
		}
	}
	return newest
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// workloadOf returns a workload without replicas. The suffix names a group.
func (o *custom) workloadOf(set *podSet, suffix string) *workload {
	kind := customKinds[o.kind]
	name := strings.Trim(notInName.ReplaceAllString(strings.ToLower(set.name), "-"), "-")
	w := &workload{Name: strings.TrimSuffix(o.Name+suffix+"-"+name, "-"), Namespace: o.Namespace, Kind: kind.simulatedAs, source: keyOf(o), owner: keyOf(o),
		Template: *set.base.Template.DeepCopy(), VolumeClaimTemplates: slices.Clone(set.base.VolumeClaimTemplates)}
	if w.Kind == kindStatefulSet {
		w.PodManagementPolicy = appsv1.ParallelPodManagement
	}
	w.Template.Labels = labels.Merge(w.Template.Labels, set.labels)
	if kind.nameLabel != "" {
		w.Template.Labels[kind.nameLabel] = o.Name
	}
	if w.Template.Annotations[eviction.AnnotationRequiredTopology] != "" { // as Kueue marks the pods that share a domain
		w.Template.Annotations[annotationKueueWorkload] = o.Name + suffix
		w.Template.Labels["kueue.x-k8s.io/podset"] = name
	}
	return w
}
