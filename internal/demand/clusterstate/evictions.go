package clusterstate

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/demand/read"
)

// ForEvictions returns an eviction.Cluster that reads each object when a rule asks for it. So the reader should be a cache. The objects are
// no deep copies, and must not be changed.
//
// If a read fails, onError gets the error, and the rule sees no object. An object that does not exist is no error. inGang may be nil.
func ForEvictions(ctx context.Context, reader client.Reader, inGang func(*corev1.Pod) bool, onError func(error)) eviction.Cluster {
	s := &source{ctx: ctx, reader: reader, onError: onError}
	return eviction.Cluster{
		Namespace:   func(name string) *corev1.Namespace { return get[corev1.Namespace](s, "", name) },
		Deployment:  func(namespace, name string) *appsv1.Deployment { return get[appsv1.Deployment](s, namespace, name) },
		StatefulSet: func(namespace, name string) *appsv1.StatefulSet { return get[appsv1.StatefulSet](s, namespace, name) },
		ReplicaSet:  func(namespace, name string) *appsv1.ReplicaSet { return get[appsv1.ReplicaSet](s, namespace, name) },
		Claim: func(namespace, name string) *corev1.PersistentVolumeClaim {
			return get[corev1.PersistentVolumeClaim](s, namespace, name)
		},
		Volume:     func(name string) *corev1.PersistentVolume { return get[corev1.PersistentVolume](s, "", name) },
		Volumes:    s.volumes,
		DaemonSets: s.daemonSets,
		Budgets:    s.budgets,
		Quotas:     s.quotas,
		InGang:     inGang,
	}
}

// source has the arguments of ForEvictions. The functions of an eviction.Cluster take no context and return no error.
type source struct {
	ctx     context.Context
	reader  client.Reader
	onError func(error)
}

// get returns nil if the object does not exist or cannot be read.
func get[T any, P interface {
	*T
	client.Object
}](s *source, namespace, name string) P {
	object := P(new(T))
	err := s.reader.Get(s.ctx, client.ObjectKey{Namespace: namespace, Name: name}, object, client.UnsafeDisableDeepCopy)
	if err == nil {
		return object
	}
	if !apierrors.IsNotFound(err) {
		s.onError(fmt.Errorf("reading the %T %s/%s: %w", object, namespace, name, err))
	}
	return nil
}

func (s *source) list(list client.ObjectList, opts ...client.ListOption) {
	if err := s.reader.List(s.ctx, list, append(opts, client.UnsafeDisableDeepCopy)...); err != nil {
		s.onError(fmt.Errorf("reading a %T: %w", list, err))
	}
}

func (s *source) volumes() []*corev1.PersistentVolume {
	var list corev1.PersistentVolumeList
	s.list(&list)
	return read.Pointers(list.Items)
}

func (s *source) daemonSets() []*appsv1.DaemonSet {
	var list appsv1.DaemonSetList
	s.list(&list)
	return read.Pointers(list.Items)
}

func (s *source) budgets(namespace string) []*policyv1.PodDisruptionBudget {
	var list policyv1.PodDisruptionBudgetList
	s.list(&list, client.InNamespace(namespace))
	return read.Pointers(list.Items)
}

func (s *source) quotas(namespace string) []*corev1.ResourceQuota {
	var list corev1.ResourceQuotaList
	s.list(&list, client.InNamespace(namespace))
	return read.Pointers(list.Items)
}
