//go:build !kubernetes1.37

// Package gangindex lets the plugin Coscheduling find the members of a gang by an index. For each member, the plugin would otherwise read all
// pods of the namespace.
//
// The plugin takes its lister from the scheduler's handle, so each type on the way there has a wrapper. Like the plugin, the package
// does not exist for Kubernetes 1.37.
package gangindex

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/informers/core"
	coreinformers "k8s.io/client-go/informers/core/v1"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	fwk "k8s.io/kube-scheduler/framework"
)

// WithIndex returns a handle whose lister of pods uses an index if a selector asks for one value of the label.
func WithIndex(h fwk.Handle, label string) (fwk.Handle, error) {
	pods := h.SharedInformerFactory().Core().V1().Pods()
	l := lister{PodLister: pods.Lister(), indexer: pods.Informer().GetIndexer(), label: label}
	// Another profile may have added the index.
	if l.indexer.GetIndexers()[label] == nil {
		if err := pods.Informer().AddIndexers(cache.Indexers{label: l.keysOf}); err != nil {
			return nil, fmt.Errorf("indexing pods by the label %s: %w", label, err)
		}
	}
	return handle{Handle: h, pods: podInformer{PodInformer: pods, lister: l}}, nil
}

type lister struct {
	corelisters.PodLister
	indexer cache.Indexer
	label   string
}

func (l lister) keysOf(object any) ([]string, error) {
	pod := object.(*corev1.Pod)
	if value, has := pod.Labels[l.label]; has {
		return []string{key(pod.Namespace, value)}, nil
	}
	return nil, nil
}

func key(namespace, value string) string { return namespace + "/" + value }

func (l lister) Pods(namespace string) corelisters.PodNamespaceLister {
	return namespaceLister{PodNamespaceLister: l.PodLister.Pods(namespace), all: l, namespace: namespace}
}

type namespaceLister struct {
	corelisters.PodNamespaceLister
	all       lister
	namespace string
}

func (l namespaceLister) List(selector labels.Selector) ([]*corev1.Pod, error) {
	value, isExact := selector.RequiresExactMatch(l.all.label)
	if !isExact || l.namespace == corev1.NamespaceAll {
		return l.PodNamespaceLister.List(selector)
	}
	objects, err := l.all.indexer.ByIndex(l.all.label, key(l.namespace, value))
	pods := make([]*corev1.Pod, 0, len(objects))
	for _, object := range objects {
		if pod := object.(*corev1.Pod); selector.Matches(labels.Set(pod.Labels)) {
			pods = append(pods, pod)
		}
	}
	return pods, err
}

type podInformer struct {
	coreinformers.PodInformer
	lister lister
}

func (i podInformer) Lister() corelisters.PodLister { return i.lister }

type handle struct {
	fwk.Handle
	pods podInformer
}

func (h handle) SharedInformerFactory() informers.SharedInformerFactory {
	return factory{SharedInformerFactory: h.Handle.SharedInformerFactory(), pods: h.pods}
}

type factory struct {
	informers.SharedInformerFactory
	pods podInformer
}

func (f factory) Core() core.Interface {
	return coreGroup{Interface: f.SharedInformerFactory.Core(), pods: f.pods}
}

type coreGroup struct {
	core.Interface
	pods podInformer
}

func (g coreGroup) V1() coreinformers.Interface {
	return coreVersion{Interface: g.Interface.V1(), pods: g.pods}
}

type coreVersion struct {
	coreinformers.Interface
	pods podInformer
}

func (v coreVersion) Pods() coreinformers.PodInformer { return v.pods }
