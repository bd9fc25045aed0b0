package podindex

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	fwk "k8s.io/kube-scheduler/framework"
)

// View is the part of the snapshot that a plugin has read in PreFilter or PreScore.
//
// The nodes outside of it have no pod that counts for the plugin. So Filter and Score have one result for all of these nodes that are in the
// same group of View.Grouping.
type View struct {
	cluster *Cluster
	// stamp is 0 until the plugin has used the view in this cycle.
	stamp uint64
	// isTooLarge is true if the view lacks pods, because a selection has so many that a scan of the snapshot is quicker.
	isTooLarge bool
	nodes      []fwk.NodeInfo
	// partial is by Node.ID.
	partial []partialNode
	// topologyKeys are the labels of nodes that the plugin reads.
	topologyKeys []string
}

// View returns the last view of the in-tree plugin with this name. It is nil if the plugin has used none in this cycle.
func (c *Cluster) View(plugin string) *View {
	v := c.views[plugin]
	if v == nil || v.stamp == 0 || v.isTooLarge {
		return nil
	}
	return v
}

// Has reports whether the node is in the view.
func (v *View) Has(n *Node) bool { return v.partial[n.ID].NodeInfo != nil }

// Info returns the node with only the pods that can count for the plugin.
func (v *View) Info(n *Node) fwk.NodeInfo {
	if v.Has(n) {
		return &v.partial[n.ID]
	}
	return &partialNode{NodeInfo: n.Info}
}

// Grouping groups the nodes by the labels that the plugin reads.
func (v *View) Grouping() *Grouping { return v.cluster.grouping(v.topologyKeys, nil) }

// newView returns an empty view, which replaces the plugin's last one.
func (c *Cluster) newView(plugin string) *View {
	v := c.views[plugin]
	if v == nil {
		v = &View{cluster: c}
		c.views[plugin] = v
	}
	v.clear()
	v.partial = append(v.partial, make([]partialNode, c.idLimit-len(v.partial))...)
	c.pods.stamp++
	v.stamp = c.pods.stamp
	return v
}

func (v *View) clear() {
	for _, info := range v.nodes {
		partial := info.(*partialNode)
		clear(partial.pods)
		*partial = partialNode{pods: partial.pods[:0]}
	}
	v.nodes = v.nodes[:0]
	v.topologyKeys = v.topologyKeys[:0]
	v.stamp = 0
	v.isTooLarge = false
}

func (v *View) addTopologyKey(key string) {
	if i, found := slices.BinarySearch(v.topologyKeys, key); !found {
		v.topologyKeys = slices.Insert(v.topologyKeys, i, key)
	}
}

// A view is too large if a selection has more than alwaysSmall pods, and more than one in maxShare of all pods. To add a pod takes about
// as long as the plugin needs to read it.
const (
	alwaysSmall = 1000
	maxShare    = 3
)

// addSelected adds at least the selected pods.
func (v *View) addSelected(s selection) {
	buckets, size := s.smallestCover(func(b bucket) int { return v.cluster.podsWith(b).Len() })
	if size > max(alwaysSmall, v.cluster.pods.count/maxShare) {
		v.isTooLarge = true
		return
	}
	for _, b := range buckets {
		for p := range v.cluster.podsWith(b) {
			v.addPod(p)
		}
	}
}

// addAnyOf adds one of the pods, if there is one.
func (v *View) addAnyOf(pods sets.Set[*boundPod]) {
	for p := range pods {
		v.addPod(p)
		return
	}
}

func (v *View) addPod(p *boundPod) {
	if p.shownIn == v.stamp {
		return
	}
	p.shownIn = v.stamp
	partial := v.addNode(p.node)
	partial.pods = append(partial.pods, p.info)
}

// addNode adds a node without its pods.
func (v *View) addNode(n *Node) *partialNode {
	partial := &v.partial[n.ID]
	if partial.NodeInfo == nil {
		partial.NodeInfo = n.Info
		v.nodes = append(v.nodes, partial)
	}
	return partial
}

// partialNode is a node with only some of its pods. All its lists of pods are the same: a pod without the terms of a list adds nothing to
// what a plugin counts in that list.
type partialNode struct {
	fwk.NodeInfo
	pods []fwk.PodInfo
}

func (n *partialNode) GetPods() []fwk.PodInfo                                      { return n.pods }
func (n *partialNode) GetPodsWithAffinity() []fwk.PodInfo                          { return n.pods }
func (n *partialNode) GetPodsWithRequiredAntiAffinity() []fwk.PodInfo              { return n.pods }
func (n *partialNode) GetPodsWithRequiredNonHostScopedAntiAffinity() []fwk.PodInfo { return n.pods }
