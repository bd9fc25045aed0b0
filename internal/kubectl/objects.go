package kubectl

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/devices/devicetaints"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/clusterstate"
	"github.com/drover-sh/drover/internal/demand/gangs"
	"github.com/drover-sh/drover/internal/demand/read"
)

// objects are copies of a cluster's objects. They implement client.Reader, which demand.Judge uses.
type objects struct {
	found map[reflect.Type]map[client.ObjectKey]client.Object
	// unread has the errors of kinds that could not be read.
	unread map[reflect.Type]error
	// unreadElsewhere has the errors of kinds that could be read only in namespace.
	unreadElsewhere map[reflect.Type]error
	namespace       string
	groups          demand.Groups
	taintRules      []*allocation.TaintRule
	// gangs is empty before readGangs.
	gangs *gangs.Tracker
	// otherNodePools is empty before readOtherNodePools.
	otherNodePools []string
	// waiting is read only for the command status.
	waiting *waitingCount
}

var _ client.Reader = &objects{}

// coreKinds are the kinds of Kubernetes on which demand depends. Only nodes and pods are required.
func coreKinds() []client.ObjectList {
	return []client.ObjectList{
		&corev1.NodeList{}, &corev1.PodList{}, &appsv1.DaemonSetList{}, &corev1.PersistentVolumeClaimList{}, &corev1.PersistentVolumeList{},
		&storagev1.StorageClassList{}, &policyv1.PodDisruptionBudgetList{}, &resourcev1.ResourceClaimList{}, &resourcev1.DeviceClassList{},
		&resourcev1.ResourceSliceList{},
	}
}

// readObjects lists all objects of the kinds.
func readObjects(ctx context.Context, reader client.Reader, kinds []client.ObjectList, opts ...client.ListOption) (*objects, error) {
	return readKinds(ctx, reader, kinds, isRequired, opts...)
}

// readKinds is readObjects for a caller that decides which kinds are required.
func readKinds(ctx context.Context, reader client.Reader, kinds []client.ObjectList, required func(client.ObjectList) bool,
	opts ...client.ListOption) (*objects, error) {
	opts = append(opts, client.UnsafeDisableDeepCopy)
	o := &objects{found: map[reflect.Type]map[client.ObjectKey]client.Object{}, unread: map[reflect.Type]error{}, gangs: gangs.NewTracker()}
	errs := make([]error, len(kinds))
	group, groupCtx := errgroup.WithContext(ctx)
	for i, list := range kinds {
		group.Go(func() error {
			errs[i] = reader.List(groupCtx, list, opts...)
			if err := errs[i]; err != nil && (required(list) || !isUnavailable(err)) {
				return fmt.Errorf("listing %s: %w", nameOf(kindOf(list)), err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	for i, list := range kinds {
		kind := kindOf(list)
		if errs[i] != nil {
			o.unread[kind] = errs[i]
			continue
		}
		found := map[client.ObjectKey]client.Object{}
		if err := meta.EachListItem(list, func(item runtime.Object) error {
			object := item.(client.Object)
			found[client.ObjectKeyFromObject(object)] = object
			return nil
		}); err != nil {
			return nil, fmt.Errorf("listing %s: %w", nameOf(kind), err)
		}
		o.found[kind] = found
	}
	return o, o.readTaintRules(ctx, reader)
}

// readTaintRules lists the DeviceTaintRules, if there are DeviceClasses.
func (o *objects) readTaintRules(ctx context.Context, reader client.Reader) (err error) {
	if len(all[*resourcev1.DeviceClass](o)) == 0 {
		return nil
	}
	o.taintRules, err = devicetaints.List(ctx, reader)
	if apierrors.IsForbidden(err) {
		o.unread[reflect.TypeFor[*allocation.TaintRule]()] = err
		return nil
	}
	return err
}

// readGroups lists the PodGroups, for the minimum sizes of gangs.
func (o *objects) readGroups(ctx context.Context, reader client.Reader) (err error) {
	type PodGroup struct{} // stands for the kind in all of its APIs
	if o.groups, err = read.Groups(ctx, reader); apierrors.IsForbidden(err) {
		o.groups = nil
		o.unread[reflect.TypeFor[*PodGroup]()] = err
		return nil
	}
	return err
}

// withPods returns a copy in which each pod is replaced by the result of change.
func (o *objects) withPods(change func(*corev1.Pod) *corev1.Pod) *objects {
	pods := map[client.ObjectKey]client.Object{}
	for _, pod := range all[*corev1.Pod](o) {
		pods[client.ObjectKeyFromObject(pod)] = change(pod)
	}
	changed := *o
	changed.found = maps.Clone(o.found)
	changed.found[reflect.TypeFor[*corev1.Pod]()] = pods
	return &changed
}

func isRequired(list client.ObjectList) bool {
	switch list.(type) {
	case *corev1.NodeList, *corev1.PodList:
		return true
	}
	return false
}

// isUnavailable reports whether the kind does not exist, or the user may not read it.
func isUnavailable(err error) bool {
	return apierrors.IsForbidden(err) || isAbsent(err)
}

// kindOf returns the pointer type of a list's items.
func kindOf(list client.ObjectList) reflect.Type {
	items, _ := reflect.TypeOf(list).Elem().FieldByName("Items")
	return reflect.PointerTo(items.Type.Elem())
}

func nameOf(kind reflect.Type) string {
	name := kind.Elem().Name()
	if strings.HasSuffix(name, "s") {
		return name + "es"
	}
	if stem, found := strings.CutSuffix(name, "y"); found {
		return stem + "ies"
	}
	return name + "s"
}

// installed reports whether the API server has Drover's kinds.
func (o *objects) installed() bool {
	kind := reflect.TypeFor[*fleetv1alpha1.CapacityRequest]()
	return o.found[kind] != nil || apierrors.IsForbidden(o.unread[kind])
}

// forbidden lists the kinds that the user may not read.
func (o *objects) forbidden() (names []string) {
	for kind, err := range o.unread {
		if apierrors.IsForbidden(err) {
			names = append(names, nameOf(kind))
		}
	}
	slices.Sort(names)
	return names
}

// sorted returns the objects of a kind, sorted by namespace and name. They are not copies, and must not be changed.
func (o *objects) sorted(kind reflect.Type) []client.Object {
	return slices.SortedFunc(maps.Values(o.found[kind]), func(a, b client.Object) int {
		return strings.Compare(a.GetNamespace()+"/"+a.GetName(), b.GetNamespace()+"/"+b.GetName())
	})
}

// all returns the result of objects.sorted as a typed slice.
func all[T client.Object](o *objects) []T {
	found := o.sorted(reflect.TypeFor[T]())
	out := make([]T, len(found))
	for i, object := range found {
		out[i] = object.(T)
	}
	return out
}

// allIn is all for one namespace.
func allIn[T client.Object](o *objects, namespace string) []T {
	return slices.DeleteFunc(all[T](o), func(object T) bool { return object.GetNamespace() != namespace })
}

// each calls do with all objects of a kind.
func each[T client.Object](o *objects, do func(T)) {
	for _, object := range all[T](o) {
		do(object)
	}
}

// newRollup returns a roll-up with all objects that were read, except Nodes and Pods. Each command adds those two kinds in its own way.
func (o *objects) newRollup() *podneeds.Rollup {
	rollup := podneeds.NewRollup()
	for _, kind := range clusterstate.Kinds {
		if kind.Type == reflect.TypeFor[*corev1.Node]() || kind.Type == reflect.TypeFor[*corev1.Pod]() {
			continue
		}
		for _, object := range o.sorted(kind.Type) {
			_ = kind.Upsert(rollup, object) // the manager also ignores an invalid object, and reports it in an event
		}
	}
	return rollup
}

// Get implements client.Reader.
func (o *objects) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	kind := reflect.TypeOf(into)
	if err := o.unread[kind]; err != nil {
		return fmt.Errorf("%s were not read: %s", nameOf(kind), err.Error()) // not %w: the caller would take it for "not found"
	}
	found := o.found[kind][key]
	if found == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: nameOf(kind)}, key.Name)
	}
	reflect.ValueOf(into).Elem().Set(reflect.ValueOf(found).Elem())
	return nil
}

// List implements client.Reader. It supports only the option InNamespace.
func (o *objects) List(_ context.Context, into client.ObjectList, opts ...client.ListOption) error {
	kind := kindOf(into)
	if err := o.unread[kind]; err != nil {
		return err
	}
	var options client.ListOptions
	options.ApplyOptions(opts)
	if err := o.unreadElsewhere[kind]; err != nil && options.Namespace != o.namespace {
		return err
	}
	items := reflect.ValueOf(into).Elem().FieldByName("Items")
	for key, object := range o.found[kind] {
		if options.Namespace == "" || options.Namespace == key.Namespace {
			items.Set(reflect.Append(items, reflect.ValueOf(object).Elem()))
		}
	}
	return nil
}
