package v1beta1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ActiveCapacity is the default provisioning strategy: nodes run, and have free room.
const ActiveCapacity = "buffer.x-k8s.io/active-capacity"

// Conditions of a CapacityBuffer.
const (
	// ConditionReadyForProvisioning: the template and the number of replicas are known.
	ConditionReadyForProvisioning = "ReadyForProvisioning"
	// ConditionProvisioning: the autoscaler provides the room.
	ConditionProvisioning = "Provisioning"
	// ConditionLimitedByQuotas: the ResourceQuotas of the namespace allow fewer replicas.
	ConditionLimitedByQuotas = "LimitedByQuotas"
)

// CapacityBuffer keeps room free for future pods.
//
// +kubebuilder:object:root=true
type CapacityBuffer struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   CapacityBufferSpec   `json:"spec"`
	Status CapacityBufferStatus `json:"status,omitempty"`
}

// CapacityBufferSpec is the amount of room, in replicas of a pod.
type CapacityBufferSpec struct {
	ProvisioningStrategy *string `json:"provisioningStrategy,omitempty"`
	// PodTemplateRef names a PodTemplate of the namespace, ScalableRef a workload. One of them is set.
	PodTemplateRef *LocalObjectRef `json:"podTemplateRef,omitempty"`
	ScalableRef    *ScalableRef    `json:"scalableRef,omitempty"`
	// The larger one of Replicas and Percentage counts, and no more than fit into Limits.
	Replicas *int32 `json:"replicas,omitempty"`
	// Percentage is a part of the replicas of ScalableRef.
	Percentage *int32              `json:"percentage,omitempty"`
	Limits     corev1.ResourceList `json:"limits,omitempty"`
}

// LocalObjectRef names an object of the same namespace.
type LocalObjectRef struct {
	Name string `json:"name"`
}

// ScalableRef names a workload of the same namespace.
type ScalableRef struct {
	APIGroup string `json:"apiGroup,omitempty"`
	Kind     string `json:"kind"`
	Name     string `json:"name"`
}

// CapacityBufferStatus is written by the autoscaler.
type CapacityBufferStatus struct {
	PodTemplateRef        *LocalObjectRef    `json:"podTemplateRef,omitempty"`
	PodTemplateGeneration *int64             `json:"podTemplateGeneration,omitempty"`
	Replicas              *int32             `json:"replicas,omitempty"`
	ProvisioningStrategy  *string            `json:"provisioningStrategy,omitempty"`
	Conditions            []metav1.Condition `json:"conditions,omitempty"`
}

// CapacityBufferList is a list of CapacityBuffers.
//
// +kubebuilder:object:root=true
type CapacityBufferList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []CapacityBuffer `json:"items"`
}
