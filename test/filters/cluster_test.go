package filters

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/controller/daemon"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const (
	host = corev1.LabelHostname
	zone = corev1.LabelTopologyZone
)

// namespaces exist in each cluster.
var namespaces = []*corev1.Namespace{
	{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{corev1.LabelMetadataName: "shop", "team": "sales"}}},
	{ObjectMeta: metav1.ObjectMeta{Name: "mail", Labels: map[string]string{corev1.LabelMetadataName: "mail", "team": "office"}}},
}

// cluster is a case. Its objects are shared between clusters, so only those of a clone may be changed.
type cluster struct {
	nodes   []*corev1.Node
	daemons []*appsv1.DaemonSet
	running []*corev1.Pod
	// pending stands for this many equal replicas without a node.
	pending  *corev1.Pod
	replicas int32
}

func (c *cluster) clone() *cluster {
	return &cluster{nodes: deepCopies(c.nodes), daemons: deepCopies(c.daemons), running: deepCopies(c.running), pending: c.pending.DeepCopy(), replicas: c.replicas}
}

func deepCopies[T interface{ DeepCopy() T }](objects []T) (copies []T) {
	for _, o := range objects {
		copies = append(copies, o.DeepCopy())
	}
	return copies
}

// replica returns a copy of the pending pod with a name of its own.
func (c *cluster) replica(number int) *corev1.Pod {
	p := c.pending.DeepCopy()
	p.Name = fmt.Sprint(p.Name, "-", number)
	p.UID = types.UID(p.Name)
	return p
}

// withReplicaOn returns the cluster with one more running pod, which is like the pending one.
func (c *cluster) withReplicaOn(node string) *cluster {
	p := c.replica(len(c.running))
	next := *c
	p.Spec.NodeName = node
	next.running = append(slices.Clip(c.running), p)
	return &next
}

func (c *cluster) podsOn(node string) []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(c.running), func(p *corev1.Pod) bool { return p.Spec.NodeName != node })
}

// provenPods is how many pods a DaemonSet needs in these tests. With fewer it is only podneeds.Daemon.Expected, and the planner may ignore it.
const provenPods = 3

// nodesOf returns the nodes on which the DaemonSet controller runs the pods of a set.
func (c *cluster) nodesOf(set *appsv1.DaemonSet) (nodes []string) {
	for _, n := range c.nodes {
		if runs, _ := daemon.NodeShouldRunDaemonPod(klog.Background(), n, set); runs {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// withDaemon returns the cluster with a DaemonSet and its pods, which are like p. It adds nothing if these would be fewer than provenPods.
func (c *cluster) withDaemon(p *corev1.Pod) *cluster {
	owner := metav1.GetControllerOf(p)
	set := &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: owner.Name, UID: owner.UID}}
	set.Spec.Template = corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: p.Labels}, Spec: p.Spec}
	nodes := c.nodesOf(set)
	if len(nodes) < provenPods {
		return c
	}
	next := c.clone()
	next.daemons = append(next.daemons, set)
	next.pending = p
	for _, node := range nodes {
		next = next.withReplicaOn(node)
	}
	next.pending = c.pending
	return next
}

// daemonPods returns the number of pods of its DaemonSet. It has at most one.
func (c *cluster) daemonPods() int {
	return len(c.running) - len(slices.DeleteFunc(slices.Clone(c.running), isDaemon))
}

// daemonSets returns its DaemonSets with their status.
func (c *cluster) daemonSets() (sets []appsv1.DaemonSet) {
	for _, set := range c.daemons {
		pods := int32(c.daemonPods())
		sets = append(sets, appsv1.DaemonSet{ObjectMeta: set.ObjectMeta, Spec: set.Spec,
			Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: pods, UpdatedNumberScheduled: pods}})
	}
	return sets
}

// runsDaemons reports whether its DaemonSet is proven, and runs wherever it should.
func (c *cluster) runsDaemons() bool {
	return len(c.daemons) == 0 || (c.daemonPods() >= provenPods && c.daemonPods() == len(c.nodesOf(c.daemons[0])))
}

// shorter removes from JSON what says nothing about a case.
var shorter = strings.NewReplacer(`"name":"main","image":"pause:3.10",`, "", `,"schedulerName":"drover-scheduler"`, "", "DuringSchedulingIgnoredDuringExecution", "", `"`, "")

func (c *cluster) String() string {
	var text strings.Builder
	line := func(title string, parts ...any) {
		data, _ := json.Marshal(parts)
		fmt.Fprintln(&text, title, shorter.Replace(string(data)))
	}
	for _, n := range c.nodes {
		line("node "+n.Name, n.Labels, n.Spec, n.Status.Allocatable)
		for _, p := range c.podsOn(n.Name) {
			title := fmt.Sprintf("  pod %s/%s", p.Namespace, p.Name)
			if podneeds.IsTerminal(p) {
				title += " (ended)"
			}
			if p.DeletionTimestamp != nil {
				title += " (terminating)"
			}
			line(title, p.Labels, p.Spec)
		}
	}
	for _, d := range c.daemons {
		line("DaemonSet "+d.Name, d.Spec.Template.Labels, d.Spec.Template.Spec)
	}
	line(fmt.Sprintf("%d pending in %s", c.replicas, c.pending.Namespace), c.pending.Labels, c.pending.Spec)
	return text.String()
}

// shrink removes nodes, pods and rules from a cluster as long as it still fails.
func shrink(c *cluster, fails func(*cluster) bool) *cluster {
	for {
		smaller := smallerThan(c)
		i := slices.IndexFunc(smaller, fails)
		if i < 0 {
			return c
		}
		c = smaller[i]
	}
}

func smallerThan(c *cluster) (smaller []*cluster) {
	text := c.String()
	add := func(change func(*cluster)) {
		next := c.clone()
		change(next)
		if next.String() != text && next.runsDaemons() {
			smaller = append(smaller, next)
		}
	}
	for i, n := range c.nodes {
		add(func(c *cluster) {
			c.nodes = slices.Delete(c.nodes, i, i+1)
			c.running = slices.DeleteFunc(c.running, func(p *corev1.Pod) bool { return p.Spec.NodeName == n.Name })
		})
		add(func(c *cluster) { c.nodes[i].Spec = corev1.NodeSpec{} })
	}
	add(func(c *cluster) {
		c.daemons = nil
		c.running = slices.DeleteFunc(c.running, isDaemon)
	})
	add(func(c *cluster) { c.replicas = max(1, c.replicas-1) })
	for i, p := range c.running {
		if !isDaemon(p) {
			add(func(c *cluster) { c.running = slices.Delete(c.running, i, i+1) })
			add(func(c *cluster) {
				c.running[i].Spec.Affinity = nil
				c.running[i].Spec.TopologySpreadConstraints = nil
			})
		}
	}
	for _, r := range rules {
		add(r.remove)
	}
	return smaller
}
