package kubeblob

import (
	"context"
	"errors"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// sweepAge is the age from which a part without a head is deleted, and the time between two sweeps. It is much longer than the timeout of
// a write, so no head for such a part is still on its way.
const sweepAge = 5 * time.Minute

// sweeps decides when to look for the parts that crashes and failed requests have left. All its times are the API server's.
type sweeps struct {
	mu   sync.Mutex
	last time.Time
}

// begin reports whether a sweep is due, and then counts it as done.
func (s *sweeps) begin(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.last) < sweepAge {
		return false
	}
	s.last = now
	return true
}

// sweepIfDue deletes old parts that belong to no head. now is a time that the API server's clock has reached. The next sweep repeats what fails.
func (o *objects) sweepIfDue(ctx context.Context, now time.Time) {
	if !o.sweeps.begin(now) {
		return
	}
	parts, _ := o.list(ctx, labels.Set{labelPart: o.bucket})
	for _, part := range parts {
		if now.Sub(part.CreationTimestamp.Time) >= sweepAge && o.isUnused(ctx, part.Annotations) {
			_ = o.metadata.Delete(ctx, part.Name, metav1.DeleteOptions{})
		}
	}
}

// isUnused reports whether it is certain that no head has the key and the write in these annotations.
func (o *objects) isUnused(ctx context.Context, annotations map[string]string) bool {
	head, err := o.describe(ctx, headName(o.bucket, annotations[annotationKey]))
	if err != nil {
		return errors.Is(err, errMissing)
	}
	return head.Annotations[annotationWrite] != annotations[annotationWrite]
}

// removeUnusedParts deletes the parts of a head that was replaced, deleted or refused. It checks that first, as a proxy or the client may
// have repeated a request. A sweep repeats what fails.
func (o *objects) removeUnusedParts(ctx context.Context, head metav1.Object) {
	parts := partsOf(head)
	if len(parts) == 0 || !o.isUnused(ctx, head.GetAnnotations()) {
		return
	}
	for _, name := range parts {
		_ = o.metadata.Delete(ctx, name, metav1.DeleteOptions{})
	}
}
