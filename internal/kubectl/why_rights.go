package kubectl

import (
	"context"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// This file reads the objects for the command why, as far as the rights of the user go.

// readForNamespace reads what explains the pods and workloads of a namespace. A kind that the user may not list in the whole cluster is
// listed in that namespace. Only the pods of the namespace are required.
func readForNamespace(ctx context.Context, reader client.Reader, namespace string) (*objects, error) {
	nothing := func(client.ObjectList) bool { return false }
	o, err := readSmallKinds(ctx, reader, append(droverKinds(), &kueue.WorkloadList{}), nothing)
	if err != nil {
		return nil, err
	}
	var refused []client.ObjectList
	for _, list := range append(droverKinds(), &kueue.WorkloadList{}) {
		if apierrors.IsForbidden(o.unread[kindOf(list)]) && !describesFleet(list) {
			refused = append(refused, list)
		}
	}
	local := &namespaceReader{Reader: reader, namespace: namespace}
	own, err := readObjects(ctx, local, refused)
	if err != nil {
		return nil, err
	}
	o.namespace = namespace
	o.unreadElsewhere = map[reflect.Type]error{}
	for kind, found := range own.found {
		o.setKind(kind, found)
		o.unreadElsewhere[kind] = o.unread[kind]
		delete(o.unread, kind)
	}
	o.readNamespace(ctx, reader, namespace)
	for kind := range o.partial {
		o.want(kind, inNamespace(namespace))
	}
	return o, o.readWanted(ctx, reader)
}

// readerOfGangs lists in one namespace if the user may read only its pods.
func (o *objects) readerOfGangs(reader client.Reader) client.Reader {
	if seesAll[*corev1.Pod](o) {
		return reader
	}
	return &namespaceReader{Reader: reader, namespace: o.namespace}
}

// readNamespace reads one Namespace. The answers only have fewer details without it, so an error is ignored.
func (o *objects) readNamespace(ctx context.Context, reader client.Reader, name string) {
	key := client.ObjectKey{Name: name}
	namespace := &corev1.Namespace{}
	if err := reader.Get(ctx, key, namespace); err == nil {
		o.setKind(reflect.TypeFor[*corev1.Namespace](), map[client.ObjectKey]client.Object{key: namespace})
	}
}

// describesFleet reports whether the objects of a kind are machines or offerings. These are not in the namespace of a workload.
func describesFleet(list client.ObjectList) bool {
	switch list.(type) {
	case *corev1.NodeList, *fleetv1alpha1.UpcomingNodeList, *fleetv1alpha1.AvailableCapacityList:
		return true
	}
	return false
}

// namespaceReader lists in one namespace. For a kind without namespaces, that makes no difference.
type namespaceReader struct {
	client.Reader
	namespace string
}

// List implements client.Reader.
func (r *namespaceReader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	return r.Reader.List(ctx, list, append(slices.Clone(opts), client.InNamespace(r.namespace))...)
}

// seesAll reports whether the user may list a kind in the whole cluster.
func seesAll[T client.Object](o *objects) bool {
	kind := reflect.TypeFor[T]()
	return o.unread[kind] == nil && o.unreadElsewhere[kind] == nil
}

// addRights names the kinds that the user may not read, or only in one namespace.
func (w *Why) addRights(o *objects) {
	if unread := o.forbidden(); len(unread) > 0 {
		w.add("rights", "You may not read %s. The output lacks them.", strings.Join(unread, ", "))
	}
	var names []string
	for kind := range o.unreadElsewhere {
		names = append(names, nameOf(kind))
	}
	if len(names) > 0 {
		slices.Sort(names)
		w.add("rights", "You may read %s in namespace %s, but not in the whole cluster. The output lacks the others.", strings.Join(names, ", "), o.namespace)
	}
}
