package simulate

import (
	"bytes"
	"cmp"
	"encoding/json"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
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
	// Karpenter has NodePools, which choose from the offerings.
	Karpenter *Karpenter `json:"karpenter,omitempty"`
	// Nodes defines the behaviour of nodes.
	Nodes    []NodeBehaviour `json:"nodes,omitempty"`
	Clusters []Cluster       `json:"clusters"`
	Events   []Event         `json:"events,omitempty"`
}

// NodeBehaviour defines the behaviour of an offering's nodes.
type NodeBehaviour struct {
	// Offering that it applies to. Empty: all offerings without an entry.
	Offering string `json:"offering"`
	// Domain that it applies to: a domain of the offering, or a zone with all of its racks. Empty: all domains without an entry.
	Domain string `json:"domain,omitempty"`
	// Launch is the time until the machine exists, and Register the time from then until its Node is Ready.
	Launch   metav1.Duration `json:"launch,omitempty"`
	Register metav1.Duration `json:"register,omitempty"`
	// Usable is the time from then until the startup taints are removed and devices are allocatable.
	Usable        metav1.Duration `json:"usable,omitempty"`
	StartupTaints []corev1.Taint  `json:"startupTaints,omitempty"`
	// Devices that drivers publish when the node is usable, in place of those of the offering. The autoscaler is not told of them.
	Devices []configv1alpha1.DevicePool `json:"devices,omitempty"`
	// Labels that a driver adds at that time.
	Labels map[string]string `json:"labels,omitempty"`
	// AttachLimits is how many volumes a node can attach, by CSI driver.
	AttachLimits map[string]int32 `json:"attachLimits,omitempty"`
	// Rejects selects pods that never fit, for a reason that neither the scheduler's plugins nor the autoscaler know.
	Rejects map[string]string `json:"rejects,omitempty"`
}

// Cluster is the initial state of a cluster.
type Cluster struct {
	ID string `json:"id"`
	// Scheduler that places the pods: stock for kube-scheduler with its defaults, or drover for the scheduler of the Helm chart.
	Scheduler string `json:"scheduler,omitempty"`
	// Nominations is whether the manager nominates the pods of kube-scheduler for the nodes that were launched for them. Default: true.
	Nominations *bool `json:"nominations,omitempty"`
	// DeletionCosts is whether the manager gives the pods of retiring nodes a low deletion cost. Default: true.
	DeletionCosts *bool `json:"deletionCosts,omitempty"`
	// Pods defines how long pods take to be bound, to start and to stop.
	Pods PodBehaviour `json:"pods,omitzero"`
	// StaticNodes are nodes that the autoscaler does not own.
	StaticNodes []StaticNodes `json:"staticNodes,omitempty"`
	// Objects exist from the start.
	Objects []json.RawMessage `json:"objects,omitempty"`
	// Headroom is room to keep free for such pods, like with a CapacityBuffer.
	Headroom []Workload `json:"headroom,omitempty"`
}

// PodBehaviour defines the behaviour of a cluster's pods.
type PodBehaviour struct {
	// Bind is the time that the scheduler needs for each pod of a workload that it binds. It tries no other pod meanwhile.
	Bind metav1.Duration `json:"bind,omitempty"`
	// Start is the time from the binding of a pod until it is Ready.
	Start metav1.Duration `json:"start,omitempty"`
	// Stop is the time from its eviction or deletion until its room is free.
	Stop metav1.Duration `json:"stop,omitempty"`
}

// StaticNodes is a number of equal nodes.
type StaticNodes struct {
	Count  int               `json:"count"`
	Labels map[string]string `json:"labels,omitempty"`
	Taints []corev1.Taint    `json:"taints,omitempty"`
	// Allocatable resources of one node. "pods" defaults to 110.
	Allocatable corev1.ResourceList `json:"allocatable"`
}

// Event is a change at a time. Exactly one of Create, Scale, Rollout, Delete, Apply, Interrupt, StallScheduler, Fault, Restart and Offering is set.
type Event struct {
	At      metav1.Duration `json:"at"`
	Cluster string          `json:"cluster,omitempty"`

	Create    *Workload  `json:"create,omitempty"`
	Scale     *Scale     `json:"scale,omitempty"`
	Delete    *Name      `json:"delete,omitempty"`
	Interrupt *Interrupt `json:"interrupt,omitempty"`
	// Rollout replaces the pods of a Deployment or StatefulSet by a rolling update with the default strategy.
	Rollout *Name `json:"rollout,omitempty"`
	// Apply creates or changes an object like those of Cluster.Objects.
	Apply *json.RawMessage `json:"apply,omitempty"`
	// StallScheduler is a time for which the cluster's scheduler tries no pod.
	StallScheduler *metav1.Duration `json:"stallScheduler,omitempty"`
	// Fault lets something fail.
	Fault *Fault `json:"fault,omitempty"`
	// Restart names the component that is restarted: autoscaler.
	Restart string `json:"restart,omitempty"`

	// Offering changes its price, stock or template.
	Offering string           `json:"offering,omitempty"`
	Cost     *float64         `json:"cost,omitempty"`
	Stock    map[string]int32 `json:"stock,omitempty"`
	// HiddenStock is for an offering with an unknown stock, as in its domains.
	HiddenStock map[string]int32 `json:"hiddenStock,omitempty"`
	// Template is the new one of the offering. Machines that were launched with another one are replaced.
	Template string `json:"template,omitempty"`
}

// Workload is a Deployment, a StatefulSet or a Job.
type Workload struct {
	// Name is unique in the cluster, also among namespaces.
	Name string `json:"name"`
	// Namespace of its pods. Default: default.
	Namespace string `json:"namespace,omitempty"`
	// Kind is Deployment (the default), StatefulSet or Job.
	Kind string `json:"kind,omitempty"`
	// Replicas is the number of pods. Parse sets it to 1 if the file leaves it out.
	Replicas int                    `json:"replicas"`
	Template corev1.PodTemplateSpec `json:"template"`
	// Duration is how long the pod of a Job has to be Ready to finish. A pod that replaces it starts from nothing.
	Duration metav1.Duration `json:"duration,omitzero"`
	// Strategy is how a Deployment replaces its pods: RollingUpdate (the default) or Recreate.
	Strategy appsv1.DeploymentStrategyType `json:"strategy,omitempty"`
	// PodManagementPolicy and VolumeClaimTemplates are those of a StatefulSet.
	PodManagementPolicy  appsv1.PodManagementPolicyType `json:"podManagementPolicy,omitempty"`
	VolumeClaimTemplates []corev1.PersistentVolumeClaim `json:"volumeClaimTemplates,omitempty"`
}

func (w *Workload) namespace() string { return cmp.Or(w.Namespace, namespace) }

// Kinds of workloads.
const (
	kindDeployment  = "Deployment"
	kindStatefulSet = "StatefulSet"
	kindJob         = "Job"
)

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

// Fault is a failure of Drover, of the provider or of nodes.
type Fault struct {
	// Kind is one of autoscalerDown, stateLost, stateUnwritable, providerFails, providerSilent and zoneDown. With a cluster, it is one of
	// managerDown, linkDown, messagesLate, messagesLost, nodesNotReady, nodesCordoned, secondManager, secondCluster, podsRefused, podsCrash,
	// volumesLate, nodesOpened and machinesDie.
	Kind string `json:"kind"`
	// For is how long it lasts. Default: until the end.
	For metav1.Duration `json:"for,omitzero"`
	// Namespace limits podsRefused and podsCrash to the pods of one namespace. Default: all namespaces.
	Namespace string `json:"namespace,omitempty"`
	// Zone is for zoneDown.
	Zone string `json:"zone,omitempty"`
	// Count is the number of nodes, for nodesNotReady, nodesCordoned and machinesDie.
	Count int `json:"count,omitempty"`
	// Delay is the longest one, for messagesLate.
	Delay metav1.Duration `json:"delay,omitzero"`
	// Percent is the part of the messages, for messagesLost.
	Percent int `json:"percent,omitempty"`
}

// Schedulers.
const (
	schedulerStock  = "stock"
	schedulerDrover = "drover"
)

// Parse reads a scenario file. Errors name the field and the value.
func Parse(data []byte) (*Scenario, error) {
	converted, err := decoding.OnlyDocument(data)
	if err != nil {
		return nil, err
	}
	return ParseJSON(converted)
}

// ParseJSON is Parse for one JSON object. It is much quicker.
func ParseJSON(data []byte) (*Scenario, error) {
	var s Scenario
	if err := decoding.Strict(withQuotedAmounts(data), &s); err != nil {
		return nil, err
	}
	if err := s.checkLength(); err != nil {
		return nil, err
	}
	if err := s.defaultReplicas(data); err != nil {
		return nil, err
	}
	// Use the defaults and rules of the kwok provider's file.
	offerings := configv1alpha1.OfferingList{Offerings: s.Offerings}
	offerings.Default()
	s.Policy.Default()
	for i := range s.Clusters {
		s.Clusters[i].Scheduler = cmp.Or(s.Clusters[i].Scheduler, schedulerStock)
	}
	errs := offerings.Validate()
	if s.Karpenter != nil {
		if len(errs) == 0 {
			errs = s.Karpenter.resolve(field.NewPath("karpenter"), s.Offerings)
		}
		if len(errs) > 0 { // the rest may name offerings, which are not known now
			return &s, errs.ToAggregate()
		}
	}
	errs = append(errs, s.Policy.Validate(field.NewPath("policy"))...)
	errs = append(errs, s.checkPolicy()...)
	return &s, append(errs, s.validate()...).ToAggregate()
}

// withQuotedAmounts allows quantities without quotes in the offerings, as an offerings file does. It leaves all mistakes to the decoder.
func withQuotedAmounts(data []byte) []byte {
	var file map[string]json.RawMessage
	if json.Unmarshal(data, &file) != nil {
		return data
	}
	var offerings []map[string]any
	decoder := json.NewDecoder(bytes.NewReader(file["offerings"]))
	decoder.UseNumber()
	if decoder.Decode(&offerings) != nil {
		return data
	}
	for _, offering := range offerings {
		amounts, _ := offering["allocatable"].(map[string]any)
		for name, amount := range amounts {
			if number, is := amount.(json.Number); is {
				amounts[name] = number.String()
			}
		}
	}
	file["offerings"], _ = json.Marshal(offerings) // both were read from JSON
	quoted, _ := json.Marshal(file)
	return quoted
}

// defaultReplicas sets the replicas that the file leaves out to 1. It reads the file again, as an int cannot tell them from 0.
func (s *Scenario) defaultReplicas(data []byte) error {
	type counted struct{ Replicas *int }
	var file struct {
		Clusters []struct{ Headroom []counted }
		Events   []struct{ Create, Scale counted }
	}
	if err := json.Unmarshal(data, &file); err != nil {
		return err
	}
	for i, c := range file.Clusters {
		for j, h := range c.Headroom {
			s.Clusters[i].Headroom[j].Replicas = ptr.Deref(h.Replicas, 1)
		}
	}
	for i, e := range s.Events {
		if e.Create != nil {
			e.Create.Replicas = ptr.Deref(file.Events[i].Create.Replicas, 1)
		}
		if e.Scale != nil {
			e.Scale.Replicas = ptr.Deref(file.Events[i].Scale.Replicas, 1)
		}
	}
	return nil
}
