package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/drover-sh/drover/internal/base/optionalapi"
	"github.com/drover-sh/drover/internal/capacity/devices/devicetaints"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/read"
)

// +kubebuilder:rbac:groups=resource.k8s.io,resources=resourceclaims;resourceslices;deviceclasses;devicetaintrules,verbs=list;watch

// Indexes of the cache.
const (
	IndexPodNode   = "drover.rollup/node"
	indexSliceNode = "drover.rollup/slice-node"
)

// NoNode is the value of pending pods in IndexPodNode. It is not a valid node name.
const NoNode = "-"

// AddIndex indexes objects by a value, except those for which it is empty.
func AddIndex[T client.Object](ctx context.Context, mgr manager.Manager, kind T, field string, value func(T) string) error {
	err := mgr.GetFieldIndexer().IndexField(ctx, kind, field, func(o client.Object) []string {
		if v := value(o.(T)); v != "" {
			return []string{v}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("indexing %T by %s: %w", kind, field, err)
	}
	return nil
}

// NodeOf returns the value of a pod in IndexPodNode.
func NodeOf(pod *corev1.Pod) string { return cmp.Or(pod.Spec.NodeName, NoNode) }

// PodsOn returns the pods that are bound to a node. They are shared with the cache: read only.
func PodsOn(ctx context.Context, c client.Reader, node string) ([]*corev1.Pod, error) {
	var list corev1.PodList
	if err := c.List(ctx, &list, client.MatchingFields{IndexPodNode: node}, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing the pods on node %s: %w", node, err)
	}
	return read.Pointers(list.Items), nil
}

// Each calls visit for every object of a kind in the cache. It must not change them.
func Each(mgr manager.Manager, list client.ObjectList, visit func(client.Object)) {
	err := mgr.GetClient().List(context.Background(), list, client.UnsafeDisableDeepCopy)
	if err == nil {
		err = meta.EachListItem(list, func(obj runtime.Object) error {
			visit(obj.(client.Object))
			return nil
		})
	}
	if err != nil {
		mgr.GetLogger().Error(err, "Listing from the cache")
	}
}

// Devices reads the devices of pods and nodes from the manager's cache. The zero value is for a cluster without the API resource.k8s.io.
type Devices struct {
	demand.Devices
	Reader     client.Reader // nil without that API
	TaintRules *devicetaints.Cache
}

// NewDevices returns the Devices of a manager. It checks only once whether the cluster serves resource.k8s.io/v1. That API is built into
// Kubernetes, so no CRD can add it later.
func NewDevices(ctx context.Context, mgr manager.Manager) (Devices, error) {
	served, err := optionalapi.IsServed(mgr.GetRESTMapper(), resourcev1.SchemeGroupVersion.WithKind("ResourceSlice"))
	if err != nil || !served {
		return Devices{}, err
	}
	if err := AddIndex(ctx, mgr, &resourcev1.ResourceSlice{}, indexSliceNode,
		func(slice *resourcev1.ResourceSlice) string { return ptr.Deref(slice.Spec.NodeName, "") }); err != nil {
		return Devices{}, err
	}
	rules, err := devicetaints.New(mgr.GetConfig(), mgr.GetLogger().WithName("rollup"))
	if err != nil {
		return Devices{}, err
	}
	if err := mgr.Add(rules); err != nil {
		return Devices{}, fmt.Errorf("adding the cache of DeviceTaintRules: %w", err)
	}
	reader := mgr.GetClient()
	return Devices{Reader: reader, TaintRules: rules, Devices: demand.Devices{
		Claim: func(namespace, name string) (*resourcev1.ResourceClaim, error) {
			claim := &resourcev1.ResourceClaim{}
			return claim, reader.Get(context.Background(), client.ObjectKey{Namespace: namespace, Name: name}, claim)
		},
		Class: func(name string) (*resourcev1.DeviceClass, error) {
			class := &resourcev1.DeviceClass{}
			return class, reader.Get(context.Background(), client.ObjectKey{Name: name}, class)
		},
		Classes: read.Classes(reader),
	}}, nil
}

// Of returns the node with its devices.
func (d Devices) Of(ctx context.Context, node *corev1.Node) (*corev1.Node, error) {
	if d.Reader == nil {
		return node, nil
	}
	slices, slicesErr := d.SlicesOf(ctx, node.Name)
	classes, classesErr := d.Classes()
	if err := errors.Join(slicesErr, classesErr); err != nil {
		return nil, fmt.Errorf("reading the devices of node %s: %w", node.Name, err)
	}
	return demand.NodeWithDevices(node, slices, classes), nil
}

// SlicesOf returns the ResourceSlices of a node. They are shared with the cache: read only.
func (d Devices) SlicesOf(ctx context.Context, node string) ([]*resourcev1.ResourceSlice, error) {
	var list resourcev1.ResourceSliceList
	err := d.Reader.List(ctx, &list, client.MatchingFields{indexSliceNode: node}, client.UnsafeDisableDeepCopy)
	return read.Pointers(list.Items), err
}
