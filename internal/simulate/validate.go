package simulate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	podapi "k8s.io/kubernetes/pkg/api/pod"
	appsvalidation "k8s.io/kubernetes/pkg/apis/apps/validation"
	"k8s.io/kubernetes/pkg/apis/core"
	corev1defaults "k8s.io/kubernetes/pkg/apis/core/v1"
	corevalidation "k8s.io/kubernetes/pkg/apis/core/validation"
	"k8s.io/kubernetes/pkg/capabilities"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/demand"
)

const restartAutoscaler = "autoscaler"

// validator collects the errors of a scenario. It has the things that later parts of the file may refer to.
type validator struct {
	errs      field.ErrorList
	offerings map[string]*configv1alpha1.Offering
	// workloads exist at the time of the event that is checked. The keys are the cluster and the name.
	workloads map[[2]string]*Workload
	// names has the scopes and names that unique has seen.
	names map[[2]string]bool
	// deviceResources are the resources of the DeviceClasses.
	deviceResources []corev1.ResourceName
}

func (s *Scenario) validate() field.ErrorList {
	v := &validator{offerings: map[string]*configv1alpha1.Offering{}, workloads: map[[2]string]*Workload{}, names: map[[2]string]bool{}}
	until := s.Until.Duration
	v.require(until > 0 && until <= maxUntil, field.NewPath("until"), until.String(), "must be positive and at most "+maxUntil.String())
	offerings := s.named()
	for i := range offerings {
		v.offerings[offerings[i].Name] = &offerings[i]
	}
	for i := range s.Nodes {
		v.nodeBehaviour(field.NewPath("nodes").Index(i), &s.Nodes[i])
	}
	if len(s.Clusters) == 0 {
		v.add(field.Required(field.NewPath("clusters"), "at least one cluster"))
	}
	for i := range s.Clusters {
		v.cluster(field.NewPath("clusters").Index(i), &s.Clusters[i])
	}
	for _, i := range s.order() {
		path := field.NewPath("events").Index(i)
		at := s.Events[i].At.Duration
		v.require(at < until || until <= 0, path.Child("at"), at.String(), "must be before the end, "+until.String())
		v.event(path, &s.Events[i])
	}
	v.add(s.checkDevices(v.deviceResources)...)
	if len(v.errs) > 0 {
		return v.errs
	}
	if err := s.checkTotals(); err != nil {
		return field.ErrorList{err}
	}
	return nil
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

func (v *validator) add(errs ...*field.Error) { v.errs = append(v.errs, errs...) }

// require adds an error unless the rule holds.
func (v *validator) require(holds bool, path *field.Path, value any, rule string) {
	if !holds {
		v.add(field.Invalid(path, value, rule))
	}
}

func (v *validator) duration(path *field.Path, d metav1.Duration) {
	v.require(d.Duration >= 0, path, d.Duration.String(), "must not be negative")
}

func (v *validator) count(path *field.Path, n, most int) {
	v.require(n >= 0 && n <= most, path, n, fmt.Sprintf("must be between 0 and %d", most))
}

// name checks a name with a function of Kubernetes, such as validation.IsDNS1123Label.
func (v *validator) name(path *field.Path, name string, validate func(string) []string) {
	for _, msg := range validate(name) {
		v.add(field.Invalid(path, name, msg))
	}
}

// unique checks that a name is used only once in a scope.
func (v *validator) unique(path *field.Path, name, scope string) {
	if v.names[[2]string{scope, name}] {
		v.add(field.Duplicate(path, name))
	}
	v.names[[2]string{scope, name}] = true
}

func (v *validator) found(exists bool, path *field.Path, name string) bool {
	if !exists {
		v.add(field.NotFound(path, name))
	}
	return exists
}

func oneOf[T ~string](v *validator, path *field.Path, value T, supported ...T) {
	if !slices.Contains(supported, value) {
		v.add(field.NotSupported(path, value, supported))
	}
}

func (v *validator) nodeBehaviour(path *field.Path, n *NodeBehaviour) {
	v.found(n.Offering == "" || v.offerings[n.Offering] != nil, path.Child("offering"), n.Offering)
	v.unique(path.Child("offering"), n.Offering, "nodes in "+n.Domain)
	v.found(n.Domain == "" || v.offers(n.Offering, n.Domain), path.Child("domain"), n.Domain)
	v.duration(path.Child("launch"), n.Launch)
	v.duration(path.Child("register"), n.Register)
	v.duration(path.Child("usable"), n.Usable)
	v.taints(path.Child("startupTaints"), n.StartupTaints)
	if len(n.StartupTaints) > 0 && n.Usable.Duration == 0 {
		v.add(field.Required(path.Child("usable"), "how long the startupTaints stay"))
	}
	v.add(configv1alpha1.ValidateDevices(path.Child("devices"), n.Devices)...)
	v.add(metav1validation.ValidateLabels(n.Labels, path.Child("labels"))...)
	for _, driver := range slices.Sorted(maps.Keys(n.AttachLimits)) {
		v.require(n.AttachLimits[driver] >= 0, path.Child("attachLimits").Key(driver), n.AttachLimits[driver], "must not be negative")
	}
}

// offers reports whether the offering, or any if the name is empty, has a domain or a zone with this name.
func (v *validator) offers(offering, domain string) bool {
	for name, o := range v.offerings {
		if (offering == "" || offering == name) && slices.ContainsFunc(o.Domains, func(d configv1alpha1.OfferingDomain) bool {
			return d.Name == domain || zoneOf(d.Name) == domain
		}) {
			return true
		}
	}
	return false
}

func (v *validator) taints(path *field.Path, taints []corev1.Taint) {
	for i, t := range taints {
		v.name(path.Index(i).Child("key"), t.Key, validation.IsQualifiedName)
		oneOf(v, path.Index(i).Child("effect"), t.Effect, corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute)
	}
}

func (v *validator) cluster(path *field.Path, c *Cluster) {
	if c.ID == "" {
		v.add(field.Required(path.Child("id"), "the cluster's id in the fleet"))
	}
	v.unique(path.Child("id"), c.ID, "clusters")
	v.name(path.Child("id"), c.ID, validation.IsDNS1123Subdomain)
	oneOf(v, path.Child("scheduler"), c.Scheduler, schedulerStock, schedulerDrover)
	v.duration(path.Child("pods", "bind"), c.Pods.Bind)
	v.duration(path.Child("pods", "start"), c.Pods.Start)
	v.duration(path.Child("pods", "stop"), c.Pods.Stop)
	for i, n := range c.StaticNodes {
		at := path.Child("staticNodes").Index(i)
		v.count(at.Child("count"), n.Count, maxStaticNodes)
		v.taints(at.Child("taints"), n.Taints)
		for _, name := range slices.Sorted(maps.Keys(n.Allocatable)) {
			quantity := n.Allocatable[name]
			v.require(quantity.Sign() >= 0, at.Child("allocatable").Key(string(name)), quantity.String(), "must not be negative")
		}
	}
	for i, raw := range c.Objects {
		at := path.Child("objects").Index(i)
		if object := v.object(at, raw); object != nil {
			v.unique(at.Child("metadata", "name"), object.GetName(), fmt.Sprintf("%s/%T/%s", path, object, object.GetNamespace()))
		}
	}
	for i := range c.Headroom {
		v.workload(path.Child("headroom").Index(i), &c.Headroom[i], kindDeployment)
	}
}

// object checks an object, and returns it; nil if it cannot be decoded.
func (v *validator) object(path *field.Path, raw json.RawMessage) client.Object {
	object, err := decode(raw)
	if err != nil {
		value := string(raw)
		if head := (metav1.PartialObjectMetadata{}); json.Unmarshal(raw, &head) == nil && head.Kind != "" {
			value = head.Kind + "/" + head.Name
		}
		v.add(field.Invalid(path, value, err.Error()))
		return nil
	}
	if object.GetName() == "" {
		v.add(field.Required(path.Child("metadata", "name"), "the object's name"))
	}
	if ns, ok := object.(*corev1.Namespace); ok {
		v.weight(path, ns)
	}
	if class, ok := object.(*resourcev1.DeviceClass); ok {
		v.deviceResources = append(v.deviceResources, demand.ResourceOf(class))
	}
	if ds, ok := object.(*appsv1.DaemonSet); ok {
		v.template(path.Child("spec", "template"), &ds.Spec.Template)
		if update := ds.Spec.UpdateStrategy.RollingUpdate; update != nil && update.MaxUnavailable != nil {
			v.add(appsvalidation.ValidatePositiveIntOrPercent(*update.MaxUnavailable, path.Child("spec", "updateStrategy", "rollingUpdate", "maxUnavailable"))...)
		}
	}
	return object
}

// workload checks a workload, which may be of one of the kinds.
func (v *validator) workload(path *field.Path, w *Workload, kinds ...string) {
	v.name(path.Child("name"), w.Name, validation.IsDNS1123Subdomain)
	v.name(path.Child("namespace"), w.namespace(), validation.IsDNS1123Label)
	oneOf(v, path.Child("kind"), cmp.Or(w.Kind, kindDeployment), kinds...)
	if d := w.Duration.Duration; w.Kind == kindJob {
		v.require(d > 0, path.Child("duration"), d.String(), "must be positive for a Job")
	} else {
		v.require(d == 0, path.Child("duration"), d.String(), "is only for kind Job")
	}
	if at := path.Child("strategy"); w.Strategy != "" {
		v.require(cmp.Or(w.Kind, kindDeployment) == kindDeployment, at, w.Strategy, "is only for kind Deployment")
		oneOf(v, at, w.Strategy, appsv1.RollingUpdateDeploymentStrategyType, appsv1.RecreateDeploymentStrategyType)
	}
	if policy := w.PodManagementPolicy; policy != "" {
		at := path.Child("podManagementPolicy")
		v.require(w.Kind == kindStatefulSet, at, policy, "is only for kind StatefulSet")
		oneOf(v, at, policy, appsv1.OrderedReadyPodManagement, appsv1.ParallelPodManagement)
	}
	for i, claim := range w.VolumeClaimTemplates {
		at := path.Child("volumeClaimTemplates").Index(i)
		v.require(w.Kind == kindStatefulSet, at, claim.Name, "is only for kind StatefulSet")
		v.name(at.Child("metadata", "name"), claim.Name, validation.IsDNS1123Label)
	}
	v.count(path.Child("replicas"), w.Replicas, maxPods)
	v.template(path.Child("template"), w.templateOf(w.Name))
}

// weight checks the eviction weight of a namespace. A real manager would ignore an invalid one, and write an event.
func (v *validator) weight(path *field.Path, o metav1.Object) {
	const key = fleetv1alpha1.AnnotationEvictionWeight
	v.require(eviction.CheckWeight(o) == nil, path.Child("metadata", "annotations").Key(key), o.GetAnnotations()[key],
		fmt.Sprintf("must be a number from 0 to %d", eviction.MaxWeight))
}

// template applies the API server's rules for pods, except that images may be missing.
func (v *validator) template(path *field.Path, template *corev1.PodTemplateSpec) {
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
		v.add(field.Invalid(path, template.Name, err.Error()))
		return
	}
	// An ordinary API server runs with --allow-privileged. The validation reads that only from this global setting.
	capabilities.Initialize(capabilities.Capabilities{AllowPrivileged: true})
	podapi.DropDisabledTemplateFields(&converted, nil)
	v.add(corevalidation.ValidatePodTemplateSpec(&converted, path, validationOptionsOf(&converted, nil))...)
}

func (v *validator) event(path *field.Path, e *Event) {
	v.duration(path.Child("at"), e.At)
	ofCluster := count(e.Create != nil, e.Scale != nil, e.Rollout != nil, e.Delete != nil, e.Apply != nil, e.Interrupt != nil, e.StallScheduler != nil)
	actions := ofCluster + count(e.Fault != nil, e.Restart != "", e.Offering != "")
	v.require(actions == 1, path, fmt.Sprintf("%d actions at %s", actions, e.At.Duration),
		"must have exactly one of create, scale, rollout, delete, apply, interrupt, stallScheduler, fault, restart and offering")
	if ofCluster > 0 || e.Cluster != "" {
		v.found(v.names[[2]string{"clusters", e.Cluster}], path.Child("cluster"), e.Cluster)
	}
	key := func(name string) [2]string { return [2]string{e.Cluster, name} }
	switch {
	case e.Create != nil:
		if v.workloads[key(e.Create.Name)] != nil {
			v.add(field.Duplicate(path.Child("create", "name"), e.Create.Name))
		}
		v.workloads[key(e.Create.Name)] = e.Create
		v.workload(path.Child("create"), e.Create, kindDeployment, kindStatefulSet, kindJob)
	case e.Scale != nil:
		v.found(v.workloads[key(e.Scale.Name)] != nil, path.Child("scale", "name"), e.Scale.Name)
		v.count(path.Child("scale", "replicas"), e.Scale.Replicas, maxPods)
	case e.Rollout != nil:
		at := path.Child("rollout", "name")
		w := v.workloads[key(e.Rollout.Name)]
		if v.found(w != nil, at, e.Rollout.Name) {
			v.require(w.Kind != kindJob, at, w.Name, "is a Job, which has no rolling update")
		}
	case e.Delete != nil:
		v.found(v.workloads[key(e.Delete.Name)] != nil, path.Child("delete", "name"), e.Delete.Name)
		delete(v.workloads, key(e.Delete.Name))
	case e.Apply != nil:
		v.object(path.Child("apply"), *e.Apply)
	case e.Interrupt != nil:
		v.found(v.offerings[e.Interrupt.Offering] != nil, path.Child("interrupt", "offering"), e.Interrupt.Offering)
		v.require(e.Interrupt.Count > 0, path.Child("interrupt", "count"), e.Interrupt.Count, "must be positive")
		v.duration(path.Child("interrupt", "notice"), e.Interrupt.Notice)
	case e.StallScheduler != nil:
		v.require(e.StallScheduler.Duration > 0, path.Child("stallScheduler"), e.StallScheduler.Duration.String(), "must be positive")
	case e.Fault != nil:
		v.fault(path, e)
	case e.Restart != "":
		oneOf(v, path.Child("restart"), e.Restart, restartAutoscaler)
	case e.Offering != "":
		v.offeringChange(path, e)
	}
}

func (v *validator) offeringChange(path *field.Path, e *Event) {
	o := v.offerings[e.Offering]
	if !v.found(o != nil, path.Child("offering"), e.Offering) {
		return
	}
	if e.Cost != nil {
		v.require(*e.Cost >= 0, path.Child("cost"), *e.Cost, "must not be negative")
	} else if len(e.Stock)+len(e.HiddenStock) == 0 && e.Template == "" {
		v.add(field.Required(path, "cost or stock, or template: what changes"))
	}
	v.require(o.Template != "" || e.Template == "", path.Child("template"), e.Template, "requires an offering with a template")
	v.stocks(path.Child("stock"), o, e.Stock)
	v.stocks(path.Child("hiddenStock"), o, e.HiddenStock)
	v.require(o.StockUnknown || len(e.HiddenStock) == 0, path.Child("hiddenStock"), e.HiddenStock, "requires an offering with stockUnknown")
}

func (v *validator) stocks(path *field.Path, o *configv1alpha1.Offering, stocks map[string]int32) {
	for _, domain := range slices.Sorted(maps.Keys(stocks)) {
		at := path.Key(domain)
		v.found(slices.ContainsFunc(o.Domains, func(d configv1alpha1.OfferingDomain) bool { return d.Name == domain }), at, domain)
		v.require(stocks[domain] >= 0, at, stocks[domain], "must not be negative")
	}
}
