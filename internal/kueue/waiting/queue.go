package waiting

import (
	"fmt"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// AnnotationBackfill is "true" on a ClusterQueue whose workloads are shown a start before they have quota. In a StrictFIFO queue, Drover
// also moves workloads to the front if they delay nobody.
const AnnotationBackfill = "fleet.lucy.sh/backfill"

// HasBackfill reports whether the queue has opted in with AnnotationBackfill.
func HasBackfill(queue *kueue.ClusterQueue) bool {
	return queue.Annotations[AnnotationBackfill] == "true"
}

// ValidateBackfill returns an error if the queue's AnnotationBackfill is neither "true" nor "false".
func ValidateBackfill(queue *kueue.ClusterQueue) error {
	value, found := queue.Annotations[AnnotationBackfill]
	if !found || value == "true" || value == "false" {
		return nil
	}
	return fmt.Errorf(`metadata.annotations[%s]: %.100q is neither "true" nor "false"`, AnnotationBackfill, value)
}
