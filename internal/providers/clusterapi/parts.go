package clusterapi

// The parts of a machine are its infrastructure and bootstrap objects. Cluster API deletes them with the Machine, but only if it has seen them and
// the Machine has its finalizer. This file deletes the others.

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

const (
	// sweepPeriod is how often parts without a Machine are looked for.
	sweepPeriod = 10 * time.Minute
	// sweepAge is the age below which a sweep keeps a part. Another replica may be about to create its Machine.
	sweepAge = time.Minute
	// sweepTimeout bounds the calls for one kind of parts in one cluster.
	sweepTimeout = 30 * time.Second
)

// Deleted implements objects.Kind.
func (k *kind) Deleted(ctx context.Context, ref provider.Ref, machine *unstructured.Unstructured) (string, error) {
	if machine != nil {
		return "", k.deleteParts(ctx, ref, partKindsOf(machine))
	}
	kinds, err := k.partKindsIn(ref.Cluster) // an interrupted call of Create may have left some
	if err != nil {
		return "", err
	}
	return "", k.deleteParts(ctx, ref, kinds)
}

// partKindsOf returns the kinds of the parts that a Machine refers to.
func partKindsOf(machine *unstructured.Unstructured) sets.Set[schema.GroupKind] {
	kinds := sets.New[schema.GroupKind]()
	for _, r := range references {
		if ref, found, _ := unstructured.NestedStringMap(machine.Object, r.field...); found {
			kinds.Insert(schema.GroupKind{Group: ref["apiGroup"], Kind: ref["kind"]})
		}
	}
	return kinds
}

// partKindsIn returns the kinds of the parts that Create makes for a cluster.
func (k *kind) partKindsIn(cluster string) (sets.Set[schema.GroupKind], error) {
	byOffering, err := k.sourcesOf(cluster)
	kinds := sets.New[schema.GroupKind]()
	for _, sources := range byOffering {
		for _, source := range sources {
			templates, _ := templatesOf(source) // nothing was created from invalid templates
			for _, t := range templates {
				kinds.Insert(t.made())
			}
		}
	}
	return kinds, err
}

// deleteParts deletes the parts of a machine, unless its Machine exists. Cluster API then deletes them, after the drain and the Machine's hooks.
func (k *kind) deleteParts(ctx context.Context, ref provider.Ref, kinds sets.Set[schema.GroupKind]) error {
	namespace := k.clusters[ref.Cluster].Namespace
	_, err := k.client.Resource(machineResource).Namespace(namespace).Get(ctx, ref.ID, metav1.GetOptions{})
	if err == nil {
		return nil
	}
	if !apierrors.IsNotFound(err) {
		return fmt.Errorf("reading Machine %s: %w", ref.ID, err)
	}
	for of := range kinds {
		parts, err := k.resource(of, namespace)
		if err == nil {
			err = parts.Delete(ctx, ref.ID, metav1.DeleteOptions{})
		}
		if err != nil && !apierrors.IsNotFound(err) && !meta.IsNoMatchError(err) {
			return fmt.Errorf("deleting %s %s: %w", of.Kind, ref.ID, err)
		}
	}
	return nil
}

// runSweeps deletes the parts of Machines that were deleted while no autoscaler ran, until ctx ends. The second sweep takes those that were too
// young for the first.
func (k *kind) runSweeps(ctx context.Context) {
	k.factory.WaitForCacheSync(ctx.Done())
	for pause := sweepAge; ctx.Err() == nil; pause = sweepPeriod {
		for cluster := range k.clusters {
			kinds, err := k.partKindsIn(cluster)
			for of := range kinds {
				err = errors.Join(err, k.sweep(ctx, cluster, of))
			}
			if err != nil && ctx.Err() == nil {
				k.log.Error(err, "Cannot delete the objects that deleted Machines have left", "cluster", cluster)
			}
		}
		select {
		case <-ctx.Done():
		case <-k.sweepClock.After(pause):
		}
	}
}

func (k *kind) sweep(ctx context.Context, cluster string, of schema.GroupKind) error {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	parts, err := k.resource(of, k.clusters[cluster].Namespace)
	if err != nil {
		return err
	}
	list, err := parts.List(ctx, metav1.ListOptions{LabelSelector: fleetv1alpha1.LabelProvisioned + "," + labelCluster + "=" + k.clusters[cluster].Name})
	if err != nil {
		return fmt.Errorf("listing %s objects: %w", of.Kind, err)
	}
	for _, part := range list.Items {
		if unused(&part) && k.sweepClock.Since(part.GetCreationTimestamp().Time) >= sweepAge {
			k.creating.Lock()
			err = errors.Join(err, k.deleteParts(ctx, provider.Ref{Cluster: cluster, ID: part.GetName()}, sets.New(of)))
			k.creating.Unlock()
		}
	}
	return err
}

// unused reports whether Create has made a part, and no controller has used it since. The garbage collector deletes a part with an owner. A part
// with an instance and without an owner is being restored from a backup, and its Machine will follow.
func unused(part *unstructured.Unstructured) bool {
	providerID, _, _ := unstructured.NestedString(part.Object, "spec", "providerID")
	return part.GetLabels()[fleetv1alpha1.LabelProvisioned] == part.GetName() && len(part.GetOwnerReferences()) == 0 && providerID == ""
}
