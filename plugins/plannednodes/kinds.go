package plannednodes

import (
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/removal/retire"
)

// kinds records which special nodes the cluster has, so that the plugin is skipped for most pods. The zero value is ready to use.
type kinds struct {
	mu sync.RWMutex
	// largeRetiring has the names of the nodes for which isLargeRetiring is true.
	largeRetiring sets.Set[string]
	// accelerators are the resources of that kind that any node has had. The slice is replaced, and never modified.
	accelerators []corev1.ResourceName
}

// largeMilliCPU is the least size of a node that pods are kept off. The planner spares no smaller machine.
const largeMilliCPU = 15_000

func isLargeRetiring(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Spec.Taints, retire.IsTaint) && node.Status.Allocatable.Cpu().MilliValue() >= largeMilliCPU
}

// isAccelerator reports whether a resource makes up most of a node's price. Other extended resources, such as network interfaces, do not.
func isAccelerator(name corev1.ResourceName) bool {
	return strings.Contains(string(name), "/") && slices.ContainsFunc([]string{"gpu", "/mig-", "/tpu", "/neuron", "/gaudi"},
		func(part string) bool { return strings.Contains(string(name), part) })
}

func (k *kinds) setNode(node *corev1.Node) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.largeRetiring == nil {
		k.largeRetiring = sets.New[string]()
	}
	k.largeRetiring.Delete(node.Name)
	if isLargeRetiring(node) {
		k.largeRetiring.Insert(node.Name)
	}
	for name, amount := range node.Status.Allocatable {
		if !amount.IsZero() && isAccelerator(name) && !slices.Contains(k.accelerators, name) {
			k.accelerators = append(slices.Clip(k.accelerators), name)
		}
	}
}

func (k *kinds) deleteNode(name string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.largeRetiring.Delete(name)
}

func (k *kinds) anyLargeRetiring() bool {
	k.mu.RLock()
	defer k.mu.RUnlock()
	return len(k.largeRetiring) > 0
}

func (k *kinds) knownAccelerators() []corev1.ResourceName {
	k.mu.RLock()
	defer k.mu.RUnlock()
	return k.accelerators
}
