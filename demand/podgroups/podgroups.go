// Package podgroups caches the PodGroups of a cluster: those of Coscheduling (scheduling.x-k8s.io/v1alpha1), and the in-tree ones in the
// newest version that the API server has, which is scheduling.k8s.io/v1beta1 from Kubernetes 1.37 on, and v1alpha2 in 1.36. The APIs may be
// missing, and may be added while the program is running.
//
// Start reading at Cache.
package podgroups

import (
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/demand"
)

// +kubebuilder:rbac:groups=scheduling.x-k8s.io,resources=podgroups,verbs=list;watch
// +kubebuilder:rbac:groups=scheduling.k8s.io,resources=podgroups,verbs=list;watch

var (
	// Coscheduling is the PodGroup of sigs.k8s.io/scheduler-plugins. A label of the pods refers to it.
	Coscheduling = schema.GroupVersionResource{Group: "scheduling.x-k8s.io", Version: "v1alpha1", Resource: "podgroups"}
	// InTree has the versions of Kubernetes' own PodGroup, the newest first. pod.spec.schedulingGroup refers to it. The fields that are
	// read are the same in both. The API is off by default.
	InTree = []schema.GroupVersionResource{inTreeAt("v1beta1"), inTreeAt("v1alpha2")}
)

const inTreeGroup = "scheduling.k8s.io"

func inTreeAt(version string) schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: inTreeGroup, Version: version, Resource: "podgroups"}
}

// KeyOf returns the pod's group as <API group>/<namespace>/<name>; "" if it has none. Pods with the same key are a gang.
func KeyOf(pod *corev1.Pod) string {
	if name := pod.Labels[capacity.LabelPodGroup]; name != "" {
		return Coscheduling.Group + "/" + pod.Namespace + "/" + name
	}
	if g := pod.Spec.SchedulingGroup; g != nil && g.PodGroupName != nil && *g.PodGroupName != "" {
		return inTreeGroup + "/" + pod.Namespace + "/" + *g.PodGroupName
	}
	return ""
}

// KeyOfGroup returns the same as KeyOf for the members of the group.
func KeyOfGroup(group *unstructured.Unstructured) string {
	return group.GroupVersionKind().Group + "/" + group.GetNamespace() + "/" + group.GetName()
}

// Cache has the cluster's PodGroups, while Run is running.
type Cache struct {
	informers map[string]cache.SharedIndexInformer // by API group
	changed   func(key string)                     // may be nil
}

var _ demand.Groups = &Cache{}

// New returns a Cache with a client of its own, which uses JSON.
func New(cfg *rest.Config) (*Cache, error) {
	own := rest.CopyConfig(cfg)
	own.ContentType = runtime.ContentTypeJSON
	own.AcceptContentTypes = runtime.ContentTypeJSON
	own.QPS = 5
	own.Burst = 10
	own.RateLimiter = nil
	client, err := dynamic.NewForConfig(own)
	if err != nil {
		return nil, fmt.Errorf("building a client of PodGroups: %w", err)
	}
	return NewForClient(client)
}

// NewForClient is New with an existing client.
func NewForClient(client dynamic.Interface) (*Cache, error) {
	c := &Cache{informers: map[string]cache.SharedIndexInformer{}}
	for _, versions := range [][]schema.GroupVersionResource{{Coscheduling}, InTree} {
		group := versions[0].Group
		informer := cache.NewSharedIndexInformer(listWatch(client, versions), &unstructured.Unstructured{}, 0, cache.Indexers{})
		_, err := informer.AddEventHandler(c.handler())
		if err := errors.Join(err, informer.SetTransform(strip), informer.SetWatchErrorHandlerWithContext(logUnlessMissing)); err != nil {
			return nil, fmt.Errorf("preparing to watch PodGroups of %s: %w", group, err)
		}
		c.informers[group] = informer
	}
	return c, nil
}

// listWatch reads the first of the versions that the API server has. It checks that each time, as an upgrade can change the versions.
func listWatch(client dynamic.Interface, versions []schema.GroupVersionResource) cache.ListerWatcher {
	return cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			return firstServed(versions, func(v schema.GroupVersionResource) (runtime.Object, error) {
				return client.Resource(v).List(ctx, options)
			})
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			return firstServed(versions, func(v schema.GroupVersionResource) (watch.Interface, error) {
				return client.Resource(v).Watch(ctx, options)
			})
		},
	}, client)
}

func firstServed[T any](versions []schema.GroupVersionResource, read func(schema.GroupVersionResource) (T, error)) (found T, err error) {
	for _, version := range versions {
		if found, err = read(version); !apierrors.IsNotFound(err) {
			break
		}
	}
	return found, err
}

// logUnlessMissing logs the error of a watch, unless the API does not exist.
func logUnlessMissing(ctx context.Context, r *cache.Reflector, err error) {
	if !apierrors.IsNotFound(err) {
		cache.DefaultWatchErrorHandler(ctx, r, err)
	}
}

// OnChange sets a function that Run calls when a group is created or its constraints change. Its argument is the key of KeyOf. OnChange has to
// be called before Run.
func (c *Cache) OnChange(changed func(key string)) { c.changed = changed }

// Run watches the PodGroups until ctx ends.
func (c *Cache) Run(ctx context.Context) {
	var watchers wait.Group
	for _, informer := range c.informers {
		watchers.StartWithContext(ctx, informer.RunWithContext)
	}
	watchers.Wait()
}

// handler calls changed for new groups and changed constraints. It ignores deletions, as existing CapacityRequests do not change then.
func (c *Cache) handler() cache.ResourceEventHandler {
	notify := func(before, now any) {
		u, ok := now.(*unstructured.Unstructured)
		last, known := before.(*unstructured.Unstructured)
		if ok && c.changed != nil && (!known || FactsOf(last) != FactsOf(u)) {
			c.changed(KeyOfGroup(u))
		}
	}
	return cache.ResourceEventHandlerFuncs{AddFunc: func(obj any) { notify(nil, obj) }, UpdateFunc: notify}
}

// GroupOf implements demand.Groups.
func (c *Cache) GroupOf(pod *corev1.Pod) demand.GroupFacts {
	api, name, _ := strings.Cut(KeyOf(pod), "/")
	if informer := c.informers[api]; informer != nil {
		obj, _, _ := informer.GetStore().GetByKey(name)
		if u, ok := obj.(*unstructured.Unstructured); ok {
			return FactsOf(u)
		}
	}
	return demand.GroupFacts{}
}

// FactsOf returns the constraints of a PodGroup of either API. Fields of the wrong type are ignored.
func FactsOf(u *unstructured.Unstructured) demand.GroupFacts {
	var facts demand.GroupFacts
	switch u.GroupVersionKind().Group {
	case Coscheduling.Group:
		facts.MinCount = int32Field(u, "spec", "minMember")
	case inTreeGroup:
		facts.MinCount = int32Field(u, "spec", "schedulingPolicy", "gang", "minCount")
		topology, _, _ := unstructured.NestedSlice(u.Object, "spec", "schedulingConstraints", "topology")
		for _, t := range topology {
			if m, ok := t.(map[string]any); ok && facts.TopologyKey == "" {
				facts.TopologyKey, _ = m["key"].(string)
			}
		}
	}
	for _, name := range []string{capacity.AnnotationRequiredTopology, demand.AnnotationSameTopology} {
		if key := u.GetAnnotations()[name]; key != "" {
			facts.TopologyKey = key
		}
	}
	return facts
}

func int32Field(u *unstructured.Unstructured, path ...string) int32 {
	v, _, _ := unstructured.NestedInt64(u.Object, path...)
	if v < 0 || v > 1<<31-1 {
		return 0
	}
	return int32(v)
}

// strip removes fields that FactsOf does not read.
func strip(obj any) (any, error) {
	u, ok := obj.(*unstructured.Unstructured)
	if !ok {
		return obj, nil
	}
	u.SetManagedFields(nil)
	delete(u.Object, "status")
	return u, nil
}
