// Package fit checks whether a pod fits on a node: an existing one, one on its way, or one that could be launched. Like the
// scheduler's filters, it compares resources, devices, the number of pods, attachable volumes, taints, labels, declared features, host ports and
// anti-affinity in both directions. Affinity to other pods and topology spread constraints are separate checks.
//
// For speed, package plan compares vectors instead. TestFits checks this package, the scheduler and the planner with the same table.
//
// Drains, the room on static nodes and Kueue's part all ask here, because separate calculations disagree on DaemonSets, host ports of sidecars, and
// anti-affinity over zones. test/filters compares this package and the planner with the scheduler's filters, for pods without volumes and claims.
// Its differences_test.go lists where they may differ.
//
// Most rules between pods need the labels of pods, so only drains and static room check them. For Kueue, only the anti-affinity of pods with the
// same term counts. A namespaceSelector with other labels than the name is left to the scheduler.
package fit

import (
	"maps"
	"math"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// Pod is what a pod needs of a node.
type Pod struct {
	podneeds.Profile
	// Volumes are the pod's volumes that a CSI driver attaches to the node.
	Volumes []Volume
	// features are those that the node has to declare.
	features []string
	// who is nil unless Cluster.Pod has read the pod. Then only the AntiAffinity of the profile applies.
	who *identity
}

// Volume is a CSI volume. A node attaches it once for all of its pods.
type Volume struct{ Driver, Handle string }

// Daemon is a DaemonSet whose pods run on nodes.
type Daemon struct {
	UID types.UID
	podneeds.Daemon
}

// DaemonsOf returns the DaemonSets that run on at least half of the nodes with their current template. It ignores the
// others, as a node may have no room for their requests, or a quota may refuse their pods.
func DaemonsOf(all []appsv1.DaemonSet, nodes int) []Daemon {
	var out []Daemon
	for i := range all {
		ds := &all[i]
		running := int(ds.Status.UpdatedNumberScheduled - ds.Status.NumberUnavailable)
		if ds.DeletionTimestamp == nil && running > 0 && 2*running >= nodes {
			out = append(out, Daemon{UID: ds.UID, Daemon: podneeds.DaemonOf(ds)})
		}
	}
	return out
}

// Cluster is what the checks depend on besides nodes and pods.
type Cluster struct {
	Daemons []Daemon
	// Devices returns the devices of an existing node, without those that its pods hold. If it is nil, devices are only counted by class.
	Devices func(node *corev1.Node, pods []*corev1.Pod) Devices
	volumes map[string]Volume   // by claim, as namespace/name
	limits  map[[2]string]int64 // how many volumes a node attaches, by node and driver
	// features are those that any node declares.
	features sets.Set[string]
}

// WithFeatures returns the cluster with the declared features of its nodes. Without it they are ignored. So is a feature that no node
// declares, as the feature gate NodeDeclaredFeatures may be off.
func (c Cluster) WithFeatures(nodes []*corev1.Node) Cluster {
	c.features = sets.New[string]()
	for _, node := range nodes {
		c.features.Insert(node.Status.DeclaredFeatures...)
	}
	return c
}

// WithVolumes returns the cluster with its volumes and the nodes' limits for them. Without it volumes are ignored.
func (c Cluster) WithVolumes(volumes []corev1.PersistentVolume, nodes []storagev1.CSINode) Cluster {
	c.volumes = map[string]Volume{}
	c.limits = map[[2]string]int64{}
	for i := range volumes {
		if v := &volumes[i].Spec; v.CSI != nil && v.ClaimRef != nil {
			c.volumes[v.ClaimRef.Namespace+"/"+v.ClaimRef.Name] = Volume{Driver: v.CSI.Driver, Handle: v.CSI.VolumeHandle}
		}
	}
	for i := range nodes {
		for _, d := range nodes[i].Spec.Drivers {
			if d.Allocatable != nil && d.Allocatable.Count != nil {
				c.limits[[2]string{nodes[i].Name, d.Name}] = int64(*d.Allocatable.Count)
			}
		}
	}
	return c
}

// Pod reads a pod. The profile has all of its host ports, even more than a CapacityRequest can have.
func (c Cluster) Pod(pod *corev1.Pod) Pod {
	p := Pod{Profile: podneeds.ProfileOfPod(pod), Volumes: c.volumesOf(pod), who: identityOf(pod)}
	p.AntiAffinity = podneeds.AntiAffinityOf(pod)
	if len(c.features) > 0 {
		p.features = slices.DeleteFunc(podneeds.FeaturesOf(&pod.Spec), func(name string) bool { return !c.features.Has(name) })
	}
	return p
}

func (c Cluster) volumesOf(pod *corev1.Pod) (out []Volume) {
	for i := range pod.Spec.Volumes {
		v, known := c.volumes[pod.Namespace+"/"+podneeds.ClaimOf(pod, &pod.Spec.Volumes[i])]
		if known && !slices.Contains(out, v) {
			out = append(out, v)
		}
	}
	return out
}

// Node is a node with its free resources.
type Node struct {
	// Name is unique among the nodes that are compared.
	Name   string
	Labels map[string]string
	Taints []corev1.Taint
	// Free is what is allocatable and not requested by pods, including "pods". It may be negative.
	Free capacity.Resources
	// Devices decides about the requests that it covers, in place of Free. It may be nil.
	Devices Devices
	// exists: it was read from a Node, which declares the features. A new node is expected to have all features.
	exists   bool
	features []string
	// pods counts pods with anti-affinity by topology key, domain and set, and pods with a volume by driver, node and handle.
	pods   map[[3]string]int64
	limits map[[2]string]int64 // of the cluster
	// attached counts volumes by driver.
	attached map[string]int64
	// guests is only appended to, as copies of the node share it. crowd is set by Together.
	guests []guest
	crowd  *crowd
}

// New returns an empty node, such as an UpcomingNode or a node of an offering, with the requests of DaemonSets subtracted.
// Without "pods" in allocatable, the number of pods is unlimited.
func (c Cluster) New(name string, labels map[string]string, taints []corev1.Taint, allocatable capacity.Resources) Node {
	n := Node{Name: name, Labels: labels, Taints: taints, Free: allocatable.Clone(), limits: c.limits,
		pods: map[[3]string]int64{}, attached: map[string]int64{}}
	if _, limited := allocatable[corev1.ResourcePods]; !limited {
		n.Free[corev1.ResourcePods] = math.MaxInt32
	}
	for _, d := range c.Daemons {
		if d.RunsOn(labels, taints) {
			n.Take(&Pod{Profile: podneeds.Profile{Resources: d.Resources}}, 1)
		}
	}
	return n
}

// Node reads a node and the pods bound to it. The requests of DaemonSets are subtracted even if their pods are not created yet.
func (c Cluster) Node(node *corev1.Node, pods []*corev1.Pod) Node {
	pods = slices.DeleteFunc(slices.Clone(pods), podneeds.IsTerminal)
	c.Daemons = slices.DeleteFunc(slices.Clone(c.Daemons), func(d Daemon) bool {
		return slices.ContainsFunc(pods, func(pod *corev1.Pod) bool {
			owner := metav1.GetControllerOfNoCopy(pod)
			return owner != nil && owner.UID == d.UID
		})
	})
	allocatable := capacity.ResourcesOf(node.Status.Allocatable)
	if pods, limited := node.Status.Allocatable[corev1.ResourcePods]; limited {
		allocatable[corev1.ResourcePods] = pods.Value() // even if it is zero, which ResourcesOf leaves out
	}
	labels := map[string]string{metav1.ObjectNameField: node.Name} // node affinity may require it
	maps.Copy(labels, node.Labels)
	n := c.New(node.Name, labels, node.Spec.Taints, allocatable)
	n.exists = true
	n.features = node.Status.DeclaredFeatures
	for _, pod := range pods {
		who := identityOf(pod)
		who.terminating = pod.DeletionTimestamp != nil
		n.Take(&Pod{
			Profile: podneeds.Profile{Resources: podneeds.RequestsOf(&pod.Spec), AntiAffinity: podneeds.AntiAffinityOf(pod)},
			Volumes: c.volumesOf(pod),
			who:     who,
		}, 1)
	}
	if c.Devices != nil {
		n.Devices = c.Devices(node, pods)
	}
	return n
}

// Together returns copies of the nodes that count each other's pods, as domains of anti-affinity may include several nodes.
// Take and Release on the copies do not change the originals.
func Together(nodes []Node) []*Node {
	pods := map[[3]string]int64{}
	out := make([]*Node, len(nodes))
	for i, n := range nodes {
		for key, count := range n.pods {
			pods[key] += count
		}
		n.Free = n.Free.Clone()
		n.pods = pods
		n.attached = maps.Clone(n.attached)
		out[i] = &n
	}
	gather(out)
	return out
}

// Fits returns how many more pods like p fit on the node. If there are none, it returns the reason as a predicate for
// several nodes, such as "have too little free cpu".
func (n *Node) Fits(p *Pod) (pods int32, why string) {
	count := min(n.Free[corev1.ResourcePods]/slots(p), math.MaxInt32)
	requests := n.Counted(&p.Profile)
	for name, v := range requests {
		if v > 0 {
			count = min(count, n.Free[name]/v)
		}
	}
	switch {
	case count <= 0:
		return 0, n.lacks(requests)
	case !podneeds.Tolerates(p.Tolerations, n.Taints):
		return 0, "have taints that it does not tolerate"
	case !p.MatchesLabels(n.Labels):
		return 0, "do not match its node selector or affinity"
	case n.exists && slices.ContainsFunc(p.features, func(name string) bool { return !slices.Contains(n.features, name) }):
		return 0, "do not declare a feature that it needs"
	}
	for _, a := range p.AntiAffinity {
		domain, ok := n.domain(a.TopologyKey)
		if !ok {
			continue
		}
		count = 1
		// A host port on one address conflicts with the same port on all addresses, but not with that on another address.
		port, _, ofAddress := strings.Cut(a.Set, podneeds.PortAddress)
		if !ofAddress {
			port += podneeds.PortAddress
		}
		if n.pods[[3]string{a.TopologyKey, domain, a.Set}]+n.pods[[3]string{a.TopologyKey, domain, port}] > 0 {
			if strings.HasPrefix(a.Set, podspread.PortSet) {
				return 0, "have its host port in use"
			}
			return 0, "already have a pod that it must not share a domain with"
		}
	}
	if p.who != nil && n.repels(p.who) {
		return 0, "already have a pod that it must not share a domain with"
	}
	more := map[string]int64{}
	for _, v := range p.Volumes {
		if n.pods[[3]string{v.Driver, n.Name, v.Handle}] == 0 {
			more[v.Driver]++
			if most, limited := n.limits[[2]string{n.Name, v.Driver}]; limited && n.attached[v.Driver]+more[v.Driver] > most {
				return 0, "attach no more volumes"
			}
		}
	}
	if n.Devices != nil {
		count = int64(n.Devices.Room(&p.Profile, int32(count)))
		if count == 0 {
			return 0, "have no free devices for it"
		}
	}
	return int32(count), ""
}

// lacks names the first resource by name of which the node has too little. Most checks in a full cluster end here, so it builds no
// string for the usual resources.
func (n *Node) lacks(requests capacity.Resources) string {
	var first corev1.ResourceName
	for name, v := range requests {
		if v > 0 && v > n.Free[name] && (first == "" || name < first) {
			first = name
		}
	}
	switch first {
	case "", corev1.ResourcePods:
		return "have too little free capacity for pods"
	case corev1.ResourceCPU:
		return "have too little free cpu"
	case corev1.ResourceMemory:
		return "have too little free memory"
	}
	return "have too little free " + string(first)
}

// Take adds pods like p to the node, even if they do not fit.
func (n *Node) Take(p *Pod, pods int32) {
	count := int64(pods)
	taken := capacity.Resources{}
	for name, v := range p.Resources {
		taken[name] = v * count
	}
	taken[corev1.ResourcePods] = slots(p) * count
	n.Free = n.Free.Sub(taken)
	n.note(p, count)
}

// TakeEach is Take for one of each of the pods. It is faster, as it copies Free only once.
func (n *Node) TakeEach(pods []*Pod) {
	taken := capacity.Resources{}
	add := func(name corev1.ResourceName, amount int64) { taken[name] += min(amount, math.MaxInt64-taken[name]) }
	n.guests = slices.Grow(n.guests, len(pods))
	for _, p := range pods {
		for name, amount := range p.Resources {
			if name != corev1.ResourcePods {
				add(name, amount)
			}
		}
		add(corev1.ResourcePods, slots(p))
		n.note(p, 1)
	}
	n.Free = n.Free.Sub(taken)
}

// note counts what pods take of the node besides resources.
func (n *Node) note(p *Pod, count int64) {
	if n.Devices != nil {
		n.Devices = n.Devices.With(&p.Profile, int32(count))
	}
	if p.who != nil {
		n.guests = append(n.guests, guest{identity: p.who, pods: count})
		if n.crowd != nil {
			n.crowd.add(n, guest{identity: p.who, pods: count})
		}
	}
	for _, a := range p.AntiAffinity {
		if domain, ok := n.domain(a.TopologyKey); ok {
			n.pods[[3]string{a.TopologyKey, domain, a.Set}] += count
			if port, _, ofAddress := strings.Cut(a.Set, podneeds.PortAddress); ofAddress {
				n.pods[[3]string{a.TopologyKey, domain, port + podneeds.PortAddress}] += count
			}
		}
	}
	for _, v := range p.Volumes {
		key := [3]string{v.Driver, n.Name, v.Handle}
		before := n.pods[key]
		n.pods[key] += count
		n.attached[v.Driver] += min(n.pods[key], 1) - min(before, 1)
	}
}

// Release removes pods that Take has added.
func (n *Node) Release(p *Pod, pods int32) { n.Take(p, -pods) }

// slots is how many places of the node's "pods" resource a pod takes.
func slots(p *Pod) int64 { return max(1, p.Resources[corev1.ResourcePods]) }

// domain returns the node's value of a topology key. For the host name this is the node's name, as new nodes have no such label yet.
func (n *Node) domain(key string) (string, bool) {
	if key == corev1.LabelHostname {
		return n.Name, true
	}
	value, ok := n.Labels[key]
	return value, ok
}
