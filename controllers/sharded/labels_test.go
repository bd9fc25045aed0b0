package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlhandler "sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// The operator generates a password whenever the labels of a parent change. Neither labelling nor a handoff may look like that.
func TestAnOperatorThatHashesItsLabelsSeesNoChange(t *testing.T) {
	w := newOperatorWorld(t, nil)
	createGroup := w.Delete()
	var inputs journal
	w.build = func(p *participant) error {
		note := func(where string, o client.Object) {
			if o.GetNamespace() == w.Namespace {
				inputs.add(fmt.Sprintf("%s on %s: %s has %#v", where, p.name, o.GetName(), o.GetLabels()))
			}
		}
		inEvents := predicate.NewPredicateFuncs(func(o client.Object) bool {
			note("event", o)
			return true
		})
		return ctrl.NewControllerManagedBy(p.mgr).For(&corev1.ConfigMap{}).Watches(&corev1.ConfigMap{}, ctrlhandler.Funcs{}).WithEventFilter(inEvents).
			Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
				var parent corev1.ConfigMap
				err := p.mgr.GetClient().Get(ctx, req.NamespacedName, &parent)
				note("reconcile", &parent)
				return reconcile.Result{}, err
			}))
	}
	a := w.join("a", nil)
	parent := &corev1.ConfigMap{ObjectMeta: w.named("parent")}
	w.must(w.Client.Create(t.Context(), parent))
	inputs.await(t, "reconcile on a: parent")
	createGroup()
	w.shared(a)
	b := w.join("b", nil)
	w.shared(a, b)
	parent.Labels = labelsOf(w.firstOf("b"))
	w.must(w.Client.Update(t.Context(), parent))
	inputs.await(t, "reconcile on b: parent")
	if changed := inputs.count("parent has") - inputs.count("parent has map[string]string(nil)"); changed > 0 {
		t.Errorf("the operator has seen %q", inputs.matching())
	}
}

// clientsetOf builds a client of the operator's own.
func (p *participant) clientsetOf(contentType string) kubernetes.Interface {
	config := rest.CopyConfig(p.mgr.GetConfig())
	config.ContentType = contentType
	clientset, err := kubernetes.NewForConfig(config)
	p.must(err)
	return clientset
}

// readsOf returns the ways in which an operator can get an existing parent.
func readsOf(p *participant, key client.ObjectKey) map[string]func(context.Context) (metav1.Object, error) {
	c := p.mgr.GetClient()
	get := func(from client.Reader, obj client.Object) func(context.Context) (metav1.Object, error) {
		obj.GetObjectKind().SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMap"))
		return func(ctx context.Context) (metav1.Object, error) { return obj, from.Get(ctx, key, obj) }
	}
	reads := map[string]func(context.Context) (metav1.Object, error){
		"get":          get(c, &corev1.ConfigMap{}),
		"metadata":     get(c, &metav1.PartialObjectMetadata{}),
		"unstructured": get(c, &unstructured.Unstructured{}),
		"API reader":   get(p.mgr.GetAPIReader(), &corev1.ConfigMap{}),
		"list": func(ctx context.Context) (metav1.Object, error) {
			var list corev1.ConfigMapList
			if err := c.List(ctx, &list, client.MatchingLabels{"name": key.Name}); err != nil || len(list.Items) != 1 {
				return nil, errors.Join(err, fmt.Errorf("%d objects", len(list.Items)))
			}
			return &list.Items[0], nil
		},
		"patch": func(ctx context.Context) (metav1.Object, error) {
			obj := &corev1.ConfigMap{ObjectMeta: p.named(key.Name)}
			return obj, c.Patch(ctx, obj, client.RawPatch(types.MergePatchType, []byte(`{}`)))
		},
		"update": func(ctx context.Context) (metav1.Object, error) {
			obj := &corev1.ConfigMap{ObjectMeta: p.named(key.Name)}
			obj.Labels = map[string]string{"name": key.Name}
			return obj, c.Update(ctx, obj)
		},
		"apply": func(ctx context.Context) (metav1.Object, error) {
			config := corev1apply.ConfigMap(key.Name, key.Namespace)
			err := c.Apply(ctx, config, client.FieldOwner("test"))
			return &metav1.ObjectMeta{Labels: config.Labels}, err
		},
	}
	for _, contentType := range []string{runtime.ContentTypeJSON, runtime.ContentTypeProtobuf} {
		own := p.clientsetOf(contentType).CoreV1().ConfigMaps(key.Namespace)
		byName := metav1.ListOptions{LabelSelector: "name=" + key.Name}
		reads["own get, "+contentType] = func(ctx context.Context) (metav1.Object, error) { return own.Get(ctx, key.Name, metav1.GetOptions{}) }
		reads["own list, "+contentType] = func(ctx context.Context) (metav1.Object, error) {
			list, err := own.List(ctx, byName)
			if err != nil {
				return nil, err
			}
			return &list.Items[0], nil
		}
		reads["own watch, "+contentType] = func(ctx context.Context) (metav1.Object, error) {
			events, err := own.Watch(ctx, byName)
			if err != nil {
				return nil, err
			}
			defer events.Stop()
			return (<-events.ResultChan()).Object.(*corev1.ConfigMap), nil
		}
	}
	return reads
}

// The API server of this test has no policy that keeps the labels, like one before Kubernetes 1.36.
func TestNoClientSeesOrRemovesTheLabels(t *testing.T) {
	w := newOperatorWorld(t, nil)
	w.build = buildNothing
	a := w.join("a", nil)
	b := w.join("b", nil)
	w.shared(a, b)
	for _, owner := range []string{"a", "b"} {
		want := map[string]string{"name": "of-" + owner}
		parent := &corev1.ConfigMap{ObjectMeta: w.named(want["name"])}
		parent.Labels = labels.Merge(want, labelsOf(w.firstOf(owner)))
		w.must(w.Client.Create(t.Context(), parent))
		w.shared(a, b)
		reads := readsOf(a, client.ObjectKeyFromObject(parent))
		for _, how := range slices.Sorted(maps.Keys(reads)) {
			got, err := reads[how](t.Context())
			if err != nil {
				t.Errorf("%s of %s: %v", how, parent.Name, err)
			} else if !maps.Equal(got.GetLabels(), want) {
				t.Errorf("%s of %s has the labels %v", how, parent.Name, got.GetLabels())
			}
		}
		w.restsIn(parent, w.firstOf(owner))
	}
}
