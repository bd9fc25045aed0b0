package eviction

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// Cluster finds the other objects that matter for a pod's eviction. A function returns nil for an object that it does not know, and may
// itself be nil. Then a namespace has no weight, a Deployment has the default strategy, and only one node can use a claim.
type Cluster struct {
	Namespace  func(name string) *corev1.Namespace
	Deployment func(namespace, name string) *appsv1.Deployment
	Claim      func(namespace, name string) *corev1.PersistentVolumeClaim
	// Only a drain needs the others.
	StatefulSet func(namespace, name string) *appsv1.StatefulSet
	ReplicaSet  func(namespace, name string) *appsv1.ReplicaSet
	DaemonSets  func() []*appsv1.DaemonSet
	Volumes     func() []*corev1.PersistentVolume
	Volume      func(name string) *corev1.PersistentVolume
	Budgets     func(namespace string) []*policyv1.PodDisruptionBudget
	Quotas      func(namespace string) []*corev1.ResourceQuota
	// InGang reports whether a pod is in a gang of Volcano or KAI.
	InGang func(*corev1.Pod) bool
}

// Of reads a pod, and asks InGang.
func (c Cluster) Of(pod *corev1.Pod) Pod { return Of(pod).WithGang(c.InGang != nil && c.InGang(pod)) }

// Store keeps what a Cluster needs, for a caller that gets events. It keeps only the few objects that differ from an unknown one. Each
// setter takes nil for a deleted object, and reports whether the answer for some pod may have changed.
type Store struct {
	namespaces  map[string]*corev1.Namespace
	deployments map[types.NamespacedName]*appsv1.Deployment
	claims      map[types.NamespacedName]*corev1.PersistentVolumeClaim
}

// NewStore returns an empty Store.
func NewStore() *Store {
	return &Store{
		namespaces:  map[string]*corev1.Namespace{},
		deployments: map[types.NamespacedName]*appsv1.Deployment{},
		claims:      map[types.NamespacedName]*corev1.PersistentVolumeClaim{},
	}
}

// Cluster returns a Cluster that follows the changes of the store.
func (s *Store) Cluster() Cluster {
	return Cluster{
		Namespace: func(name string) *corev1.Namespace { return s.namespaces[name] },
		Deployment: func(namespace, name string) *appsv1.Deployment {
			return s.deployments[types.NamespacedName{Namespace: namespace, Name: name}]
		},
		Claim: func(namespace, name string) *corev1.PersistentVolumeClaim {
			return s.claims[types.NamespacedName{Namespace: namespace, Name: name}]
		},
	}
}

// SetNamespace records a namespace.
func (s *Store) SetNamespace(name string, ns *corev1.Namespace) (changed bool) {
	before := weightText(s.namespaces[name])
	after := weightText(ns)
	delete(s.namespaces, name)
	if after != "" {
		s.namespaces[name] = &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{fleetv1alpha1.AnnotationEvictionWeight: after}}}
	}
	return before != after
}

func weightText(ns *corev1.Namespace) string {
	if ns == nil {
		return ""
	}
	return ns.Annotations[fleetv1alpha1.AnnotationEvictionWeight]
}

// SetDeployment records a Deployment.
func (s *Store) SetDeployment(key types.NamespacedName, d *appsv1.Deployment) (changed bool) {
	before := s.deployments[key]
	delete(s.deployments, key)
	if forbidsSurge(d) != "" || maxUnavailableOf(d) != maxUnavailableOf(nil) {
		s.deployments[key] = &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Strategy: *d.Spec.Strategy.DeepCopy()}}
	}
	return (forbidsSurge(before) == "") != (forbidsSurge(d) == "")
}

// sharedClaim stands for every claim that several nodes can use.
var sharedClaim = &corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany}}}

// SetClaim records a PersistentVolumeClaim.
func (s *Store) SetClaim(key types.NamespacedName, claim *corev1.PersistentVolumeClaim) (changed bool) {
	before := s.claims[key] != nil
	after := shared(claim)
	delete(s.claims, key)
	if after {
		s.claims[key] = sharedClaim
	}
	return before != after
}
