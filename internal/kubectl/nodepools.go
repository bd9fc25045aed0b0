package kubectl

import (
	"context"
	"errors"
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
)

var (
	nodePoolKind = schema.GroupVersionKind{Group: "karpenter.sh", Version: "v1", Kind: "NodePool"}
	ec2ClassKind = schema.GroupVersionKind{Group: "karpenter.k8s.aws", Version: "v1", Kind: "EC2NodeClass"}
	overlayKind  = schema.GroupVersionKind{Group: "karpenter.sh", Version: "v1alpha1", Kind: "NodeOverlay"}
)

// karpenterObjects are the NodePools, EC2NodeClasses and NodeOverlays of the cluster and of files, by name.
type karpenterObjects struct {
	pools, classes, overlays map[string]*unstructured.Unstructured
	// clusterPools are the NodePools without the changes of files.
	clusterPools map[string]*unstructured.Unstructured
	// partitioned are the nodes in placement groups with partitions.
	partitioned corev1.NodeList
	// classesFromFiles are the names of classes whose status Karpenter may not have written.
	classesFromFiles []string
	notes            []string
}

// readKarpenter reads the objects of the cluster, and then those of the files, which replace objects with the same name.
func readKarpenter(ctx context.Context, reader client.Reader, paths []string, files inputs.Reader) (k *karpenterObjects, err error) {
	k = &karpenterObjects{}
	if k.pools, err = k.list(ctx, reader, nodePoolKind); err != nil {
		return nil, err
	}
	if k.classes, err = k.list(ctx, reader, ec2ClassKind); err != nil {
		return nil, err
	}
	if k.overlays, err = k.list(ctx, reader, overlayKind); err != nil {
		return nil, err
	}
	if len(k.pools) > 0 {
		if err := reader.List(ctx, &k.partitioned, client.HasLabels{nodepool.LabelPartition}); err != nil {
			return nil, fmt.Errorf("listing nodes: %w", err)
		}
	}
	k.clusterPools = maps.Clone(k.pools)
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
		k.note("You may not list the kind %s. --filename reads it from a file", kind.Kind)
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
		k.note("Warning: --filename: %s", warning)
	}
	all := decoding.Manifests{File: decoding.NameOf(path)}
	for _, file := range files {
		objects, err := k.readFile(file, reader)
		if err != nil {
			return err
		}
		all.Objects = append(all.Objects, objects...)
	}
	if !slices.ContainsFunc(all.Objects, isKarpenterObject) {
		return all.Missing("NodePool and no EC2NodeClass")
	}
	if warning := all.Ignored(isKarpenterObject); warning != nil { // no error, so that the file may have all manifests of a chart
		k.note("Warning: --filename: %v", warning)
	}
	return nil
}

func isKarpenterObject(o decoding.Object) bool {
	return o.Kind == nodePoolKind.Kind || o.Kind == ec2ClassKind.Kind || o.GroupVersionKind() == overlayKind
}

// readFile adds the objects of Karpenter, and returns all objects of the file.
func (k *karpenterObjects) readFile(path string, reader inputs.Reader) ([]decoding.Object, error) {
	manifests, err := reader.Manifests(path, limited.Dump, inputs.WithKarpenter())
	if err != nil {
		return nil, err
	}
	for _, o := range manifests.Objects {
		if !isKarpenterObject(o) {
			continue
		}
		object, err := o.Unstructured()
		if err != nil {
			return nil, err
		}
		if err := k.add(object); err != nil {
			return nil, fmt.Errorf("%s: %w", o.Position, err)
		}
	}
	return manifests.Objects, nil
}

func (k *karpenterObjects) add(object *unstructured.Unstructured) error {
	name := object.GetName()
	kind := object.GroupVersionKind()
	switch {
	case name == "":
		return fmt.Errorf("%s: metadata.name: Required value", kind.Kind)
	case kind == nodePoolKind:
		k.pools[name] = object
		_, err := nodepool.Parse(object)
		return err
	case kind == overlayKind:
		k.overlays[name] = object
		return nil
	case kind == ec2ClassKind:
		if old := k.classes[name]; old != nil && object.Object["status"] == nil {
			object.Object["status"] = old.Object["status"]
		}
		k.classes[name] = object
		k.classesFromFiles = append(k.classesFromFiles, name)
		return nil
	default:
		return fmt.Errorf("%s %s: apiVersion: %q: must be version v1 of Karpenter's API", kind.Kind, name, object.GetAPIVersion())
	}
}

// prices returns the offerings of the NodePools, as an installation makes them. It is nil if no instance types are known for any NodePool.
func (k *karpenterObjects) prices(m *market) *prices {
	p := &prices{title: m.title, offerings: m.listed, nodePools: map[string]*provider.NodeGroup{}, karpenter: k,
		parsed: map[string]*nodepool.Pool{}, onDemandOnly: m.onDemandOnly, warnings: m.warnings,
		replacesAll: len(k.clusterPools) == 0, editedClasses: len(k.classesFromFiles) > 0}
	known := false
	for _, name := range slices.Sorted(maps.Keys(k.pools)) {
		pool, err := nodepool.Parse(k.pools[name])
		if err != nil {
			k.note("%v", err)
			continue
		}
		for _, note := range pool.Notes {
			k.note("NodePool %s: %s", name, note)
		}
		known = known || k.classes[pool.Class.Name] != nil || m.listed != nil
		offerings, err := k.offeringsOf(pool, m)
		if err != nil {
			k.note("NodePool %s is left out: %v", name, err)
		}
		for _, o := range offerings {
			p.nodePools[name] = o.NodeGroup
			p.parsed[name] = pool
		}
		p.add(offerings)
	}
	if !known {
		return nil
	}
	others, _ := ec2.DefaultOfferings(m.ec2) // for the prices of nodes that no NodePool allows
	p.add(slices.Concat(m.listed, others))
	return p
}

// offeringsOf returns the offerings of a NodePool, or why Karpenter would keep it.
func (k *karpenterObjects) offeringsOf(pool *nodepool.Pool, m *market) ([]provider.Offering, error) {
	types, err := k.typesFor(pool, m)
	if err != nil {
		return nil, err
	}
	offerings := pool.Offerings(types)
	if len(offerings) == 0 && !pool.Static {
		return nil, errors.New(pool.Unmet(types))
	}
	if slices.ContainsFunc(k.partitioned.Items, func(n corev1.Node) bool { return n.Labels[nodepool.LabelNodePool] == pool.Name }) {
		return nil, errors.New("its placement group has partitions")
	}
	unsupported, notes := pool.Overlaid(k.overlays, offerings)
	if unsupported != "" {
		return nil, errors.New(unsupported)
	}
	for _, note := range notes {
		k.note("%s", note)
	}
	return offerings, nil
}

// typesFor returns the offerings of a NodePool's class.
func (k *karpenterObjects) typesFor(pool *nodepool.Pool, m *market) ([]provider.Offering, error) {
	const field = "spec.template.spec.nodeClassRef"
	class := k.classes[pool.Class.Name]
	switch onAWS := pool.Class.Group == ec2ClassKind.Group; {
	case pool.Class.Group == "eks.amazonaws.com":
		return nil, fmt.Errorf("%s.group: %q: Drover does not work with EKS Auto Mode", field, pool.Class.Group)
	case !onAWS && m.listed == nil:
		return nil, fmt.Errorf("%s.kind: %q: its instance types have to be in a file for --prices", field, pool.Class.Kind)
	case !onAWS:
		return m.listed, nil
	case class == nil:
		return nil, fmt.Errorf("%s.name: %q: this EC2NodeClass was not found", field, pool.Class.Name)
	case slices.Contains(k.classesFromFiles, pool.Class.Name):
		class = ec2.Assume(class, m.ec2.Zones())
	}
	if reason := ec2.Unsupported(class); reason != "" {
		return nil, errors.New(reason)
	}
	if advice := pool.AllowsUnknown(ec2.Unknown(class, m.ec2, m.settings)); advice != "" {
		return nil, errors.New(advice)
	}
	types, notes, err := ec2.Offerings(class, m.ec2, m.settings)
	for _, note := range notes {
		k.note("%s", note)
	}
	return types, err
}

// note adds a sentence once.
func (k *karpenterObjects) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...) + "."; !slices.Contains(k.notes, text) {
		k.notes = append(k.notes, text)
	}
}
