// Package podgroups caches the PodGroups of a cluster. It reads two APIs:
//
//   - The PodGroup of the Coscheduling plugin, in scheduling.x-k8s.io/v1alpha1.
//   - The in-tree PodGroup of Kubernetes, in the newest version that the API server serves. That is scheduling.k8s.io/v1beta1 from
//     Kubernetes 1.37 on, and v1alpha2 in 1.36.
//
// Either API may be missing, and may be added while the program is running.
//
// Start reading at Cache.
package podgroups

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/base/optionalapi"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/demand"
)

// +kubebuilder:rbac:groups=scheduling.x-k8s.io,resources=podgroups,verbs=list;watch
// +kubebuilder:rbac:groups=scheduling.k8s.io,resources=podgroups,verbs=list;watch

var (
	// Coscheduling is the PodGroup resource of sigs.k8s.io/scheduler-plugins. A pod names its group in a label.
	Coscheduling = schema.GroupVersionResource{Group: "scheduling.x-k8s.io", Version: "v1alpha1", Resource: "podgroups"}
	// InTree lists the versions of Kubernetes' own PodGroup resource, newest first. A pod names its group in spec.schedulingGroup.
	// The fields that this package reads are the same in all versions. Kubernetes disables the API by default.
	InTree = []schema.GroupVersionResource{inTreeResource("v1beta1"), inTreeResource("v1alpha2")}
)

const inTreeGroup = "scheduling.k8s.io"

func inTreeResource(version string) schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: inTreeGroup, Version: version, Resource: "podgroups"}
}

// KeyOf returns the key of the pod's PodGroup, in the form <API group>/<namespace>/<name>. It returns "" if the pod has no group. Pods with
// the same key belong to the same gang.
func KeyOf(pod *corev1.Pod) string {
	if name := pod.Labels[eviction.LabelPodGroup]; name != "" {
		return Coscheduling.Group + "/" + pod.Namespace + "/" + name
	}
	if pod.Spec.SchedulingGroup == nil {
		return ""
	}
	if name := ptr.Deref(pod.Spec.SchedulingGroup.PodGroupName, ""); name != "" {
		return inTreeGroup + "/" + pod.Namespace + "/" + name
	}
	return ""
}

// KeyOfGroup returns the key of a PodGroup. KeyOf returns the same key for the pods in that group.
func KeyOfGroup(group *unstructured.Unstructured) string {
	return group.GroupVersionKind().Group + "/" + group.GetNamespace() + "/" + group.GetName()
}

// Cache watches the PodGroups of a cluster. It is empty until Run is called.
type Cache struct {
	// informers maps an API group to the informer for its PodGroups.
	informers map[string]*optionalapi.Informer
	// onChange is called when a PodGroup is created or its constraints change. It is nil until OnChange sets it.
	onChange func(key string)
}

var _ demand.Groups = &Cache{}

// New returns a Cache that has its own client, with its own rate limit. The client uses JSON.
func New(cfg *rest.Config) (*Cache, error) {
	config := rest.CopyConfig(cfg)
	config.ContentType = runtime.ContentTypeJSON
	config.AcceptContentTypes = runtime.ContentTypeJSON
	config.QPS = 5
	config.Burst = 10
	config.RateLimiter = nil
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("building a client of PodGroups: %w", err)
	}
	return NewForClient(client)
}

// NewForClient returns a Cache that uses the given client.
func NewForClient(client dynamic.Interface) (*Cache, error) {
	c := &Cache{informers: map[string]*optionalapi.Informer{}}
	for _, versions := range [][]schema.GroupVersionResource{{Coscheduling}, InTree} {
		informer, err := optionalapi.NewInformer(client, optionalapi.Options{Versions: versions, Transform: stripUnusedFields, Handler: c.handler()})
		if err != nil {
			return nil, err
		}
		c.informers[versions[0].Group] = informer
	}
	return c, nil
}

// OnChange sets a function that is called when a PodGroup is created, or when its constraints change. The function gets the key of the
// group (see KeyOf). Call OnChange before Run.
func (c *Cache) OnChange(callback func(key string)) { c.onChange = callback }

// Run watches the PodGroups until ctx ends.
func (c *Cache) Run(ctx context.Context) {
	var watchers wait.Group
	for _, informer := range c.informers {
		watchers.StartWithContext(ctx, informer.Run)
	}
	watchers.Wait()
}

// handler returns the event handler for the informers. It ignores deletions, because deleting a PodGroup does not change existing CapacityRequests.
func (c *Cache) handler() cache.ResourceEventHandler {
	return cache.ResourceEventHandlerFuncs{
		AddFunc:    func(obj any) { c.notifyIfChanged(nil, obj) },
		UpdateFunc: c.notifyIfChanged,
	}
}

// notifyIfChanged calls onChange if the PodGroup is new, or if its constraints have changed. oldObj is nil for a new PodGroup.
func (c *Cache) notifyIfChanged(oldObj, newObj any) {
	group, ok := newObj.(*unstructured.Unstructured)
	if !ok || c.onChange == nil {
		return
	}
	oldGroup, existed := oldObj.(*unstructured.Unstructured)
	if !existed || FactsOf(oldGroup) != FactsOf(group) {
		c.onChange(KeyOfGroup(group))
	}
}

// GroupOf returns the constraints of the pod's PodGroup. It returns the zero value if the pod has no group, or if the group is not in the cache.
func (c *Cache) GroupOf(pod *corev1.Pod) demand.GroupFacts {
	apiGroup, namespacedName, _ := strings.Cut(KeyOf(pod), "/")
	informer := c.informers[apiGroup]
	if informer == nil {
		return demand.GroupFacts{}
	}
	obj, _, _ := informer.Store().GetByKey(namespacedName)
	group, found := obj.(*unstructured.Unstructured)
	if !found {
		return demand.GroupFacts{}
	}
	return FactsOf(group)
}

// FactsOf returns the constraints of a Coscheduling or in-tree PodGroup. It ignores fields that have the wrong type.
func FactsOf(u *unstructured.Unstructured) demand.GroupFacts {
	var facts demand.GroupFacts
	switch u.GroupVersionKind().Group {
	case Coscheduling.Group:
		facts.MinCount = nestedCount(u, "spec", "minMember")
	case inTreeGroup:
		facts.MinCount = nestedCount(u, "spec", "schedulingPolicy", "gang", "minCount")
		facts.TopologyKey = firstTopologyKey(u)
	}
	// Drover's annotation takes precedence over Kueue's annotation, and both take precedence over the spec.
	annotations := u.GetAnnotations()
	facts.TopologyKey = cmp.Or(annotations[demand.AnnotationSameTopology], annotations[eviction.AnnotationRequiredTopology], facts.TopologyKey)
	return facts
}

// firstTopologyKey returns the first key in the topology constraints of an in-tree PodGroup, or "" if there is none.
func firstTopologyKey(group *unstructured.Unstructured) string {
	constraints, _, _ := unstructured.NestedSlice(group.Object, "spec", "schedulingConstraints", "topology")
	for _, constraint := range constraints {
		fields, _ := constraint.(map[string]any)
		if key, _ := fields["key"].(string); key != "" {
			return key
		}
	}
	return ""
}

// nestedCount returns the integer at the given path. It returns 0 if the field is missing, negative, or too large for an int32.
func nestedCount(group *unstructured.Unstructured, path ...string) int32 {
	count, _, _ := unstructured.NestedInt64(group.Object, path...)
	if count < 0 || count > math.MaxInt32 {
		return 0
	}
	return int32(count)
}

// stripUnusedFields removes the status and the managed fields from a PodGroup, to save memory. FactsOf does not read them.
func stripUnusedFields(obj any) (any, error) {
	group, ok := obj.(*unstructured.Unstructured)
	if !ok {
		return obj, nil
	}
	group.SetManagedFields(nil)
	delete(group.Object, "status")
	return group, nil
}
