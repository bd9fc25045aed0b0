package v1beta1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ConditionReconciled says whether the status of a CapacityQuota is current, with one of the reasons below.
const (
	ConditionReconciled           = "Reconciled"
	ReasonReconciliationSucceeded = "ReconciliationSucceeded"
	ReasonReconciliationFailed    = "ReconciliationFailed"
)

// ResourceNodes limits the number of nodes.
const ResourceNodes corev1.ResourceName = "nodes"

// CapacityQuota limits the capacity of the cluster's nodes.
//
// +kubebuilder:object:root=true
type CapacityQuota struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   CapacityQuotaSpec   `json:"spec"`
	Status CapacityQuotaStatus `json:"status,omitempty"`
}

// CapacityQuotaSpec has the limits.
type CapacityQuotaSpec struct {
	// Selector selects nodes; nil or empty: all.
	Selector *metav1.LabelSelector `json:"selector,omitempty"`
	Limits   CapacityQuotaAmounts  `json:"limits"`
}

// CapacityQuotaAmounts has an amount for each limited resource.
type CapacityQuotaAmounts struct {
	Resources corev1.ResourceList `json:"resources"`
}

// CapacityQuotaStatus is written by the autoscaler.
type CapacityQuotaStatus struct {
	// Used is the capacity of the nodes that exist.
	Used               *CapacityQuotaAmounts `json:"used,omitempty"`
	Conditions         []metav1.Condition    `json:"conditions,omitempty"`
	ObservedGeneration int64                 `json:"observedGeneration,omitempty"`
}

// CapacityQuotaList is a list of CapacityQuotas.
//
// +kubebuilder:object:root=true
type CapacityQuotaList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []CapacityQuota `json:"items"`
}
