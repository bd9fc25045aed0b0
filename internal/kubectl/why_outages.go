package kubectl

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/read"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

// addOutages says if the request of a waiting pod is refused, and which NodePools have fallen back to Karpenter. It leaves out what it cannot
// read: most clusters have no NodePools, and most users no rights for them.
func (w *Why) addOutages(ctx context.Context, reader client.Reader) {
	if w.waiting == nil {
		return
	}
	list := nodepoollease.NewList()
	_ = reader.List(ctx, list)
	pools := read.Pointers(list.Items)
	if w.unrequested > 0 {
		w.explainRefusal(readLastEvent(ctx, reader, w.waiting, "CapacityRequest"), slices.ContainsFunc(pools, nodepoollease.Taken))
	}
	for _, pool := range pools {
		if !nodepoollease.Taken(pool) || nodepoollease.Blocked(pool) {
			continue
		}
		reason := "no recent event says why"
		if event := readLastEvent(ctx, reader, pool, nodepoollease.EventReason); event != nil {
			reason = strings.TrimPrefix(event.Message, fmt.Sprintf(nodepoollease.EventFormat, ""))
		}
		w.add("fallback", "Karpenter launches the nodes of NodePool %s for now: %s.", pool.GetName(), reason)
	}
}

// explainRefusal replaces the guess why a pod has no request. event may be nil.
func (w *Why) explainRefusal(event *corev1.Event, takenOver bool) {
	const counted = " As NodePools are taken over, Drover counts the pod without one, if backstop selects it."
	says := &w.Chain[w.unrequested].Says
	switch {
	case event != nil:
		*says = fmt.Sprintf("A new node would help, but there is no request: %s.", event.Message)
		if takenOver && event.Reason != demand.ReasonOverQuota {
			*says += counted
		}
	case takenOver:
		*says = "A new node would help, but there is no request. If writing it has failed, the log of drover-manager has the error." + counted
	}
}

// failedRollUpAfter returns the latest event with the error of a roll-up; nil if there is none after that time.
func (s *clusterSnapshot) failedRollUpAfter(at time.Time) (last *corev1.Event) {
	for _, event := range all[*corev1.Event](s.objects) {
		if event.Reason == "RollUpFailed" && timeOf(event).After(at) {
			last = event
			at = timeOf(event)
		}
	}
	return last
}

// readLastEvent returns the latest event of an object whose reason starts with prefix; nil if none can be read.
func readLastEvent(ctx context.Context, reader client.Reader, object client.Object, prefix string) (last *corev1.Event) {
	namespace := object.GetNamespace()
	if namespace == "" {
		namespace = metav1.NamespaceDefault
	}
	var events corev1.EventList
	_ = reader.List(ctx, &events, client.InNamespace(namespace), client.MatchingFields{"involvedObject.uid": string(object.GetUID())})
	for _, event := range read.Pointers(events.Items) {
		if strings.HasPrefix(event.Reason, prefix) && (last == nil || timeOf(event).After(timeOf(last))) {
			last = event
		}
	}
	return last
}
