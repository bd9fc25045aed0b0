package simulate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	podapi "k8s.io/kubernetes/pkg/api/pod"
	"k8s.io/kubernetes/pkg/apis/core"
	corev1defaults "k8s.io/kubernetes/pkg/apis/core/v1"
	corevalidation "k8s.io/kubernetes/pkg/apis/core/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

func (s *Scenario) validate() field.ErrorList {
	var errs field.ErrorList
	if s.Until.Duration <= 0 || s.Until.Duration > maxUntil {
		errs = append(errs, field.Invalid(field.NewPath("until"), s.Until.Duration.String(),
			fmt.Sprintf("must be positive and at most %s", maxUntil)))
	}
	offerings := map[string]*configv1alpha1.Offering{}
	for i := range s.Offerings {
		offerings[s.Offerings[i].Name] = &s.Offerings[i]
	}
	known := func(path *field.Path, name string) {
		if offerings[name] == nil {
			errs = append(errs, field.NotFound(path, name))
		}
	}
	behaviours := map[string]bool{}
	for i, n := range s.Nodes {
		path := field.NewPath("nodes").Index(i)
		if n.Offering != "" {
			known(path.Child("offering"), n.Offering)
		}
		if behaviours[n.Offering] {
			errs = append(errs, field.Duplicate(path.Child("offering"), n.Offering))
		}
		behaviours[n.Offering] = true
		errs = append(errs, nonNegative(path.Child("launch"), n.Launch)...)
		errs = append(errs, nonNegative(path.Child("register"), n.Register)...)
		errs = append(errs, nonNegative(path.Child("usable"), n.Usable)...)
		errs = append(errs, validateTaints(path.Child("startupTaints"), n.StartupTaints)...)
		if len(n.StartupTaints) > 0 && n.Usable.Duration == 0 {
			errs = append(errs, field.Required(path.Child("usable"), "how long the startupTaints stay"))
		}
		for _, driver := range slices.Sorted(maps.Keys(n.AttachLimits)) {
			if limit := n.AttachLimits[driver]; limit < 0 {
				errs = append(errs, field.Invalid(path.Child("attachLimits").Key(driver), limit, "must not be negative"))
			}
		}
	}
	if len(s.Clusters) == 0 {
		errs = append(errs, field.Required(field.NewPath("clusters"), "at least one cluster"))
	}
	clusters := map[string]bool{}
	for i, c := range s.Clusters {
		path := field.NewPath("clusters").Index(i)
		switch {
		case c.ID == "":
			errs = append(errs, field.Required(path.Child("id"), "the cluster's id in the fleet"))
		case clusters[c.ID]:
			errs = append(errs, field.Duplicate(path.Child("id"), c.ID))
		}
		clusters[c.ID] = true
		for _, msg := range validation.IsDNS1123Subdomain(c.ID) {
			errs = append(errs, field.Invalid(path.Child("id"), c.ID, msg))
		}
		if schedulers := []string{schedulerStock, schedulerDrover}; !slices.Contains(schedulers, c.Scheduler) {
			errs = append(errs, field.NotSupported(path.Child("scheduler"), c.Scheduler, schedulers))
		}
		errs = append(errs, nonNegative(path.Child("pods", "start"), c.Pods.Start)...)
		errs = append(errs, nonNegative(path.Child("pods", "stop"), c.Pods.Stop)...)
		for j, n := range c.StaticNodes {
			at := path.Child("staticNodes").Index(j)
			if n.Count < 0 || n.Count > maxStaticNodes {
				errs = append(errs, field.Invalid(at.Child("count"), n.Count, fmt.Sprintf("must be between 0 and %d", maxStaticNodes)))
			}
			errs = append(errs, validateTaints(at.Child("taints"), n.Taints)...)
			for _, name := range slices.Sorted(maps.Keys(n.Allocatable)) {
				if quantity := n.Allocatable[name]; quantity.Sign() < 0 {
					errs = append(errs, field.Invalid(at.Child("allocatable").Key(string(name)), quantity.String(), "must not be negative"))
				}
			}
		}
		errs = append(errs, validateObjects(path.Child("objects"), c.Objects)...)
		for j := range c.Headroom {
			errs = append(errs, c.Headroom[j].validate(path.Child("headroom").Index(j), kindDeployment)...)
		}
	}
	workloads := map[[2]string]*Workload{}
	for _, i := range s.order() {
		path := field.NewPath("events").Index(i)
		if at := s.Events[i].At.Duration; at >= s.Until.Duration && s.Until.Duration > 0 {
			errs = append(errs, field.Invalid(path.Child("at"), at.String(), fmt.Sprintf("must be before the end, %s", s.Until.Duration)))
		}
		errs = append(errs, s.Events[i].validate(path, clusters, offerings, workloads)...)
	}
	return errs
}

// order returns the indices of the events, sorted by time.
func (s *Scenario) order() []int {
	order := make([]int, len(s.Events))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(s.Events[a].At.Duration, s.Events[b].At.Duration) })
	return order
}

func nonNegative(path *field.Path, d metav1.Duration) (errs field.ErrorList) {
	if d.Duration < 0 {
		errs = append(errs, field.Invalid(path, d.Duration.String(), "must not be negative"))
	}
	return errs
}

func validateTaints(path *field.Path, taints []corev1.Taint) (errs field.ErrorList) {
	effects := []corev1.TaintEffect{corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute}
	for i, t := range taints {
		for _, msg := range validation.IsQualifiedName(t.Key) {
			errs = append(errs, field.Invalid(path.Index(i).Child("key"), t.Key, msg))
		}
		if !slices.Contains(effects, t.Effect) {
			errs = append(errs, field.NotSupported(path.Index(i).Child("effect"), t.Effect, effects))
		}
	}
	return errs
}

func validateObjects(path *field.Path, objects []json.RawMessage) (errs field.ErrorList) {
	type key struct {
		kind reflect.Type
		client.ObjectKey
	}
	known := map[key]bool{}
	for i, raw := range objects {
		object, invalid := validateObject(path.Index(i), raw)
		if errs = append(errs, invalid...); len(invalid) > 0 {
			continue
		}
		id := key{reflect.TypeOf(object), client.ObjectKeyFromObject(object)}
		if known[id] {
			errs = append(errs, field.Duplicate(path.Index(i).Child("metadata", "name"), id.Name))
		}
		known[id] = true
	}
	return errs
}

func validateObject(path *field.Path, raw json.RawMessage) (object client.Object, errs field.ErrorList) {
	object, err := decode(raw)
	if err != nil {
		var head metav1.PartialObjectMetadata
		if json.Unmarshal(raw, &head) != nil || head.Kind == "" {
			return nil, field.ErrorList{field.Invalid(path, string(raw), err.Error())}
		}
		return nil, field.ErrorList{field.Invalid(path, head.Kind+"/"+head.Name, err.Error())}
	}
	if object.GetName() == "" {
		errs = append(errs, field.Required(path.Child("metadata", "name"), "the object's name"))
	}
	if ds, ok := object.(*appsv1.DaemonSet); ok {
		errs = append(errs, validateTemplate(path.Child("spec", "template"), &ds.Spec.Template)...)
		if update := ds.Spec.UpdateStrategy.RollingUpdate; update != nil {
			errs = append(errs, validateShare(path.Child("spec", "updateStrategy", "rollingUpdate", "maxUnavailable"), update.MaxUnavailable)...)
		}
	}
	return object, errs
}

func validateBudget(path *field.Path, spec *policyv1.PodDisruptionBudgetSpec) (errs field.ErrorList) {
	if spec.MinAvailable != nil && spec.MaxUnavailable != nil {
		errs = append(errs, field.Invalid(path.Child("minAvailable"), spec.MinAvailable.String(), "must not be set together with maxUnavailable"))
	}
	return slices.Concat(errs,
		validateShare(path.Child("minAvailable"), spec.MinAvailable), validateShare(path.Child("maxUnavailable"), spec.MaxUnavailable),
		metav1validation.ValidateLabelSelector(spec.Selector, metav1validation.LabelSelectorValidationOptions{}, path.Child("selector")))
}

func validateShare(path *field.Path, share *intstr.IntOrString) (errs field.ErrorList) {
	if n, err := intstr.GetScaledValueFromIntOrPercent(share, 100, true); share != nil && (err != nil || n < 0) {
		errs = append(errs, field.Invalid(path, share.String(), "must be a number or a percentage, and not negative"))
	}
	return errs
}

// validate checks a workload, which may be of one of the kinds.
func (w *Workload) validate(path *field.Path, kinds ...string) (errs field.ErrorList) {
	for _, msg := range validation.IsDNS1123Subdomain(w.Name) {
		errs = append(errs, field.Invalid(path.Child("name"), w.Name, msg))
	}
	if w.Kind != "" && !slices.Contains(kinds, w.Kind) {
		errs = append(errs, field.NotSupported(path.Child("kind"), w.Kind, kinds))
	}
	switch at, d := path.Child("duration"), w.Duration.Duration; {
	case w.Kind == kindJob && d <= 0:
		errs = append(errs, field.Invalid(at, d.String(), "must be positive for a Job"))
	case w.Kind != kindJob && d != 0:
		errs = append(errs, field.Invalid(at, d.String(), "is only for kind Job"))
	}
	policies := []appsv1.PodManagementPolicyType{appsv1.OrderedReadyPodManagement, appsv1.ParallelPodManagement}
	switch at, policy := path.Child("podManagementPolicy"), w.PodManagementPolicy; {
	case policy != "" && w.Kind != kindStatefulSet:
		errs = append(errs, field.Invalid(at, policy, "is only for kind StatefulSet"))
	case policy != "" && !slices.Contains(policies, policy):
		errs = append(errs, field.NotSupported(at, policy, policies))
	}
	for i, claim := range w.VolumeClaimTemplates {
		at := path.Child("volumeClaimTemplates").Index(i)
		if w.Kind != kindStatefulSet {
			errs = append(errs, field.Invalid(at, claim.Name, "is only for kind StatefulSet"))
		}
		for _, msg := range validation.IsDNS1123Label(claim.Name) {
			errs = append(errs, field.Invalid(at.Child("metadata", "name"), claim.Name, msg))
		}
	}
	errs = append(errs, validateReplicas(path.Child("replicas"), w.Replicas)...)
	return append(errs, validateTemplate(path.Child("template"), w.templateOf(w.Name))...)
}

func validateReplicas(path *field.Path, n int) (errs field.ErrorList) {
	if n < 0 || n > maxReplicas {
		errs = append(errs, field.Invalid(path, n, fmt.Sprintf("must be between 0 and %d", maxReplicas)))
	}
	return errs
}

// validateTemplate applies the API server's rules for pods, except that images may be missing.
func validateTemplate(path *field.Path, template *corev1.PodTemplateSpec) field.ErrorList {
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: *template.Spec.DeepCopy()}
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			containers[i].Image = cmp.Or(containers[i].Image, "image")
		}
	}
	corev1defaults.SetObjectDefaults_Pod(pod)
	var converted core.PodTemplateSpec
	err := corev1defaults.Convert_v1_PodTemplateSpec_To_core_PodTemplateSpec(
		&corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec}, &converted, nil)
	if err != nil {
		return field.ErrorList{field.Invalid(path, template.Name, err.Error())}
	}
	return corevalidation.ValidatePodTemplateSpec(&converted, path, podapi.GetValidationOptionsFromPodTemplate(&converted, nil))
}

func (e *Event) validate(
	path *field.Path, clusters map[string]bool, offerings map[string]*configv1alpha1.Offering, workloads map[[2]string]*Workload,
) field.ErrorList {
	var errs field.ErrorList
	errs = append(errs, nonNegative(path.Child("at"), e.At)...)
	kinds, inCluster := 0, false
	is := func(set, needsCluster bool) bool {
		if set {
			kinds++
			inCluster = inCluster || needsCluster
		}
		return set
	}
	exists := func(path *field.Path, name string) {
		if workloads[[2]string{e.Cluster, name}] == nil {
			errs = append(errs, field.NotFound(path, name))
		}
	}
	if is(e.Create != nil, true) {
		if workloads[[2]string{e.Cluster, e.Create.Name}] != nil {
			errs = append(errs, field.Duplicate(path.Child("create", "name"), e.Create.Name))
		}
		workloads[[2]string{e.Cluster, e.Create.Name}] = e.Create
		errs = append(errs, e.Create.validate(path.Child("create"), kindDeployment, kindStatefulSet, kindJob)...)
	}
	if is(e.Scale != nil, true) {
		exists(path.Child("scale", "name"), e.Scale.Name)
		errs = append(errs, validateReplicas(path.Child("scale", "replicas"), e.Scale.Replicas)...)
	}
	if is(e.Rollout != nil, true) {
		exists(path.Child("rollout", "name"), e.Rollout.Name)
		if w := workloads[[2]string{e.Cluster, e.Rollout.Name}]; w != nil && w.Kind == kindJob {
			errs = append(errs, field.Invalid(path.Child("rollout", "name"), w.Name, "is a Job, which has no rolling update"))
		}
	}
	if is(e.Apply != nil, true) {
		_, invalid := validateObject(path.Child("apply"), *e.Apply)
		errs = append(errs, invalid...)
	}
	if is(e.Delete != nil, true) {
		exists(path.Child("delete", "name"), e.Delete.Name)
		delete(workloads, [2]string{e.Cluster, e.Delete.Name})
	}
	if is(e.Interrupt != nil, true) {
		at := path.Child("interrupt")
		if offerings[e.Interrupt.Offering] == nil {
			errs = append(errs, field.NotFound(at.Child("offering"), e.Interrupt.Offering))
		}
		if e.Interrupt.Count <= 0 {
			errs = append(errs, field.Invalid(at.Child("count"), e.Interrupt.Count, "must be positive"))
		}
		errs = append(errs, nonNegative(at.Child("notice"), e.Interrupt.Notice)...)
	}
	if is(e.Restart != "", false) && e.Restart != restartAutoscaler {
		errs = append(errs, field.NotSupported(path.Child("restart"), e.Restart, []string{restartAutoscaler}))
	}
	if is(e.Offering != "", false) {
		errs = append(errs, e.validateOffering(path, offerings[e.Offering])...)
	}
	if kinds != 1 {
		errs = append(errs, field.Invalid(path, fmt.Sprintf("%d actions at %s", kinds, e.At.Duration),
			"must have exactly one of create, scale, rollout, delete, apply, interrupt, restart and offering"))
	}
	if (inCluster || e.Cluster != "") && !clusters[e.Cluster] {
		errs = append(errs, field.NotFound(path.Child("cluster"), e.Cluster))
	}
	return errs
}

func (e *Event) validateOffering(path *field.Path, o *configv1alpha1.Offering) (errs field.ErrorList) {
	if o == nil {
		return field.ErrorList{field.NotFound(path.Child("offering"), e.Offering)}
	}
	if e.Cost == nil && len(e.Stock) == 0 {
		errs = append(errs, field.Required(path, "cost or stock: what changes"))
	}
	if e.Cost != nil && *e.Cost < 0 {
		errs = append(errs, field.Invalid(path.Child("cost"), *e.Cost, "must not be negative"))
	}
	for _, domain := range slices.Sorted(maps.Keys(e.Stock)) {
		at := path.Child("stock").Key(domain)
		if !slices.ContainsFunc(o.Domains, func(d configv1alpha1.OfferingDomain) bool { return d.Name == domain }) {
			errs = append(errs, field.NotFound(at, domain))
		}
		if n := e.Stock[domain]; n < 0 {
			errs = append(errs, field.Invalid(at, n, "must not be negative"))
		}
	}
	return errs
}

const (
	restartAutoscaler = "autoscaler"
	// maxReplicas is more than a cluster supports.
	maxReplicas = 1_000_000
	// maxStaticNodes is more than a cluster supports. maxUntil limits a run to minutes.
	maxStaticNodes = 20_000
	maxUntil       = 31 * 24 * time.Hour
)
