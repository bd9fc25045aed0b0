package plannednodes

import (
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/removal/retire"
)

// specialNodes tracks whether the cluster has large retiring nodes or accelerators. Without them, the plugin can skip most pods. The zero
// value is ready to use.
type specialNodes struct {
	mu sync.RWMutex
	// largeRetiring holds the names of the retiring nodes that have at least largeNodeMilliCPU of allocatable CPU.
	largeRetiring sets.Set[string]
	// accelerators lists the accelerator resources that any node has ever had. The slice is replaced rather than modified, so callers can
	// read it without the lock.
	accelerators []corev1.ResourceName
}

// largeNodeMilliCPU is the minimum allocatable CPU of a large node. Unmovable pods are only kept off retiring nodes that are large, because
// the planner would not launch a cheaper replacement for a smaller one.
const largeNodeMilliCPU = 15_000

func isLargeRetiring(node *corev1.Node) bool {
	isRetiring := slices.ContainsFunc(node.Spec.Taints, retire.IsTaint)
	return isRetiring && node.Status.Allocatable.Cpu().MilliValue() >= largeNodeMilliCPU
}

// acceleratorNameParts lists substrings that mark an extended resource as an accelerator.
var acceleratorNameParts = []string{"gpu", "/mig-", "/tpu", "/neuron", "/gaudi"}

// isAccelerator reports whether the resource is a GPU or a similar device, which makes up most of a node's price. Other extended resources,
// such as network interfaces, do not count.
func isAccelerator(name corev1.ResourceName) bool {
	isExtendedResource := strings.Contains(string(name), "/")
	if !isExtendedResource {
		return false
	}
	return slices.ContainsFunc(acceleratorNameParts, func(part string) bool { return strings.Contains(string(name), part) })
}

func (s *specialNodes) setNode(node *corev1.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.largeRetiring == nil {
		s.largeRetiring = sets.New[string]()
	}
	s.largeRetiring.Delete(node.Name)
	if isLargeRetiring(node) {
		s.largeRetiring.Insert(node.Name)
	}
	for name, amount := range node.Status.Allocatable {
		if amount.IsZero() || !isAccelerator(name) {
			continue
		}
		if !slices.Contains(s.accelerators, name) {
			s.accelerators = append(slices.Clip(s.accelerators), name)
		}
	}
}

func (s *specialNodes) deleteNode(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.largeRetiring.Delete(name)
}

func (s *specialNodes) hasLargeRetiring() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.largeRetiring) > 0
}

func (s *specialNodes) knownAccelerators() []corev1.ResourceName {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.accelerators
}
