package drains

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/demand/clusterstate"
	"github.com/drover-sh/drover/internal/demand/read"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// indexTainted indexes nodes by whether they are being drained, or closed.
const indexTainted = "drover.rollup/tainted"

func taintedIndex(node *corev1.Node) string {
	if drain.Closed(node) {
		return "closed"
	}
	return strconv.FormatBool(drain.ReclaimOf(node) != "")
}

// indexAttached indexes VolumeAttachments by their node.
const indexAttached = "drover.rollup/attached"

// Indexes of pods: by their workload, and whether they are released.
const (
	indexWorkload = "drover.rollup/workload"
	indexReleased = "drover.rollup/released"
)

func workloadIndex(pod *corev1.Pod) string { return keyOf(eviction.WorkloadOf(pod)) }

func keyOf(w eviction.Workload) string { return w.Namespace + "/" + w.Kind + "/" + w.Name }

func releasedIndex(pod *corev1.Pod) string {
	if drain.Released(pod) {
		return "true"
	}
	return ""
}

// reclaimOf is drain.ReclaimOf for a node in the cache. It is empty if the node does not exist.
func reclaimOf(ctx context.Context, cache client.Reader, name string) string {
	var node corev1.Node
	if cache.Get(ctx, client.ObjectKey{Name: name}, &node, client.UnsafeDisableDeepCopy) != nil {
		return ""
	}
	return drain.ReclaimOf(&node)
}

// view implements drain.View with the manager's cache, for one step.
type view struct {
	ctx     context.Context
	cache   client.Reader
	devices operator.Devices
	inGang  func(*corev1.Pod) bool
	// refused are the pending pods that can use no node, so they keep none.
	refused sets.Set[types.UID]
	err     error // the first one
}

func (v *view) list(list client.ObjectList, opts ...client.ListOption) {
	if err := v.cache.List(v.ctx, list, append(opts, client.UnsafeDisableDeepCopy)...); err != nil {
		v.err = cmp.Or(v.err, fmt.Errorf("reading a %T: %w", list, err))
	}
}

func (v *view) Tainted() []*corev1.Node {
	var list corev1.NodeList
	v.list(&list, client.MatchingFields{indexTainted: "true"})
	return read.Pointers(list.Items)
}

// indexSteered is the index of nodes by drain.Steered.
const indexSteered = "drover.rollup/steered"

func steeredIndex(node *corev1.Node) string { return strconv.FormatBool(drain.Steered(node)) }

func (v *view) Steered() []*corev1.Node {
	var list corev1.NodeList
	v.list(&list, client.MatchingFields{indexSteered: "true"})
	return read.Pointers(list.Items)
}

func (v *view) Closed() []*corev1.Node {
	var list corev1.NodeList
	v.list(&list, client.MatchingFields{indexTainted: "closed"})
	return read.Pointers(list.Items)
}

func (v *view) Attached(node string) (names []string) {
	var list storagev1.VolumeAttachmentList
	v.list(&list, client.MatchingFields{indexAttached: node})
	for i := range list.Items {
		if name := list.Items[i].Spec.Source.PersistentVolumeName; name != nil {
			names = append(names, *name)
		}
	}
	return names
}

func (v *view) Node(name string) *corev1.Node {
	node := &corev1.Node{}
	if err := v.cache.Get(v.ctx, client.ObjectKey{Name: name}, node, client.UnsafeDisableDeepCopy); err != nil {
		v.err = cmp.Or(v.err, client.IgnoreNotFound(err))
		return nil
	}
	return node
}

func (v *view) Nodes() []*corev1.Node {
	var list corev1.NodeList
	v.list(&list)
	return read.Pointers(list.Items)
}

func (v *view) PodsOn(node string) []*corev1.Pod {
	pods, err := operator.PodsOn(v.ctx, v.cache, node)
	v.err = cmp.Or(v.err, err)
	for i := range pods {
		pods[i] = v.devices.WithDevices(pods[i])
	}
	return pods
}

func (v *view) Pending() []*corev1.Pod {
	return slices.DeleteFunc(v.PodsOn(operator.NoNode), func(pod *corev1.Pod) bool { return v.refused.Has(pod.UID) })
}

func (v *view) Released() []*corev1.Pod {
	var list corev1.PodList
	v.list(&list, client.MatchingFields{indexReleased: "true"})
	return read.Pointers(list.Items)
}

func (v *view) PodsOf(workload eviction.Workload) []*corev1.Pod {
	var list corev1.PodList
	v.list(&list, client.MatchingFields{indexWorkload: keyOf(workload)})
	return read.Pointers(list.Items)
}

func (v *view) Evictions() eviction.Cluster {
	return clusterstate.ForEvictions(v.ctx, v.cache, v.inGang, func(err error) { v.err = cmp.Or(v.err, err) })
}

func (v *view) WithDevices(node *corev1.Node) *corev1.Node {
	whole, err := v.devices.Of(v.ctx, node)
	v.err = cmp.Or(v.err, err)
	return cmp.Or(whole, node)
}

func (v *view) Fit() fit.Cluster {
	var daemons appsv1.DaemonSetList
	var volumes corev1.PersistentVolumeList
	var limits storagev1.CSINodeList
	for _, list := range []client.ObjectList{&daemons, &volumes, &limits} {
		v.list(list)
	}
	return fit.Cluster{Daemons: fit.DaemonsOf(daemons.Items, len(v.Nodes())), Devices: v.freeDevices()}.
		WithVolumes(volumes.Items, limits.Items).WithFeatures(v.Nodes())
}

// freeDevices returns a function for fit.Cluster.Devices; nil in a cluster without DeviceClasses.
func (v *view) freeDevices() func(*corev1.Node, []*corev1.Pod) fit.Devices {
	if v.devices.Reader == nil {
		return nil
	}
	classes, err := v.devices.Classes()
	v.err = cmp.Or(v.err, err, v.devices.TaintRules.Await(v.ctx))
	withRules := allocation.NewClasses(classes).WithRules(v.devices.TaintRules.Rules())
	return allocation.OfNodes(withRules, v.devices.Claim, func(node string) []*resourcev1.ResourceSlice {
		published, err := v.devices.SlicesOf(v.ctx, node)
		v.err = cmp.Or(v.err, err)
		return published
	})
}
