package nodepoollease

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const (
	limit = fleetv1alpha1.AnnotationTakenOver
	// LiftPatch is the merge patch that lets Karpenter launch nodes for a NodePool.
	LiftPatch = `{"spec": {"limits": {"` + limit + `": null}}}`
)

// NodePools is their resource.
var NodePools = schema.GroupVersionResource{Group: "karpenter.sh", Version: "v1", Resource: "nodepools"}

// NewList returns an empty list of NodePools.
func NewList() *unstructured.UnstructuredList {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(NodePools.GroupVersion().WithKind("NodePoolList"))
	return list
}

// Blocked reports whether Karpenter is kept from launching nodes for a NodePool.
func Blocked(pool *unstructured.Unstructured) bool {
	_, found, _ := unstructured.NestedFieldNoCopy(pool.Object, "spec", "limits", limit)
	return found
}

// Taken reports whether a NodePool was taken over, and not given back since.
func Taken(pool *unstructured.Unstructured) bool {
	return Blocked(pool) || pool.GetAnnotations()[fleetv1alpha1.AnnotationTakenOver] != ""
}

// AllowDisruption removes the annotations with which Drover keeps Karpenter from disrupting a Node.
// A Node that is protected from Drover keeps them, as Karpenter knows only its own annotation.
func AllowDisruption(node metav1.Object) {
	annotations := node.GetAnnotations()
	if _, ours := annotations[fleetv1alpha1.AnnotationTakenOver]; !ours || annotations[podneeds.AnnotationNoScaleDown] == "true" {
		return
	}
	delete(annotations, fleetv1alpha1.AnnotationTakenOver)
	delete(annotations, eviction.AnnotationDoNotDisrupt)
	node.SetAnnotations(annotations)
}
