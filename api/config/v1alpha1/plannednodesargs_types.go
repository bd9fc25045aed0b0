package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// PlannedNodesArgs are the args of the scheduler plugin PlannedNodes, in pluginConfig of a KubeSchedulerConfiguration.
//
// +kubebuilder:object:root=true
type PlannedNodesArgs struct {
	metav1.TypeMeta `json:",inline"`

	// CapacityNamespace of the UpcomingNodes. Default fleet-system.
	CapacityNamespace string `json:"capacityNamespace,omitempty"`
	// ReservationTime is how long a Ready node's capacity is reserved for the pods that it was launched for. It is also how late a node may be
	// before pods stop waiting for it. Default 1m.
	ReservationTime *metav1.Duration `json:"reservationTime,omitempty"`
}
