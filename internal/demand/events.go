package demand

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	eventsclient "k8s.io/client-go/kubernetes/typed/events/v1"
	"k8s.io/client-go/rest"
)

// ReasonRequestInvalid is the reason of the event that a pod gets if the API server rejects its CapacityRequest as invalid. For a pod that
// no new node can help, the event's reason comes from podneeds.Decision instead.
const ReasonRequestInvalid = "CapacityRequestInvalid"

// ReasonOverQuota is the reason of the event that a pod gets if a ResourceQuota does not allow its CapacityRequest.
const ReasonOverQuota = "CapacityRequestOverQuota"

// reasonRequestForbidden is the reason of the event that a pod gets if a policy or a missing permission forbids its CapacityRequest.
const reasonRequestForbidden = "CapacityRequestForbidden"

// maxEventNote is the API server's limit for the note of an event, in bytes.
const maxEventNote = 1024

// Events writes warnings about pods.
type Events interface {
	// Warn writes a warning event about the pod. It returns nil if the event already exists.
	Warn(ctx context.Context, pod *corev1.Pod, reason, note string, at time.Time) error
}

// NewEvents returns an implementation of Events. The source argument should equal Options.Source.
//
// The name of an event depends only on the pod and the reason. So if several processes write the same warning, only one event is created,
// whereas client-go's event recorder would create one per process.
//
// The client has its own rate limit, so that a burst of events does not delay the scheduler's other API calls.
func NewEvents(cfg *rest.Config, qps float64, burst int, source string) (Events, error) {
	client, err := eventsclient.NewForConfig(withOwnRateLimit(cfg, qps, burst))
	if err != nil {
		return nil, fmt.Errorf("building a client of events: %w", err)
	}
	instance, err := os.Hostname()
	if err != nil {
		instance = source
	}
	return &eventWriter{client: client, controller: "drover.sh/" + source, instance: instance}, nil
}

// eventWriter implements Events with the API events.k8s.io.
type eventWriter struct {
	client               eventsclient.EventsGetter
	controller, instance string
}

func (e *eventWriter) Warn(ctx context.Context, pod *corev1.Pod, reason, note string, at time.Time) error {
	if len(note) > maxEventNote {
		const ellipsis = "..."
		note = strings.ToValidUTF8(note[:maxEventNote-len(ellipsis)], "") + ellipsis
	}
	event := &eventsv1.Event{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: pod.Namespace,
			Name:      Name(pod.Name, pod.UID) + "." + shortHash(reason),
		},
		EventTime:           metav1.NewMicroTime(at),
		ReportingController: e.controller,
		ReportingInstance:   e.instance,
		Action:              "RequestCapacity",
		Reason:              reason,
		Regarding: corev1.ObjectReference{
			APIVersion: "v1", Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID,
		},
		Note: note,
		Type: corev1.EventTypeWarning,
	}
	_, err := e.client.Events(pod.Namespace).Create(ctx, event, metav1.CreateOptions{})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("writing event %s on pod %s/%s: %w", reason, pod.Namespace, pod.Name, err)
	}
	return nil
}
