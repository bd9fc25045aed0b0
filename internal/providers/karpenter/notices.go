package karpenter

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// repeatAfter is less than the hour after which Kubernetes deletes an Event.
const repeatAfter = 45 * time.Minute

// notice is an Event on a NodePool.
type notice struct {
	pool                  string
	uid                   types.UID
	kind, reason, message string
}

// identity leaves out the message of a failed write, which may name another object in each pass.
func (n notice) identity() notice {
	if n.reason == reasonHandoverFailed {
		n.message = ""
	}
	return n
}

const reasonHandoverFailed = "HandoverFailed"

// notices keeps an Event for each notice that applies.
type notices struct {
	*claims
	posted map[notice]time.Time
}

// post writes those of the current notices that are new, or were written long ago.
func (n *notices) post(ctx context.Context, current []notice) (err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	now := n.clock.Now()
	posted := map[notice]time.Time{}
	for _, e := range current {
		key := e.identity()
		posted[key] = n.posted[key]
		if now.Sub(posted[key]) < repeatAfter {
			continue
		}
		at := now.UTC().Format(time.RFC3339)
		event := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Event",
			"metadata":       map[string]any{"generateName": e.pool + "-"},
			"involvedObject": map[string]any{"apiVersion": nodePools.GroupVersion().String(), "kind": kindNodePool, "name": e.pool, "uid": string(e.uid)},
			"type":           e.kind, "reason": e.reason, "message": e.message, "source": map[string]any{"component": "drover-autoscaler"},
			"firstTimestamp": at, "lastTimestamp": at, "count": int64(1)}}
		if _, failure := n.client.Resource(events).Namespace(metav1.NamespaceDefault).Create(ctx, event, metav1.CreateOptions{}); failure != nil {
			err = errors.Join(err, fmt.Errorf("writing the Event %q on NodePool %s: %w", e.message, e.pool, failure))
			continue
		}
		n.log.Info(e.message, "nodePool", e.pool, "reason", e.reason)
		posted[key] = now
	}
	n.posted = posted
	return err
}
