package sharded

import (
	"context"
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// With shardKey UID, an object that is deleted and created again with the same name is in another Virtual Node. The
// owner of the first object may still have a request for the name, and must not write to the second object.

// guardsUID reports whether a write of obj must fail for another object with the same name.
func (g *guard) guardsUID(ctx context.Context, obj client.Object) bool {
	return g.caches.mapping.byUID() && obj.GetUID() != "" && ctx.Value(unguardedKey{}) == nil && g.kindOf(obj) != nil
}

// sameObject makes a patch of obj fail for another object with the same name.
func (g *guard) sameObject(ctx context.Context, obj client.Object, p client.Patch) client.Patch {
	if !g.guardsUID(ctx, obj) {
		return p
	}
	return uidPatch{Patch: p}
}

// sameDeletion adds the UID to the preconditions of a deletion of obj, unless there is one.
func (g *guard) sameDeletion(ctx context.Context, obj client.Object, opts []client.DeleteOption) []client.DeleteOption {
	var o client.DeleteOptions
	o.ApplyOptions(opts)
	if !g.guardsUID(ctx, obj) || (o.Preconditions != nil && o.Preconditions.UID != nil) {
		return opts
	}
	uid := obj.GetUID()
	p := client.Preconditions{UID: &uid}
	if o.Preconditions != nil {
		p.ResourceVersion = o.Preconditions.ResourceVersion
	}
	return append(opts[:len(opts):len(opts)], p)
}

// A uidPatch is a patch that fails for an object with another UID. An apply has the UID already.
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
		var ops []any
		if err := json.Unmarshal(data, &ops); err != nil {
			return nil, fmt.Errorf("JSON patch of %s: %w", client.ObjectKeyFromObject(obj), err)
		}
		test := map[string]any{"op": "test", "path": "/metadata/uid", "value": obj.GetUID()}
		return json.Marshal(append([]any{test}, ops...))
	case types.MergePatchType, types.StrategicMergePatchType:
		var fields map[string]json.RawMessage
		if err := json.Unmarshal(data, &fields); err != nil {
			return nil, fmt.Errorf("patch of %s: %w", client.ObjectKeyFromObject(obj), err)
		}
		metadata := make(map[string]any)
		if m, ok := fields["metadata"]; ok && string(m) != "null" {
			if err := json.Unmarshal(m, &metadata); err != nil {
				return nil, fmt.Errorf("patch of %s: metadata: %w", client.ObjectKeyFromObject(obj), err)
			}
		}
		if _, ok := metadata["uid"]; ok {
			return data, nil
		}
		metadata["uid"] = obj.GetUID()
		changed, err := json.Marshal(metadata)
		if err != nil {
			return nil, err
		}
		if fields == nil {
			fields = make(map[string]json.RawMessage)
		}
		fields["metadata"] = changed
		return json.Marshal(fields)
	default:
		return data, nil
	}
}
