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

// ReasonRequestInvalid is the reason of the event if the API server rejects a CapacityRequest as invalid. The other reasons are those of
// capacity.Decision.
const ReasonRequestInvalid = "CapacityRequestInvalid"

// ReasonOverQuota is the reason of the event if a ResourceQuota does not allow the CapacityRequest.
const ReasonOverQuota = "CapacityRequestOverQuota"

// reasonRequestForbidden is the reason of the event if a policy or a missing right forbids the CapacityRequest.
const reasonRequestForbidden = "CapacityRequestForbidden"

const maxEventNote = 1024 // the API server's limit

// Events writes warnings about pods. It is no error if the event exists.
type Events interface {
	Warn(ctx context.Context, pod *corev1.Pod, reason, note string, at time.Time) error
}

// NewEvents returns Events for Options.Source. The name of an event depends on the pod and the reason only. So there is one event, even if
// several processes write it; client-go's recorder would create one for each. The client has its own rate limit, so that many events do not
// delay the scheduler's requests.
func NewEvents(cfg *rest.Config, qps float64, burst int, source string) (Events, error) {
	own := rest.CopyConfig(cfg)
	own.QPS = float32(qps)
	own.Burst = burst
	own.RateLimiter = nil
	client, err := eventsclient.NewForConfig(own)
	if err != nil {
		return nil, fmt.Errorf("building a client of events: %w", err)
	}
	instance, err := os.Hostname()
	if err != nil {
		instance = source
	}
	return &eventWriter{client: client, controller: "drover.sh/" + source, instance: instance}, nil
}

type eventWriter struct {
	client               eventsclient.EventsGetter
	controller, instance string
}

func (e *eventWriter) Warn(ctx context.Context, pod *corev1.Pod, reason, note string, at time.Time) error {
	if len(note) > maxEventNote {
		note = strings.ToValidUTF8(note[:maxEventNote-3], "") + "..."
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
