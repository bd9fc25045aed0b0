package search

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/utils/lru"

	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

const (
	// maxClasses limits the memory. A class takes 48 bytes for each node, so all take 30 MB at 5,000 nodes.
	maxClasses = 128
	// scoreColumns is the number of Score plugins whose results hold for equal pods.
	scoreColumns = 6
	noColumn     = -1
)

// A class has the results for pods that are equal in all that the plugins with the reuse forEqualPods read.
type class struct {
	// results are by podindex.Node.ID.
	results   []nodeResults
	nodeCount int
}

// nodeResults are the results of a class for one generation of a node.
type nodeResults struct {
	generation int64
	// status is the result of the local filters, if isFiltered.
	status *fwk.Status
	// scores are not normalized. A column is valid if isScored.
	scores     [scoreColumns]int32
	isScored   [scoreColumns]bool
	isFiltered bool
}

// resultsFor returns the results for the node as it is now.
func (c *class) resultsFor(n *podindex.Node) *nodeResults {
	r := &c.results[n.ID]
	if r.generation != n.Generation {
		*r = nodeResults{generation: n.Generation}
	}
	return r
}

func (c *class) grow(cluster *podindex.Cluster) {
	c.results = append(c.results, make([]nodeResults, cluster.IDLimit()-len(c.results))...)
}

func (c *class) forget() { clear(c.results) }

// setNodeCount drops the scores of ImageLocality if the number of nodes has changed. The plugin rates an image by its share of the nodes.
func (c *class) setNodeCount(count, imageColumn int) {
	if count != c.nodeCount && imageColumn != noColumn {
		for i := range c.results {
			c.results[i].isScored[imageColumn] = false
		}
	}
	c.nodeCount = count
}

// classes has the classes of the most recent pods of a profile.
type classes struct {
	byKey *lru.Cache
	// evicted is the class that the cache has dropped last. The next new class takes its memory.
	evicted *class
	// blank is for pods whose results are not kept.
	blank       class
	imageColumn int
}

func newClasses(imageColumn int) *classes {
	c := &classes{imageColumn: imageColumn}
	c.byKey = lru.NewWithEvictionFunc(maxClasses, func(_ lru.Key, evicted any) { c.evicted = evicted.(*class) })
	return c
}

// of returns the pod's class, with room for all nodes of the cluster.
func (c *classes) of(pod *corev1.Pod, cluster *podindex.Cluster) *class {
	found := c.findOrAdd(classKey(pod))
	found.grow(cluster)
	found.setNodeCount(len(cluster.Nodes()), c.imageColumn)
	return found
}

// blankFor returns a class without results for these nodes. It is not valid for other nodes.
func (c *classes) blankFor(nodes []*podindex.Node, cluster *podindex.Cluster) *class {
	c.blank.grow(cluster)
	for _, n := range nodes {
		c.blank.results[n.ID] = nodeResults{}
	}
	return &c.blank
}

func (c *classes) findOrAdd(key string) *class {
	if found, ok := c.byKey.Get(key); ok {
		return found.(*class)
	}
	added := &class{}
	if c.evicted != nil {
		added.results = c.evicted.results[:0]
		c.evicted = nil
	}
	c.byKey.Add(key, added)
	return added
}

// classKey returns the pod's spec without the fields that differ between the pods of a workload, or between similar workloads, and that no
// reused plugin reads. A field that Kubernetes adds later thus tells pods apart.
func classKey(pod *corev1.Pod) string {
	spec := pod.Spec
	spec.Hostname = ""
	spec.HostnameOverride = nil
	spec.Subdomain = ""
	spec.ServiceAccountName = ""
	spec.DeprecatedServiceAccount = ""
	spec.TopologySpreadConstraints = nil
	spec.Affinity = &corev1.Affinity{}
	if pod.Spec.Affinity != nil {
		spec.Affinity.NodeAffinity = pod.Spec.Affinity.NodeAffinity
	}
	spec.Volumes = nil
	for i := range pod.Spec.Volumes {
		if image := pod.Spec.Volumes[i].Image; image != nil { // ImageLocality reads it
			spec.Volumes = append(spec.Volumes, corev1.Volume{VolumeSource: corev1.VolumeSource{Image: image}})
		}
	}
	spec.InitContainers = withoutCommandAndEnv(spec.InitContainers)
	spec.Containers = withoutCommandAndEnv(spec.Containers)
	key, _ := spec.Marshal() // the generated code returns no errors
	return string(key)
}

// withoutCommandAndEnv returns copies of the containers without their names, commands, environment and mounts.
func withoutCommandAndEnv(containers []corev1.Container) []corev1.Container {
	containers = slices.Clone(containers)
	for i := range containers {
		c := &containers[i]
		c.Name = ""
		c.Command = nil
		c.Args = nil
		c.Env = nil
		c.EnvFrom = nil
		c.VolumeMounts = nil
	}
	return containers
}
