package schedulers

import (
	"fmt"
	"math/rand/v2"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/bench/internal/apiserver"
	"github.com/drover-sh/drover/internal/harness/builders"
)

type object = apiserver.Object

const (
	nodeMillicores = 16_000
	zones          = 3
	// A node has podsPerNode running pods on average, unless the cluster would then have more than maxRunningPods.
	podsPerNode    = 16
	maxRunningPods = 50_000
	// usedMillicores is what the running pods of a node request on average.
	usedMillicores = 5000
)

// Setting is what cannot change while a scheduler runs.
type Setting struct {
	// WithoutRules leaves out the anti-affinity of the running pods.
	WithoutRules bool
	// Coscheduling enables that plugin on all sides.
	Coscheduling bool
}

// Cluster has the objects that exist between rounds.
type Cluster struct {
	setting  Setting
	nodes    []*corev1.Node
	running  []*corev1.Pod
	services []workload
}

// NewCluster returns nodes on which the pods of ReplicaSets use about a third of the cores. It always returns the same ones.
func NewCluster(nodes int, setting Setting) *Cluster {
	c := &Cluster{setting: setting}
	random := rand.New(rand.NewPCG(1, 1))
	perNode := min(podsPerNode, maxRunningPods/nodes)
	// There are more services than any node has pods, so no two replicas share a node.
	for i := range max(2*perNode, nodes*perNode/replicas) {
		millicores := int64(usedMillicores * (1 + i%3) / (2 * perNode))
		service := workload{name: fmt.Sprint("service-", i), millicores: millicores, mebibytes: 3 * millicores}
		if !setting.WithoutRules {
			service.rule = ruleOfService(i)
		}
		c.services = append(c.services, service)
	}
	for i := range nodes {
		node := newNode(fmt.Sprintf("node-%05d", i), i).Obj()
		c.nodes = append(c.nodes, node)
		for range perNode/2 + random.IntN(perNode+1) {
			count := len(c.running)
			service := c.services[count%len(c.services)]
			c.running = append(c.running, service.runningPod(count/len(c.services), node.Name, random))
		}
	}
	return c
}

// ruleOfService gives anti-affinity to 30% of the services. It is required for half of them.
func ruleOfService(i int) rule {
	switch i % 20 {
	case 0, 7, 14:
		return requiredAntiAffinity
	case 3, 10, 17:
		return preferredAntiAffinity
	default:
		return nil
	}
}

func newNode(name string, index int) *builders.NodeBuilder {
	return builders.Node(name).Ready().Allocatable("cpu", fmt.Sprint(nodeMillicores, "m"), "memory", "64Gi").
		Zone(fmt.Sprint("zone-", index%zones)).InstanceType("general-16").
		Label(corev1.LabelOSStable, "linux").Label(corev1.LabelArchStable, "amd64")
}

func (c *Cluster) objects() []object {
	all := []object{&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}}
	for _, service := range c.services {
		all = append(all, service.objects()...)
	}
	all = append(all, asObjects(c.nodes)...)
	return append(all, asObjects(c.running)...)
}

func asObjects[T object](typed []T) []object {
	objects := make([]object, len(typed))
	for i, each := range typed {
		objects[i] = each
	}
	return objects
}

func fromObjects[T object](objects []object) []T {
	typed := make([]T, len(objects))
	for i, each := range objects {
		typed[i] = each.(T)
	}
	return typed
}
