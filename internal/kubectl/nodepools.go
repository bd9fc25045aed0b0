package kubectl

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/folder"
	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/base/limited"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/karpenter/poolset"
)

// karpenterObjects are the NodePools, EC2NodeClasses and NodeOverlays of the cluster and of files, by name.
type karpenterObjects struct {
	*poolset.Set
	// clusterPools are the NodePools without the changes of files.
	clusterPools map[string]*unstructured.Unstructured
}

// readKarpenter reads the objects of the cluster, and then those of the files, which replace objects with the same name.
func readKarpenter(ctx context.Context, reader client.Reader, paths []string, files inputs.Reader) (k *karpenterObjects, err error) {
	k = &karpenterObjects{Set: poolset.New()}
	if k.Pools, err = k.list(ctx, reader, poolset.NodePoolKind); err != nil {
		return nil, err
	}
	if k.Classes, err = k.list(ctx, reader, poolset.EC2ClassKind); err != nil {
		return nil, err
	}
	if k.Overlays, err = k.list(ctx, reader, poolset.OverlayKind); err != nil {
		return nil, err
	}
	if len(k.Pools) > 0 {
		var partitioned corev1.NodeList
		if err := reader.List(ctx, &partitioned, client.HasLabels{nodepool.LabelPartition}); err != nil {
			return nil, fmt.Errorf("listing nodes: %w", err)
		}
		for i := range partitioned.Items {
			k.Partitioned = append(k.Partitioned, partitioned.Items[i].Labels[nodepool.LabelNodePool])
		}
	}
	k.clusterPools = maps.Clone(k.Pools)
	for _, path := range paths {
		if err := k.readPath(path, files); err != nil {
			return nil, fmt.Errorf("--filename: %w", err)
		}
	}
	return k, nil
}

func (k *karpenterObjects) list(ctx context.Context, reader client.Reader, kind schema.GroupVersionKind) (map[string]*unstructured.Unstructured, error) {
	var list unstructured.UnstructuredList
	list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
	if err := reader.List(ctx, &list); apierrors.IsForbidden(err) {
		k.Note("You may not list the kind %s. --filename reads it from a file", kind.Kind)
	} else if err != nil && !isUnavailable(err) {
		return nil, fmt.Errorf("listing the kind %s: %w", kind.Kind, err)
	}
	byName := map[string]*unstructured.Unstructured{}
	for i := range list.Items {
		byName[list.Items[i].GetName()] = &list.Items[i]
	}
	return byName, nil
}

// readPath reads a file, or the files of a folder.
func (k *karpenterObjects) readPath(path string, reader inputs.Reader) error {
	files, warning, err := folder.Files(path)
	if err != nil {
		return err
	}
	if warning != "" {
		k.Note("Warning: --filename: %s", warning)
	}
	all := decoding.Manifests{File: decoding.NameOf(path)}
	for _, file := range files {
		objects, err := k.readFile(file, reader)
		if err != nil {
			return err
		}
		all.Objects = append(all.Objects, objects...)
	}
	if !slices.ContainsFunc(all.Objects, poolset.IsKarpenterObject) {
		return all.Missing("NodePool and no EC2NodeClass")
	}
	if warning := all.Ignored(poolset.IsKarpenterObject); warning != nil { // no error, so that the file may have all manifests of a chart
		k.Note("Warning: --filename: %v", warning)
	}
	return nil
}

// readFile adds the objects of Karpenter, and returns all objects of the file.
func (k *karpenterObjects) readFile(path string, reader inputs.Reader) ([]decoding.Object, error) {
	manifests, err := reader.Manifests(path, limited.Dump, inputs.WithKarpenter())
	if err != nil {
		return nil, err
	}
	for _, o := range manifests.Objects {
		if !poolset.IsKarpenterObject(o) {
			continue
		}
		object, err := o.Unstructured()
		if err != nil {
			return nil, err
		}
		if err := k.Add(object); err != nil {
			return nil, fmt.Errorf("%s: %w", o.Position, err)
		}
	}
	return manifests.Objects, nil
}

// prices returns the offerings of the NodePools, as an installation makes them. It is nil if no instance types are known for any NodePool.
func (k *karpenterObjects) prices(m *market) *prices {
	p := &prices{title: m.title, offerings: m.listed, nodePools: map[string]*provider.NodeGroup{}, karpenter: k,
		parsed: map[string]*nodepool.Pool{}, onDemandOnly: m.onDemandOnly, warnings: m.warnings,
		replacesAll: len(k.clusterPools) == 0, editedClasses: len(k.ClassesFromFiles) > 0}
	pools, known := k.Offerings(poolset.Market{EC2: m.ec2, Settings: m.settings, Listed: m.listed})
	if !known {
		return nil
	}
	for _, pool := range pools {
		p.nodePools[pool.Name] = pool.Offered[0].NodeGroup
		p.parsed[pool.Name] = pool.Pool
		p.add(pool.Offered)
	}
	others, _ := ec2.DefaultOfferings(m.ec2) // for the prices of nodes that no NodePool allows
	p.add(slices.Concat(m.listed, others))
	return p
}
