// Package v1beta1 holds the fields that Drover reads and writes of SIG Autoscaling's CapacityBuffer and CapacityQuota. Their CRDs come
// with Cluster Autoscaler, Karpenter or GKE, never with Drover.
//
// The module k8s.io/autoscaler/cluster-autoscaler/apis has these types, too. It requires code generators and test libraries, which every
// importer would get.
//
// +kubebuilder:object:generate=true
// +groupName=autoscaling.x-k8s.io
package v1beta1
