package podneeds

import (
	"cmp"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/digest"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podset"
	"github.com/drover-sh/drover/internal/capacity/podsetslice"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// Labels and annotations that other projects define. They are copied because this package must not import those projects.
const (
	annotationKueueWorkload  = "kueue.x-k8s.io/workload"
	annotationKueueSetGroup  = "kueue.x-k8s.io/podset-group-name"
	labelKueuePodSet         = "kueue.x-k8s.io/podset"
	groupPrefixAffinity      = "affinity/"
	groupPrefixKueueWorkload = "workload/"
)

// groupOf returns the gang or co-located set that a pod belongs to, or nil. The name is that of a PodGroup, else of Kueue's workload, else
// it is derived from the pod's required affinity, else from its slice. The topology key is that of Kueue's annotation, else of the affinity.
func groupOf(pod *corev1.Pod, rules *podRules) *Group {
	affinityKey, affinitySet := selfAffinityOf(pod, rules.together)
	key := pod.Annotations[eviction.AnnotationRequiredTopology]
	var name string
	switch {
	case pod.Labels[eviction.LabelPodGroup] != "":
		name = pod.Labels[eviction.LabelPodGroup]
	case pod.Spec.SchedulingGroup != nil && pod.Spec.SchedulingGroup.PodGroupName != nil &&
		*pod.Spec.SchedulingGroup.PodGroupName != "":
		name = *pod.Spec.SchedulingGroup.PodGroupName
	case key != "":
		name = kueueGroupName(pod)
	case affinityKey != "":
		name = groupPrefixAffinity + affinitySet
	default:
		return sliceOf(pod)
	}
	return &Group{Name: groupName(pod.Namespace, name), TopologyKey: cmp.Or(key, affinityKey)}
}

// sliceOf returns the pods that share a domain with the pod because of Kueue's slices, or nil. A pod does not show the size of its Job,
// so a slice that spans several Jobs of a JobSet is a group for each.
func sliceOf(pod *corev1.Pod) *Group {
	layers := podsetslice.SlicesOf(pod.Annotations)
	if len(layers) == 0 {
		return nil
	}
	job, index, known := podsetslice.Index(pod.Labels)
	if !known {
		return nil
	}
	name := fmt.Sprintf("%s/slice-%d-%d", kueueGroupName(pod), job, index/layers[0].Size)
	return &Group{Name: groupName(pod.Namespace, name), TopologyKey: layers[0].Key}
}

func groupName(namespace, name string) string {
	full := namespace + "/" + name
	if len(full) <= maxName {
		return full
	}
	var e digest.Encoder
	e.Text(full)
	return strings.ToValidUTF8(full[:maxName-17], "") + "-" + e.Sum()
}

// kueueGroupName returns the name of the pods that have to share a domain: a pod set of a workload, or several pod sets that
// Kueue places together.
func kueueGroupName(pod *corev1.Pod) string {
	name := groupPrefixKueueWorkload + workloadName(pod)
	if g := pod.Annotations[annotationKueueSetGroup]; g != "" {
		return name + "/group/" + g
	}
	if s := pod.Labels[labelKueuePodSet]; s != "" {
		return name + "/" + s
	}
	return name
}

func workloadName(pod *corev1.Pod) string {
	if w := pod.Annotations[annotationKueueWorkload]; w != "" {
		return w
	}
	if g := pod.Labels[eviction.LabelKueuePodGroup]; g != "" {
		return g
	}
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil {
		return strings.ToLower(owner.Kind) + "." + owner.Name
	}
	return "pod." + pod.Name
}

// selfAffinityOf returns the topology key of a required affinity of the pod to pods like itself. With several keys it
// returns the one with the smallest domains: nodes that share it usually share the others too.
func selfAffinityOf(pod *corev1.Pod, terms []corev1.PodAffinityTerm) (key, set string) {
	for i := range terms {
		k := terms[i].TopologyKey
		s := podset.OfTerm(&terms[i], &pod.ObjectMeta).Set
		if key == "" || cmp.Or(cmp.Compare(breadth(k), breadth(key)), cmp.Compare(k, key), cmp.Compare(s, set)) < 0 {
			key = k
			set = s
		}
	}
	return key, set
}

// breadth orders topology keys by the size of their domains. Unknown keys are between rack and zone.
func breadth(key string) int {
	switch key {
	case corev1.LabelHostname:
		return 0
	case fleetv1alpha1.LabelRack:
		return 1
	case corev1.LabelTopologyZone, corev1.LabelFailureDomainBetaZone:
		return 3
	case corev1.LabelTopologyRegion, corev1.LabelFailureDomainBetaRegion:
		return 4
	default:
		return 2
	}
}

// The AntiAffinity.Set of a host port is "port/TCP/80". If the port is used on one address only, PortAddress and that address follow.
const PortAddress = "@"

// hostPortsOf returns the host ports of a pod as anti-affinity by host name: only one pod with a port runs on a node.
func hostPortsOf(spec *corev1.PodSpec) []AntiAffinity {
	var out []AntiAffinity
	add := func(c *corev1.Container) {
		for _, port := range c.Ports {
			number := port.HostPort
			if spec.HostNetwork {
				number = port.ContainerPort // the API server sets HostPort in pods, but not in pod templates
			}
			if number <= 0 {
				continue
			}
			set := fmt.Sprintf("%s%s/%d", podspread.PortSet, cmp.Or(port.Protocol, corev1.ProtocolTCP), number)
			if port.HostIP != "" && port.HostIP != "0.0.0.0" {
				set += PortAddress + port.HostIP
			}
			out = append(out, AntiAffinity{TopologyKey: corev1.LabelHostname, Set: set})
		}
	}
	for i := range spec.Containers {
		add(&spec.Containers[i])
	}
	for i := range spec.InitContainers {
		if c := &spec.InitContainers[i]; c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			add(c)
		}
	}
	return out
}

func isPort(a AntiAffinity) bool { return strings.HasPrefix(a.Set, podspread.PortSet) }
