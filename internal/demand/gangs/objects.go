package gangs

import (
	"fmt"
	"math"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/pending"
)

// Kind is a kind of object that a Tracker reads.
type Kind struct {
	Name     string
	Resource schema.GroupVersionResource
}

var (
	volcanoAPI   = schema.GroupVersion{Group: "scheduling.volcano.sh", Version: "v1beta1"}
	volcanoGroup = Kind{Name: "PodGroup", Resource: volcanoAPI.WithResource("podgroups")}
	volcanoQueue = Kind{Name: "Queue", Resource: volcanoAPI.WithResource("queues")}
	kaiGroup     = Kind{Name: "PodGroup", Resource: schema.GroupVersionResource{Group: "scheduling.run.ai", Version: "v2alpha2", Resource: "podgroups"}}
	kaiTopology  = Kind{Name: "Topology", Resource: schema.GroupVersionResource{Group: "kai.scheduler", Version: "v1alpha1", Resource: "topologies"}}
)

// Kinds returns all kinds that a Tracker reads.
func Kinds() []Kind {
	return []Kind{volcanoGroup, volcanoQueue, kaiGroup, kaiTopology, nativeGroup, nativeGroupAlpha}
}

// Key names an object.
type Key struct {
	Kind            Kind
	Namespace, Name string
}

func (k Key) String() string {
	return fmt.Sprintf("%s %s of %s", k.Kind.Name, k.Name, k.Kind.Resource.Group)
}

// HasGroup reports whether the pod names a PodGroup that a Tracker reads.
func HasGroup(pod *corev1.Pod) bool {
	_, found := groupOf(pod)
	return found
}

// groupOf returns the pod's PodGroup.
func groupOf(pod *corev1.Pod) (key Key, found bool) {
	volcano, kai := pending.BatchGroupNames(pod)
	switch {
	case volcano != "":
		key = Key{Kind: volcanoGroup, Namespace: pod.Namespace, Name: volcano}
	case kai != "":
		key = Key{Kind: kaiGroup, Namespace: pod.Namespace, Name: kai}
	default:
		key = Key{Kind: nativeGroup, Namespace: pod.Namespace, Name: nativeGroupName(pod)}
	}
	return key, key.Name != "" && !podneeds.IsDaemonPod(pod)
}

// object is what a Tracker keeps of an object: the field for its kind, or why it cannot be read.
type object struct {
	group podGroup
	queue queue
	// labels has the node labels of a Topology, by alias.
	labels map[string]string
	err    error
}

type podGroup struct {
	minMember int
	// parts has the minimum of each task of Volcano or subgroup of KAI, if they add up to minMember.
	parts map[string]int
	// topologyKey is that of Drover's annotation.
	topologyKey string

	// inOneDomain and disruptedTogether are set for a PodGroup of Kubernetes. Its topology key is in the requests.
	inOneDomain, disruptedTogether bool

	// queue and enqueued are set for Volcano.
	queue    string
	enqueued bool

	// topology, level and refusal are set for KAI.
	topology, level, refusal string
}

func parse(kind Kind, u *unstructured.Unstructured) object {
	var o object
	switch kind {
	case volcanoGroup:
		o.group, o.err = parseVolcanoGroup(u)
	case volcanoQueue:
		o.queue, o.err = parseQueue(u)
	case kaiGroup:
		o.group, o.err = parseKAIGroup(u)
	case nativeGroup, nativeGroupAlpha:
		o.group, o.err = parseNativeGroup(u)
	case kaiTopology:
		o.labels, o.err = parseTopology(u)
	}
	o.group.dropOptionalParts()
	o.group.topologyKey = u.GetAnnotations()[demand.AnnotationSameTopology]
	if o.group.minMember < 0 || o.group.minMember > math.MaxInt32 {
		o.err = fmt.Errorf("spec.minMember: %d is out of range", o.group.minMember)
	}
	return o
}

// decode reads a field, and leaves into as it is if the field is absent.
func decode(u *unstructured.Unstructured, path string, into any) error {
	field, _, err := unstructured.NestedFieldNoCopy(u.Object, strings.Split(path, ".")...)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	data, err := json.Marshal(field)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if json.Unmarshal(data, into) != nil {
		return fmt.Errorf("%s: %.100s has the wrong type", path, data)
	}
	return nil
}
