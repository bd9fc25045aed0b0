package plannednodes

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/labels"
	resourceinformers "k8s.io/client-go/informers/resource/v1"
	corelisters "k8s.io/client-go/listers/core/v1"
	resourcelisters "k8s.io/client-go/listers/resource/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/demand"
)

// sliceIndex is the name of the index of ResourceSlices by the name of their node.
const sliceIndex = "drover.sh/slices-of-node"

func sliceIndexFunc(obj any) ([]string, error) {
	return []string{ptr.Deref(obj.(*resourcev1.ResourceSlice).Spec.NodeName, "")}, nil
}

// watchDevices makes the plugin count the devices in ResourceSlices as resources of their node. A node that was launched for its devices
// only counts as ready once those devices are published.
func (p *PlannedNodes) watchDevices(resources resourceinformers.Interface) error {
	sliceInformer := resources.ResourceSlices().Informer()
	classLister := resources.DeviceClasses().Lister()
	sliceIndexer := sliceInformer.GetIndexer()
	// The plugin instance of another scheduler profile may already have added the index.
	if sliceIndexer.GetIndexers()[sliceIndex] == nil {
		if err := sliceInformer.AddIndexers(cache.Indexers{sliceIndex: sliceIndexFunc}); err != nil {
			return fmt.Errorf("indexing ResourceSlices: %w", err)
		}
	}
	p.plans.withDevices = func(node *corev1.Node) *corev1.Node {
		return nodeWithDevices(node, sliceIndexer, classLister)
	}
	ignoreDeletion := func(*resourcev1.ResourceSlice) {}
	if _, err := sliceInformer.AddEventHandler(newEventHandler(p.setResourceSlice, ignoreDeletion)); err != nil {
		return fmt.Errorf("watching ResourceSlices: %w", err)
	}
	if _, err := resources.ResourceClaims().Informer().AddEventHandler(newEventHandler(p.setClaim, p.deleteClaim)); err != nil {
		return fmt.Errorf("watching ResourceClaims: %w", err)
	}
	return nil
}

// setClaim handles a new or changed ResourceClaim. Its devices become free some time after its pod has ended.
func (p *PlannedNodes) setClaim(oldClaim, newClaim *resourcev1.ResourceClaim) {
	if oldClaim != nil && newClaim.Status.Allocation == nil {
		p.deleteClaim(oldClaim)
	}
}

func (p *PlannedNodes) deleteClaim(claim *resourcev1.ResourceClaim) {
	if claim.Status.Allocation != nil {
		p.plans.clusterChanged()
	}
}

// setResourceSlice handles a new or changed ResourceSlice like a change of its Node.
func (p *PlannedNodes) setResourceSlice(_, slice *resourcev1.ResourceSlice) {
	node, err := corelisters.NewNodeLister(p.nodes).Get(ptr.Deref(slice.Spec.NodeName, ""))
	if err == nil {
		p.plans.setNode(node, p.clock.Now())
	}
}

// nodeWithDevices returns the node with the devices of its ResourceSlices added to its allocatable resources. It returns the node unchanged
// if it has no slices, or if the caches cannot be read.
func nodeWithDevices(node *corev1.Node, sliceIndexer cache.Indexer, classLister resourcelisters.DeviceClassLister) *corev1.Node {
	objs, err := sliceIndexer.ByIndex(sliceIndex, node.Name)
	if err != nil || len(objs) == 0 {
		return node
	}
	classes, err := classLister.List(labels.Everything())
	if err != nil {
		return node
	}
	slices := make([]*resourcev1.ResourceSlice, len(objs))
	for i := range objs {
		slices[i] = objs[i].(*resourcev1.ResourceSlice)
	}
	return demand.NodeWithDevices(node, slices, classes)
}
