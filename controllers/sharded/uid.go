package sharded

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// With spec.shardKey UID, an object that is deleted and recreated under the same name can end up in a different Virtual Node. The owner of
// the old object may still have a request for that name, and must not write to the new object. So patches and deletions carry the UID.

// needsUIDCheck reports whether a write must carry the UID of obj, so that it cannot change a recreated object with the same name.
func (g *guard) needsUIDCheck(ctx context.Context, obj client.Object) bool {
	if !g.caches.mapping.usesUID() || obj.GetUID() == "" {
		return false
	}
	return !isUnguarded(ctx) && g.kindOf(obj) != nil
}

// withUIDCheck wraps a patch so that it fails if the stored object has a different UID from obj. If no check is needed, it returns the
// patch unchanged.
func (g *guard) withUIDCheck(ctx context.Context, obj client.Object, patch client.Patch) client.Patch {
	if !g.needsUIDCheck(ctx, obj) {
		return patch
	}
	return uidPatch{Patch: patch}
}

// withUIDPrecondition adds the UID of obj to the preconditions of a deletion. It returns opts unchanged if no check is needed, or if the
// preconditions already have a UID.
func (g *guard) withUIDPrecondition(ctx context.Context, obj client.Object, opts []client.DeleteOption) []client.DeleteOption {
	var options client.DeleteOptions
	options.ApplyOptions(opts)
	hasUID := options.Preconditions != nil && options.Preconditions.UID != nil
	if !g.needsUIDCheck(ctx, obj) || hasUID {
		return opts
	}
	uid := obj.GetUID()
	preconditions := client.Preconditions{UID: &uid}
	if options.Preconditions != nil {
		preconditions.ResourceVersion = options.Preconditions.ResourceVersion
	}
	return append(slices.Clip(opts), preconditions)
}

// A uidPatch adds the object's UID to a patch, so that the patch fails for an object with a different UID. It leaves a server-side apply
// patch unchanged, because that already contains the UID.
type uidPatch struct {
	client.Patch
}

// Data implements client.Patch.
func (p uidPatch) Data(obj client.Object) ([]byte, error) {
	data, err := p.Patch.Data(obj)
	if err != nil {
		return nil, err
	}
	switch p.Type() {
	case types.JSONPatchType:
		return addUIDToJSONPatch(data, obj)
	case types.MergePatchType, types.StrategicMergePatchType:
		return addUIDToMergePatch(data, obj)
	default:
		return data, nil
	}
}

// addUIDToJSONPatch prepends a "test" operation for the object's UID to a JSON patch.
func addUIDToJSONPatch(data []byte, obj client.Object) ([]byte, error) {
	var operations []any
	if err := json.Unmarshal(data, &operations); err != nil {
		return nil, fmt.Errorf("JSON patch of %s: %w", client.ObjectKeyFromObject(obj), err)
	}
	testUID := map[string]any{"op": "test", "path": "/metadata/uid", "value": obj.GetUID()}
	return json.Marshal(append([]any{testUID}, operations...))
}

// addUIDToMergePatch sets metadata.uid in a merge patch to the UID of obj, unless the patch already has that field.
func addUIDToMergePatch(data []byte, obj client.Object) ([]byte, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(data, &fields); err != nil {
		return nil, fmt.Errorf("patch of %s: %w", client.ObjectKeyFromObject(obj), err)
	}
	metadata := make(map[string]any)
	if raw, ok := fields["metadata"]; ok && string(raw) != "null" {
		if err := json.Unmarshal(raw, &metadata); err != nil {
			return nil, fmt.Errorf("patch of %s: metadata: %w", client.ObjectKeyFromObject(obj), err)
		}
	}
	if _, ok := metadata["uid"]; ok {
		return data, nil
	}
	metadata["uid"] = obj.GetUID()
	encoded, err := json.Marshal(metadata)
	if err != nil {
		return nil, err
	}
	if fields == nil {
		fields = make(map[string]json.RawMessage)
	}
	fields["metadata"] = encoded
	return json.Marshal(fields)
}
