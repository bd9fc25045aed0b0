package plannednodes

import (
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// unmovableCache remembers the results of hasUnmovablePod. Without it, Score would read all pods of hundreds of nodes for each pod of a
// Job, which takes longer than the rest of the scheduling cycle. The zero value is ready to use, and is safe for concurrent use.
//
// A result depends on the node's pods, and on the eviction weights of their namespaces. A change of the pods gives the node a new
// nodeVersion. A change of a weight empties the cache.
type unmovableCache struct {
	mu      sync.RWMutex
	results map[nodeVersion]bool
}

// maxCachedResults is the size at which the cache is emptied, which removes the results for deleted nodes and for old versions of nodes.
// It is ten times the number of nodes that Kubernetes supports, and takes about 2 MB.
const maxCachedResults = 50_000

// nodeVersion identifies a node together with its pods.
type nodeVersion struct {
	// generation changes whenever the node or one of its pods changes in the scheduler's cache. No two nodes ever have the same generation.
	generation int64
	// podCount also changes when the scheduler tentatively adds the members of an in-tree PodGroup, which keeps the generation.
	podCount int
}

// hasUnmovablePod reports whether an unmovable pod runs on the node.
func (c *unmovableCache) hasUnmovablePod(nodeInfo fwk.NodeInfo, cluster eviction.Cluster) bool {
	version := nodeVersion{generation: nodeInfo.GetGeneration(), podCount: len(nodeInfo.GetPods())}
	c.mu.RLock()
	result, cached := c.results[version]
	c.mu.RUnlock()
	if cached {
		return result
	}
	if slices.ContainsFunc(nodeInfo.GetPods(), isGroupMember) {
		// The member may be tentative. The scheduler can then replace it with another pod, and the node would have the same nodeVersion.
		return hasUnmovablePod(nodeInfo, cluster)
	}

	// Compute the result under the lock, so that a result for an old weight cannot be stored after setNamespace has emptied the cache.
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.results == nil || len(c.results) >= maxCachedResults {
		c.results = map[nodeVersion]bool{}
	}
	result = hasUnmovablePod(nodeInfo, cluster)
	c.results[version] = result
	return result
}

func isGroupMember(podInfo fwk.PodInfo) bool { return podInfo.GetPod().Spec.SchedulingGroup != nil }

// setNamespace handles a new or changed namespace. For a new namespace, oldNamespace is nil.
func (c *unmovableCache) setNamespace(oldNamespace, newNamespace *corev1.Namespace) {
	if evictionWeightOf(oldNamespace) == evictionWeightOf(newNamespace) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.results = nil
}

func (c *unmovableCache) deleteNamespace(namespace *corev1.Namespace) { c.setNamespace(namespace, nil) }

// evictionWeightOf returns the text of the namespace's eviction weight. It is empty if the namespace has none, or is nil.
func evictionWeightOf(namespace *corev1.Namespace) string {
	if namespace == nil {
		return ""
	}
	return namespace.Annotations[fleetv1alpha1.AnnotationEvictionWeight]
}
