// Package v1alpha1 has the API objects of sharded controllers. A WatchGroup has the resources of a controller, and a
// VirtualNodeSlice the shards of one member. API group, annotations and labels have the names of the paper
// "Cache-Consistent Dynamic Load Balancing for Kubernetes Controllers"; the fields for an exclusive handoff are an
// addition.
//
// The package has only types and their validation. Start reading at WatchGroup.
//
// +kubebuilder:object:generate=true
// +groupName=loadbalance.k8s.io
package v1alpha1
