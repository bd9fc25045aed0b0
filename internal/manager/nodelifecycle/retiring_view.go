package nodelifecycle

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand/read"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// Indexes of the cache.
const (
	indexMachine    = "drover.marks/machine"
	indexReplicaSet = "drover.marks/replica-set"
)

func machineOf(node *corev1.Node) string { return node.Labels[fleetv1alpha1.LabelMachine] }

// view implements retire.View with the manager's cache, for one step.
type view struct {
	ctx   context.Context
	cache client.Reader
	err   error // the first one
}

func (v *view) list(list client.ObjectList, index, value string, more ...client.ListOption) {
	if err := v.cache.List(v.ctx, list, append(more, client.MatchingFields{index: value}, client.UnsafeDisableDeepCopy)...); err != nil {
		v.err = cmp.Or(v.err, fmt.Errorf("reading a %T: %w", list, err))
	}
}

func (v *view) Node(name string) *corev1.Node {
	var node corev1.Node
	if err := v.cache.Get(v.ctx, client.ObjectKey{Name: name}, &node, client.UnsafeDisableDeepCopy); err != nil {
		v.err = cmp.Or(v.err, client.IgnoreNotFound(err))
		return nil
	}
	return &node
}

func (v *view) NodesOf(machine string) []*corev1.Node {
	var list corev1.NodeList
	v.list(&list, indexMachine, machine)
	return read.Pointers(list.Items)
}

func (v *view) PodsOn(node string) []*corev1.Pod {
	pods, err := operator.PodsOn(v.ctx, v.cache, node)
	v.err = cmp.Or(v.err, err)
	return pods
}

// Replicas stays in the namespace: a pod may name any UID as its owner.
func (v *view) Replicas(pod *corev1.Pod) iter.Seq[*corev1.Pod] {
	var list corev1.PodList
	v.list(&list, indexReplicaSet, string(retire.ReplicaSetOf(pod)), client.InNamespace(pod.Namespace))
	return slices.Values(read.Pointers(list.Items))
}
