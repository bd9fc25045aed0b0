package kubectl

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// This file lets the command why read only what its answer needs. Of a kind with more objects than one page, it reads parts. Code that
// explains something calls want for the objects that it looks at. If they were not read, the command reads them, and explains again.

// workloadKinds are the kinds that grow with the workloads of a cluster. All have namespaces.
func workloadKinds() []client.ObjectList {
	return []client.ObjectList{&corev1.PodList{}, &fleetv1alpha1.CapacityRequestList{}, &kueue.WorkloadList{}, &corev1.PersistentVolumeClaimList{},
		&resourcev1.ResourceClaimList{}, &policyv1.PodDisruptionBudgetList{}, &corev1.ResourceQuotaList{}}
}

// newWorkloadList returns nil if the kind is none of workloadKinds.
func newWorkloadList(kind reflect.Type) client.ObjectList {
	for _, list := range workloadKinds() {
		if kindOf(list) == kind {
			return list
		}
	}
	return nil
}

// selection selects objects. The zero value selects all.
type selection struct {
	namespace string
	// field and value are a field selector, unless field is empty.
	field, value string
	// app is a value of labelApp.
	app string
}

const labelApp = "app.kubernetes.io/name"

func inNamespace(namespace string) selection { return selection{namespace: namespace} }

func named(namespace, name string) selection {
	return selection{namespace: namespace, field: "metadata.name", value: name}
}

// onNode selects pods. Without a name, it selects those that have no node.
func onNode(name string) selection { return selection{field: "spec.nodeName", value: name} }

func (s selection) options() []client.ListOption {
	options := []client.ListOption{client.InNamespace(s.namespace)}
	if s.field != "" {
		options = append(options, client.MatchingFields{s.field: s.value})
	}
	if s.app != "" {
		options = append(options, client.MatchingLabels{labelApp: s.app})
	}
	return options
}

// partialKind is a kind of which only some objects were read.
type partialKind struct {
	read, wanted sets.Set[selection]
}

// want notes that an answer depends on some objects of a kind.
func want[T client.Object](o *objects, s selection) { o.want(reflect.TypeFor[T](), s) }

func (o *objects) want(kind reflect.Type, s selection) {
	if p := o.partial[kind]; p != nil && !p.read.HasAny(s, inNamespace(s.namespace)) {
		p.wanted.Insert(s)
	}
}

// wantAllPods is for an answer that depends on the room of all nodes, which the claims of pods take, too.
func (o *objects) wantAllPods() {
	want[*corev1.Pod](o, selection{})
	want[*corev1.PersistentVolumeClaim](o, selection{})
	want[*resourcev1.ResourceClaim](o, selection{})
}

// wantAllDemand is for an answer that depends on the roll-up of all namespaces.
func (o *objects) wantAllDemand() {
	o.wantAllPods()
	want[*fleetv1alpha1.CapacityRequest](o, selection{})
	want[*corev1.ResourceQuota](o, selection{})
}

// countsAllDemand reports whether the roll-up has the pods of all namespaces, as far as the user may read them.
func (o *objects) countsAllDemand() bool {
	return o.partial[reflect.TypeFor[*corev1.Pod]()] == nil && o.partial[reflect.TypeFor[*fleetv1alpha1.CapacityRequest]()] == nil
}

// isIncomplete reports whether objects are wanted that were not read.
func (o *objects) isIncomplete() bool {
	for _, p := range o.partial {
		if p.wanted.Len() > 0 {
			return true
		}
	}
	return false
}

// firstPageReader lists only the first page of workloadKinds.
type firstPageReader struct{ client.Reader }

// List implements client.Reader.
func (r firstPageReader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if newWorkloadList(kindOf(list)) != nil {
		opts = append(slices.Clip(opts), client.Limit(pageSize))
	}
	return r.Reader.List(ctx, list, opts...)
}

// readSmallKinds is readKinds, but leaves those workloadKinds empty that have more than one page.
func readSmallKinds(ctx context.Context, reader client.Reader, kinds []client.ObjectList, required func(client.ObjectList) bool) (*objects, error) {
	o, err := readKinds(ctx, firstPageReader{Reader: reader}, kinds, required)
	if err != nil {
		return nil, err
	}
	o.partial = map[reflect.Type]*partialKind{}
	for _, list := range kinds {
		if list.GetContinue() != "" {
			o.partial[kindOf(list)] = &partialKind{read: sets.New[selection](), wanted: sets.New[selection]()}
			o.setKind(kindOf(list), nil)
		}
	}
	return o, nil
}

const (
	// maxSelections is the number of lists of a kind from which one list of all its objects is cheaper.
	maxSelections = 250
	parallelLists = 16
)

// readWanted adds the objects that are wanted.
func (o *objects) readWanted(ctx context.Context, reader client.Reader) error {
	var lists []client.ObjectList
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(parallelLists)
	for kind, p := range o.partial {
		if p.wanted.Has(selection{}) || p.wanted.Len() > maxSelections {
			p.wanted = sets.New(selection{})
			delete(o.partial, kind)
			o.setKind(kind, nil)
		}
		for s := range p.wanted {
			list := newWorkloadList(kind)
			lists = append(lists, list)
			group.Go(func() error {
				if err := reader.List(groupCtx, list, s.options()...); err != nil {
					return fmt.Errorf("listing %s: %w", nameOf(kind), err)
				}
				return nil
			})
		}
		p.read = p.read.Union(p.wanted)
		p.wanted.Clear()
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for _, list := range lists {
		if err := o.addList(list); err != nil {
			return err
		}
	}
	return nil
}
