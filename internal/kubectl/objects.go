package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sort"
	"strings"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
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
	// order has the results of sorted.
	order map[reflect.Type][]client.Object
	// partial has the kinds that the command why reads in parts.
	partial map[reflect.Type]*partialKind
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
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	results := make([]chan error, len(kinds))
	for i, list := range kinds {
		results[i] = make(chan error, 1)
		group.Go(func() { results[i] <- reader.List(ctx, list, opts...) })
	}
	// The results are taken in order, so that the error does not depend on which answer comes first.
	for i, list := range kinds {
		err := <-results[i]
		if err != nil && (required(list) || !isUnavailable(err)) {
			return nil, fmt.Errorf("listing %s: %w", nameOf(kindOf(list)), err)
		}
		if err != nil {
			o.unread[kindOf(list)] = err
		} else if err := o.addList(list); err != nil {
			return nil, err
		}
	}
	return o, o.readTaintRules(ctx, reader)
}

// addList adds the items of a list, without copying them.
func (o *objects) addList(list client.ObjectList) error {
	kind := kindOf(list)
	found := o.found[kind]
	if len(found) == 0 {
		found = make(map[client.ObjectKey]client.Object, meta.LenList(list))
	}
	o.setKind(kind, found)
	err := meta.EachListItem(list, func(item runtime.Object) error {
		object := item.(client.Object)
		found[client.ObjectKeyFromObject(object)] = object
		return nil
	})
	if err != nil {
		return fmt.Errorf("listing %s: %w", nameOf(kind), err)
	}
	return nil
}

// setKind replaces all objects of a kind.
func (o *objects) setKind(kind reflect.Type, found map[client.ObjectKey]client.Object) {
	if found == nil {
		found = map[client.ObjectKey]client.Object{} // nil stands for a kind that was not read
	}
	o.found[kind] = found
	delete(o.order, kind)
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
	changed := *o
	changed.found = maps.Clone(o.found)
	changed.order = maps.Clone(o.order)
	replaceEach(&changed, change)
	return &changed
}

// replaceEach replaces each object of a kind by the result of change.
func replaceEach[T client.Object](o *objects, change func(T) T) {
	found := map[client.ObjectKey]client.Object{}
	each(o, func(object T) { found[client.ObjectKeyFromObject(object)] = change(object) })
	o.setKind(reflect.TypeFor[T](), found)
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
	return decoding.Plural(kind.Elem().Name())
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

// sorted returns the objects of a kind, sorted by namespace and name. Neither they nor the slice may be changed.
func (o *objects) sorted(kind reflect.Type) []client.Object {
	if sorted, known := o.order[kind]; known {
		return sorted
	}
	type entry struct {
		key    string
		object client.Object
	}
	entries := make([]entry, 0, len(o.found[kind]))
	for _, object := range o.found[kind] {
		entries = append(entries, entry{key: object.GetNamespace() + "/" + object.GetName(), object: object})
	}
	slices.SortFunc(entries, func(a, b entry) int { return strings.Compare(a.key, b.key) })
	sorted := make([]client.Object, len(entries))
	for i, e := range entries {
		sorted[i] = e.object
	}
	if o.order == nil {
		o.order = map[reflect.Type][]client.Object{}
	}
	o.order[kind] = sorted
	return sorted
}

// sortedIn is sorted for one namespace.
func (o *objects) sortedIn(kind reflect.Type, namespace string) []client.Object {
	o.want(kind, inNamespace(namespace))
	sorted := o.sorted(kind)
	first := sort.Search(len(sorted), func(i int) bool { return sorted[i].GetNamespace()+"/" >= namespace+"/" })
	rest := sorted[first:]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].GetNamespace() != namespace })]
}

// all returns the result of objects.sorted as a new, typed slice.
func all[T client.Object](o *objects) []T { return typed[T](o.sorted(reflect.TypeFor[T]())) }

// allIn is all for one namespace.
func allIn[T client.Object](o *objects, namespace string) []T {
	return typed[T](o.sortedIn(reflect.TypeFor[T](), namespace))
}

func typed[T client.Object](found []client.Object) []T {
	out := make([]T, len(found))
	for i, object := range found {
		out[i] = object.(T)
	}
	return out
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

// newJudge returns a judge that does not copy the offerings, the DeviceClasses or the pods of a namespace for each pod.
func (o *objects) newJudge(clock clock.PassiveClock) *demand.Judge {
	judge := read.Judge(o, metav1.NamespaceAll)
	judge.Clock = clock
	judge.Templates = sync.OnceValue(judge.Templates)
	judge.Devices.Classes = sync.OnceValues(judge.Devices.Classes)
	judge.Pods = func(namespace string) ([]*corev1.Pod, error) {
		return allIn[*corev1.Pod](o, namespace), o.listError(reflect.TypeFor[*corev1.Pod](), namespace)
	}
	judge.Devices.Pods = judge.Pods
	return judge
}

// listError returns why the objects of a kind in a namespace are unknown, or nil.
func (o *objects) listError(kind reflect.Type, namespace string) error {
	if namespace == o.namespace {
		return o.unread[kind]
	}
	return cmp.Or(o.unread[kind], o.unreadElsewhere[kind])
}

// Get implements client.Reader.
func (o *objects) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	kind := reflect.TypeOf(into)
	if err := o.unread[kind]; err != nil {
		return fmt.Errorf("%s were not read: %s", nameOf(kind), err.Error()) // not %w: the caller would take it for "not found"
	}
	o.want(kind, inNamespace(key.Namespace))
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
	var options client.ListOptions
	options.ApplyOptions(opts)
	if err := o.listError(kind, options.Namespace); err != nil {
		return err
	}
	o.want(kind, inNamespace(options.Namespace))
	found := o.sorted(kind)
	if options.Namespace != "" {
		found = o.sortedIn(kind, options.Namespace)
	}
	items := reflect.ValueOf(into).Elem().FieldByName("Items")
	items.Set(reflect.MakeSlice(items.Type(), len(found), len(found)))
	for i, object := range found {
		items.Index(i).Set(reflect.ValueOf(object).Elem())
	}
	return nil
}
