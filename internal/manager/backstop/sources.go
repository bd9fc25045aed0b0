package backstop

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/internal/capacity/preemption"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/podgroups"
	"github.com/drover-sh/drover/internal/demand/read"
)

// gangIndex indexes pods by their PodGroup.
const gangIndex = "backstop.drover.sh/gang"

func gangOf(obj client.Object) []string {
	if pod, ok := obj.(*corev1.Pod); ok {
		if key := podgroups.KeyOf(pod); key != "" {
			return []string{key}
		}
	}
	return nil
}

// victimIndex indexes the pods that were preempted, and are still stopping, by their node.
const victimIndex = "backstop.drover.sh/victim"

func nodeOfVictim(obj client.Object) []string {
	if pod, ok := obj.(*corev1.Pod); ok && preemption.AsVictim(pod) != nil {
		return []string{pod.Spec.NodeName}
	}
	return nil
}

// verifierOf returns a function that updates the requests of a group's members. Often they are written before the PodGroup is in the cache.
func verifierOf(reader client.Reader, writer *demand.Writer) func(key string) {
	return func(key string) {
		pods, err := read.Pods(reader, client.MatchingFields{gangIndex: key})
		if err != nil {
			return // the writer also checks each request periodically
		}
		for _, pod := range pods {
			if pod.Spec.NodeName == "" && pod.DeletionTimestamp == nil {
				writer.Verify(pod)
			}
		}
	}
}

// observer calls changed for each event, and enqueues nothing. before is nil for a new object, after for a deleted one.
type observer struct {
	changed func(before, after client.Object)
}

var _ handler.EventHandler = observer{}

type requestQueue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// Create implements handler.EventHandler.
func (o observer) Create(_ context.Context, e event.CreateEvent, _ requestQueue) {
	o.changed(nil, e.Object)
}

// Update implements handler.EventHandler.
func (o observer) Update(_ context.Context, e event.UpdateEvent, _ requestQueue) {
	o.changed(e.ObjectOld, e.ObjectNew)
}

// Delete implements handler.EventHandler.
func (o observer) Delete(_ context.Context, e event.DeleteEvent, _ requestQueue) {
	o.changed(e.Object, nil)
}

// Generic implements handler.EventHandler.
func (o observer) Generic(_ context.Context, e event.GenericEvent, _ requestQueue) {
	o.changed(nil, e.Object)
}
