package karpenter

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	ctrlclient "sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// This file has all changes to the objects of a NodePool that is taken over, and their reversals.

// block keeps Karpenter from launching nodes for a NodePool, and records the time.
func block(pool *unstructured.Unstructured, now time.Time) error {
	pool.SetAnnotations(with(pool.GetAnnotations(), fleetv1alpha1.AnnotationTakenOver, now.UTC().Format(time.RFC3339)))
	return unstructured.SetNestedField(pool.Object, "-1", "spec", "limits", nodepool.LimitTakenOver)
}

func unblock(pool *unstructured.Unstructured) error {
	unstructured.RemoveNestedField(pool.Object, "metadata", "annotations", fleetv1alpha1.AnnotationTakenOver)
	return lift(pool)
}

// lift lets Karpenter launch nodes for a NodePool that stays taken over.
func lift(pool *unstructured.Unstructured) error {
	unstructured.RemoveNestedField(pool.Object, "spec", "limits", nodepool.LimitTakenOver)
	if limits, _, _ := unstructured.NestedMap(pool.Object, "spec", "limits"); len(limits) == 0 {
		unstructured.RemoveNestedField(pool.Object, "spec", "limits")
	}
	return nil
}

// marked reports whether a NodeClaim or Node is Drover's.
func marked(object *unstructured.Unstructured) bool {
	return label(object, fleetv1alpha1.LabelProvisioned) != ""
}

// mark makes a NodeClaim or Node Drover's, and keeps Karpenter from disrupting it. If the user has protected it already, it does not get
// AnnotationTakenOver, and so it is protected from Drover, too.
func mark(object metav1.Object) {
	object.SetLabels(with(object.GetLabels(), fleetv1alpha1.LabelProvisioned, "true"))
	if annotations := object.GetAnnotations(); annotations[eviction.AnnotationDoNotDisrupt] != "true" {
		object.SetAnnotations(with(with(annotations, eviction.AnnotationDoNotDisrupt, "true"), fleetv1alpha1.AnnotationTakenOver, "true"))
	}
}

func isDrovers(key, _ string) bool {
	return strings.HasPrefix(key, fleetv1alpha1.GroupVersion.Group+"/")
}

// unmark undoes mark, and removes the labels and annotations that Drover has added since.
func unmark(object *unstructured.Unstructured) error {
	nodepoollease.AllowDisruption(object)
	labels := object.GetLabels()
	annotations := object.GetAnnotations()
	maps.DeleteFunc(labels, isDrovers)
	maps.DeleteFunc(annotations, isDrovers)
	object.SetLabels(labels)
	object.SetAnnotations(annotations)
	return nil
}

// unmarkNode also ends a drain of the manager, which may not change the Node afterwards.
func unmarkNode(object *unstructured.Unstructured) (err error) {
	var node corev1.Node
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &node); err != nil {
		return err
	}
	drain.MarkUncordoned(&node)
	object.SetLabels(node.Labels)
	node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, func(t corev1.Taint) bool { return isDrovers(t.Key, t.Value) })
	if object.Object["spec"], err = runtime.DefaultUnstructuredConverter.ToUnstructured(&node.Spec); err != nil {
		return err
	}
	return unmark(object)
}

func with(m map[string]string, key, value string) map[string]string {
	if m == nil {
		m = map[string]string{}
	}
	m[key] = value
	return m
}

// patch writes what change does to a copy of an object. If the object is stale, nothing happens: the next pass has its new version.
func patch(ctx context.Context, client dynamic.Interface, resource schema.GroupVersionResource, object *unstructured.Unstructured,
	change func(*unstructured.Unstructured) error) error {
	_, err := tryPatch(ctx, client, resource, object, change)
	return err
}

// tryPatch is patch, and also reports whether the change was written.
func tryPatch(ctx context.Context, client dynamic.Interface, resource schema.GroupVersionResource, object *unstructured.Unstructured,
	change func(*unstructured.Unstructured) error) (bool, error) {
	var data []byte
	changed := object.DeepCopy()
	err := change(changed)
	if err == nil {
		data, err = ctrlclient.MergeFromWithOptions(object, ctrlclient.MergeFromWithOptimisticLock{}).Data(changed)
	}
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		_, err = client.Resource(resource).Patch(ctx, object.GetName(), types.MergePatchType, data, metav1.PatchOptions{})
	}
	if err != nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
		return false, fmt.Errorf("changing %s %s: %w", object.GetKind(), object.GetName(), err)
	}
	return err == nil, nil
}
