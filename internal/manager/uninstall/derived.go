package uninstall

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/manager/operator"
)

// deleteDerived deletes the objects that would show stock, requests and problems as if Drover ran. The next installation writes them again,
// from the feed and from the pending pods. The manager has to be stopped.
func (h *Hook) deleteDerived(ctx context.Context) error {
	// The scheduler would write the requests of its pending pods again. A default scheduler has none, and gets new pods until Helm deletes
	// the policy.
	var stopErr error
	if !h.DefaultScheduler {
		_, stopErr = h.stop(ctx, schedulerName)
	}
	own := client.InNamespace(h.Namespace)
	return errors.Join(stopErr,
		h.deleteEach(ctx, &fleetv1alpha1.AvailableCapacityList{}, isFromFeed, own),
		h.deleteEach(ctx, &fleetv1alpha1.UpcomingNodeList{}, isFromFeed, own),
		h.deleteRequests(ctx),
		h.deleteEach(ctx, &corev1.EventList{}, h.isProblemEvent, client.MatchingFields{"involvedObject.kind": "Namespace"}))
}

// deleteRequests deletes the requests that the scheduler or the back-stop has written for pods without a node.
//
// It keeps the requests of bound pods, because the next installation would not write them again. An autoscaler without a feed removes a
// node whose pods have no requests. It also keeps the requests for Kueue's workloads, which have other names and record what is booked.
func (h *Hook) deleteRequests(ctx context.Context) error {
	var pods corev1.PodList
	if err := h.Client.List(ctx, &pods, client.MatchingFields{"spec.nodeName": ""}); err != nil {
		return fmt.Errorf("listing the pods without a node: %w", err)
	}
	podOf := map[client.ObjectKey]types.UID{}
	for i := range pods.Items {
		pod := &pods.Items[i]
		podOf[client.ObjectKey{Namespace: pod.Namespace, Name: demand.Name(pod.Name, pod.UID)}] = pod.UID
	}
	return h.deleteEach(ctx, &fleetv1alpha1.CapacityRequestList{}, func(request client.Object) bool {
		uid, found := podOf[client.ObjectKeyFromObject(request)]
		return found && request.GetLabels()[fleetv1alpha1.LabelPodUID] == string(uid)
	})
}

// deleteEach deletes the objects of a list that are derived.
func (h *Hook) deleteEach(ctx context.Context, list client.ObjectList, isDerived func(client.Object) bool, opts ...client.ListOption) error {
	if err := h.Client.List(ctx, list, opts...); ignoreAbsentKind(err) != nil {
		return fmt.Errorf("listing %T: %w", list, err)
	}
	items, err := meta.ExtractList(list)
	if err != nil {
		return err
	}
	return forEach(ctx, items, func(ctx context.Context, item runtime.Object) error {
		o := item.(client.Object)
		if !isDerived(o) {
			return nil
		}
		if err := h.Client.Delete(ctx, o); err != nil {
			return fmt.Errorf("deleting %T %s: %w", o, client.ObjectKeyFromObject(o), err)
		}
		return nil
	})
}

func isFromFeed(o client.Object) bool {
	return o.GetLabels()[fleetv1alpha1.LabelManagedBy] == fleetv1alpha1.ManagedByManager
}

// isProblemEvent reports whether an event about a Namespace is one of package providerevent.
func (h *Hook) isProblemEvent(o client.Object) bool {
	event := o.(*corev1.Event)
	return event.ReportingController == operator.EventSource && event.InvolvedObject.Name == h.Namespace
}
