package demand

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	eventsclient "k8s.io/client-go/kubernetes/typed/events/v1"
	"k8s.io/client-go/rest"

	"github.com/drover-sh/drover/capacity"
)

// Describer determines what a pod needs from a node, including the needs of its volumes and its PodGroup.
//
// Deprecated: Use Judge, which has the same fields.
type Describer struct {
	Groups  Groups // may be nil
	Volumes Volumes
}

// Profile returns what the pod needs from a node.
//
// Deprecated: Use Judge.Profile.
func (d Describer) Profile(pod *corev1.Pod) capacity.Profile {
	return (&Judge{Groups: d.Groups, Volumes: d.Volumes}).Profile(pod)
}

// Settled reports whether the pod is already queued, or its request is up to date.
//
// Deprecated: Use Handled.
func (w *Writer) Settled(pod *corev1.Pod) bool { return w.Handled(pod) }

// EventsClient returns a client for events that has its own rate limit. It does not change cfg.
//
// Deprecated: Use NewEvents, which builds this client itself.
func EventsClient(cfg *rest.Config, qps float64, burst int) (eventsclient.EventsGetter, error) {
	client, err := eventsclient.NewForConfig(withOwnRateLimit(cfg, qps, burst))
	if err != nil {
		return nil, fmt.Errorf("building a client of events: %w", err)
	}
	return client, nil
}
