package integration

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// fleetWatch records each change of the autoscaler's machines and of a namespace's pods, so a test also sees what was undone
// later. With the simulated provider, a Node has the name of its UpcomingNode.
type fleetWatch struct {
	ns string

	mu sync.Mutex
	// launched are the machines that have had an UpcomingNode or a Node.
	launched sets.Set[string]
	// registered are the machines that have had a Node.
	registered sets.Set[string]
	// disrupted are the machines that have failed, or whose Node was cordoned, tainted for a drain, or deleted.
	disrupted sets.Set[string]
	// deleted are the machines whose Node was deleted.
	deleted sets.Set[string]
	// ended are the names of the pods that were evicted or deleted.
	ended sets.Set[string]
}

func watchFleet(t *testing.T, ns string) *fleetWatch {
	t.Helper()
	w := &fleetWatch{ns: ns, launched: sets.New[string](), registered: sets.New[string](), disrupted: sets.New[string](),
		deleted: sets.New[string](), ended: sets.New[string]()}
	follow(t, cache.Options{Scheme: env.client.Scheme()}, toolscache.ResourceEventHandlerFuncs{
		AddFunc:    func(o any) { w.see(o, false) },
		UpdateFunc: func(_, o any) { w.see(o, false) },
		DeleteFunc: func(o any) { w.see(o, true) },
	}, &corev1.Node{}, &fleetv1alpha1.UpcomingNode{}, &corev1.Pod{})
	return w
}

func (w *fleetWatch) see(object any, deleted bool) {
	if last, ok := object.(toolscache.DeletedFinalStateUnknown); ok {
		object = last.Obj
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch o := object.(type) {
	case *fleetv1alpha1.UpcomingNode:
		w.launched.Insert(o.Name)
		if o.Status.Phase == fleetv1alpha1.UpcomingNodeFailed {
			w.disrupted.Insert(o.Name)
		}
	case *corev1.Node:
		if o.Labels["static"] != "" {
			return
		}
		w.launched.Insert(o.Name)
		w.registered.Insert(o.Name)
		reclaiming := slices.ContainsFunc(o.Spec.Taints, func(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintReclaiming })
		if deleted || reclaiming || o.Spec.Unschedulable {
			w.disrupted.Insert(o.Name)
		}
		if deleted {
			w.deleted.Insert(o.Name)
		}
	case *corev1.Pod:
		if o.Namespace == w.ns && (deleted || o.DeletionTimestamp != nil) {
			w.ended.Insert(o.Name)
		}
	}
}

// expect takes the pods that run, and those that the test has deleted. It fails the test unless only the nodes of these pods were
// launched, only the deleted pods have ended, and only their nodes were drained and deleted.
func (w *fleetWatch) expect(t *testing.T, running, removed []corev1.Pod) {
	t.Helper()
	nodes := sets.KeySet(hostsOf(slices.Concat(running, removed)))
	reclaimed := sets.KeySet(hostsOf(removed))
	ended := sets.New[string]()
	for _, p := range removed {
		ended.Insert(p.Name)
	}
	eventually(t, "the watches have seen the expected changes", func(context.Context) (bool, string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.registered.IsSuperset(nodes) && w.deleted.IsSuperset(reclaimed) && w.ended.IsSuperset(ended),
			fmt.Sprintf("nodes %v, deleted nodes %v, ended pods %v", sets.List(w.registered), sets.List(w.deleted), sets.List(w.ended))
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	for what, unexpected := range map[string]sets.Set[string]{
		"machines were launched that no pod needs":  w.launched.Difference(nodes),
		"machines in use were drained or have gone": w.disrupted.Difference(reclaimed),
		"pods were evicted or deleted":              w.ended.Difference(ended),
	} {
		if len(unexpected) > 0 {
			t.Errorf("%s: %v", what, sets.List(unexpected))
		}
	}
}
