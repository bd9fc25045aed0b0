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
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	podapi "k8s.io/kubernetes/pkg/api/pod"
	"k8s.io/kubernetes/pkg/apis/core"
	corev1defaults "k8s.io/kubernetes/pkg/apis/core/v1"
	corevalidation "k8s.io/kubernetes/pkg/apis/core/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/decoding"
)

// Scenario is one simulation.
type Scenario struct {
	// Seed of random decisions: which pods a ReplicaSet deletes, and which of equal nodes a pod gets.
	Seed uint64 `json:"seed,omitempty"`
	// Until is the duration of the simulation in virtual time.
	Until metav1.Duration `json:"until"`
	// Policy of the autoscaler.
	Policy configv1alpha1.PolicyConfig `json:"policy,omitempty"`
	// Offerings as in the offerings file of the kwok provider. The node's amount of a DeviceClass's resource is published in
	// a ResourceSlice, by a driver with the name of the class.
	Offerings []configv1alpha1.Offering `json:"offerings"`
	// Nodes defines the behaviour of nodes.
	Nodes    []NodeBehaviour `json:"nodes,omitempty"`
	Clusters []Cluster       `json:"clusters"`
	Events   []Event         `json:"events,omitempty"`
}

// NodeBehaviour defines the behaviour of an offering's nodes.
type NodeBehaviour struct {
	// Offering that it applies to. Empty: all offerings without an entry.
	Offering string `json:"offering"`
	// Launch is the time until the machine exists, and Register the time from then until its Node is Ready.
	Launch   metav1.Duration `json:"launch,omitempty"`
	Register metav1.Duration `json:"register,omitempty"`
	// Usable is the time from then until the startup taints are removed and devices are allocatable.
	Usable        metav1.Duration `json:"usable,omitempty"`
	StartupTaints []corev1.Taint  `json:"startupTaints,omitempty"`
	// AttachLimits is how many volumes a node can attach, by CSI driver.
	AttachLimits map[string]int32 `json:"attachLimits,omitempty"`
	// Rejects selects pods that never fit, for a reason that neither the scheduler's plugins nor the autoscaler know.
	Rejects map[string]string `json:"rejects,omitempty"`
}

// Cluster is the initial state of a cluster.
type Cluster struct {
	ID string `json:"id"`
	// Scheduler that places the pods: stock for kube-scheduler, or drover.
	Scheduler string `json:"scheduler,omitempty"`
	// StaticNodes are nodes that the autoscaler does not own.
	StaticNodes []StaticNodes `json:"staticNodes,omitempty"`
	// Objects exist from the start.
	Objects []json.RawMessage `json:"objects,omitempty"`
	// Headroom is room to keep free for such pods, like with a CapacityBuffer.
	Headroom []Workload `json:"headroom,omitempty"`
}

// StaticNodes is a number of equal nodes.
type StaticNodes struct {
	Count  int               `json:"count"`
	Labels map[string]string `json:"labels,omitempty"`
	Taints []corev1.Taint    `json:"taints,omitempty"`
	// Allocatable resources of one node. "pods" defaults to 110.
	Allocatable corev1.ResourceList `json:"allocatable"`
}

// Event is a change at a time. Exactly one of Create, Scale, Delete, Interrupt, Restart and Offering is set.
type Event struct {
	At      metav1.Duration `json:"at"`
	Cluster string          `json:"cluster,omitempty"`

	Create    *Workload  `json:"create,omitempty"`
	Scale     *Scale     `json:"scale,omitempty"`
	Delete    *Name      `json:"delete,omitempty"`
	Interrupt *Interrupt `json:"interrupt,omitempty"`
	// Restart names the component that is restarted: autoscaler.
	Restart string `json:"restart,omitempty"`

	// Offering changes its price or stock.
	Offering string           `json:"offering,omitempty"`
	Cost     *float64         `json:"cost,omitempty"`
	Stock    map[string]int32 `json:"stock,omitempty"`
}

// Workload is a ReplicaSet.
type Workload struct {
	Name     string                 `json:"name"`
	Replicas int                    `json:"replicas"`
	Template corev1.PodTemplateSpec `json:"template"`
}

// Scale changes the number of a workload's pods.
type Scale struct {
	Name     string `json:"name"`
	Replicas int    `json:"replicas"`
}

// Name is the name of a workload.
type Name struct {
	Name string `json:"name"`
}

// Interrupt makes the provider end machines, like spot instances of a cloud.
type Interrupt struct {
	Offering string `json:"offering"`
	Count    int    `json:"count"`
	// Notice is the time between the announcement and the end.
	Notice metav1.Duration `json:"notice,omitempty"`
}

// Schedulers.
const (
	schedulerStock  = "stock"
	schedulerDrover = "drover"
)

// Parse reads a scenario file. Errors name the field and the value.
func Parse(data []byte) (*Scenario, error) {
	converted, err := yaml.YAMLToJSONStrict(data)
	if err != nil {
		return nil, err
	}
	var s Scenario
	if err := decoding.Strict(converted, &s); err != nil {
		return nil, err
	}
	// Use the defaults and rules of the kwok provider's file.
	offerings := configv1alpha1.OfferingList{Offerings: s.Offerings}
	offerings.Default()
	s.Policy.Default()
	for i := range s.Clusters {
		s.Clusters[i].Scheduler = cmp.Or(s.Clusters[i].Scheduler, schedulerStock)
	}
	errs := append(offerings.Validate(), s.Policy.Validate(field.NewPath("policy"))...)
	return &s, append(errs, s.validate()...).ToAggregate()
}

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
		for j, n := range c.StaticNodes {
			at := path.Child("staticNodes").Index(j)
			if n.Count < 0 || n.Count > maxStaticNodes {
				errs = append(errs, field.Invalid(at.Child("count"), n.Count, fmt.Sprintf("must be between 0 and %d", maxStaticNodes)))
			}
			errs = append(errs, validateTaints(at.Child("taints"), n.Taints)...)
			for name, quantity := range n.Allocatable {
				if quantity.Sign() < 0 {
					errs = append(errs, field.Invalid(at.Child("allocatable").Key(string(name)), quantity.String(), "must not be negative"))
				}
			}
		}
		errs = append(errs, validateObjects(path.Child("objects"), c.Objects)...)
		for j := range c.Headroom {
			errs = append(errs, c.Headroom[j].validate(path.Child("headroom").Index(j))...)
		}
	}
	workloads := map[[2]string]bool{}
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
		at := path.Index(i)
		object, err := decode(raw)
		if err != nil {
			errs = append(errs, field.Invalid(at, string(raw), err.Error()))
			continue
		}
		id := key{reflect.TypeOf(object), client.ObjectKeyFromObject(object)}
		switch {
		case id.Name == "":
			errs = append(errs, field.Required(at.Child("metadata", "name"), "the object's name"))
		case known[id]:
			errs = append(errs, field.Duplicate(at.Child("metadata", "name"), id.Name))
		}
		known[id] = true
		if ds, ok := object.(*appsv1.DaemonSet); ok {
			errs = append(errs, validateTemplate(at.Child("spec", "template"), &ds.Spec.Template)...)
		}
	}
	return errs
}

func (w *Workload) validate(path *field.Path) (errs field.ErrorList) {
	for _, msg := range validation.IsDNS1123Subdomain(w.Name) {
		errs = append(errs, field.Invalid(path.Child("name"), w.Name, msg))
	}
	errs = append(errs, validateReplicas(path.Child("replicas"), w.Replicas)...)
	return append(errs, validateTemplate(path.Child("template"), &w.Template)...)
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
	path *field.Path, clusters map[string]bool, offerings map[string]*configv1alpha1.Offering, workloads map[[2]string]bool,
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
		if !workloads[[2]string{e.Cluster, name}] {
			errs = append(errs, field.NotFound(path, name))
		}
	}
	if is(e.Create != nil, true) {
		if workloads[[2]string{e.Cluster, e.Create.Name}] {
			errs = append(errs, field.Duplicate(path.Child("create", "name"), e.Create.Name))
		}
		workloads[[2]string{e.Cluster, e.Create.Name}] = true
		errs = append(errs, e.Create.validate(path.Child("create"))...)
	}
	if is(e.Scale != nil, true) {
		exists(path.Child("scale", "name"), e.Scale.Name)
		errs = append(errs, validateReplicas(path.Child("scale", "replicas"), e.Scale.Replicas)...)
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
		errs = append(errs, field.Invalid(path, e.At.Duration.String(),
			"must have exactly one of create, scale, delete, interrupt, restart and offering"))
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
