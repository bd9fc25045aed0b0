package demand

import (
	"errors"
	"time"

	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Options configure a Writer. The function fields must only read caches.
type Options struct {
	// Source names the caller in logs, metrics and events. It is "scheduler" or "backstop". Required.
	Source string
	// Requests is the client that writes CapacityRequests. Required.
	Requests Requests
	// Written is an optional callback. The Writer calls it after writing a request, or after finding that a request is up to date.
	// The callback must not modify the request.
	Written func(*fleetv1alpha1.CapacityRequest)
	// Events writes warnings about pods. Optional.
	Events Events
	// Decide returns whether a new node could help a pod, given the scheduler's reasons for rejecting the existing nodes. By default, every
	// pod gets a request.
	Decide func(*corev1.Pod, []podneeds.Rejection) podneeds.Decision
	// Describe returns what a pod needs from a node. The default is podneeds.ProfileOfPod.
	Describe func(*corev1.Pod) podneeds.Profile
	// Answer reports which new nodes the scheduler's filters reject for a pod. A nil result means "unknown", so an existing request keeps
	// its exclusions. The default always returns nil.
	Answer func(*corev1.Pod) *Answer
	// Amend may change a pod's request before it is written. Optional.
	Amend func(*corev1.Pod, *fleetv1alpha1.CapacityRequest)
	// Hindered is an optional callback for a pod that cannot expect a node: it gets no request, or the filters reject all new nodes.
	Hindered func(*corev1.Pod)
	// Pending reports whether the pod is still pending. The default always returns true.
	Pending func(*corev1.Pod) bool

	// QPS and Burst limit the rate of writes. The defaults are 200 and 400.
	QPS   float64
	Burst int
	// Yield makes the Writer slow down while the scheduler is busy. Until the scheduler has been idle for this duration, the Writer uses a
	// tenth of QPS, and no burst. This leaves more CPU for the scheduler, and many pods are bound before a request has to be written.
	//
	// The first pending pod of each controller, such as a ReplicaSet, is not slowed down: once that pod has a request, the roll-up also counts
	// the controller's other pods. The default is 0, which means that the Writer never slows down.
	Yield time.Duration
	// Workers is the number of concurrent writes. The default is 16.
	Workers int
	// Timeout limits the duration of one write. The default is 10s.
	Timeout time.Duration
	// RewritePeriod is how long a written request counts as up to date. If the pod fails to schedule after that time, the Writer checks the
	// request again. The default is 10m.
	RewritePeriod time.Duration
	// BackoffBase is the first delay before a failed write is retried, and BackoffMax is the longest. The defaults are 200ms and 1m.
	BackoffBase, BackoffMax time.Duration
	// DrainTimeout is how long Run continues to write queued requests after its context has ended. The default is 5s.
	DrainTimeout time.Duration

	// Tracer starts a trace for each pod that gets a request. By default, tracing is off.
	Tracer trace.Tracer

	Clock  clock.WithTicker
	Logger klog.Logger
}

// setDefaults fills in the optional fields. It returns an error if a required field is not set.
func (o *Options) setDefaults() error {
	if o.Source == "" || o.Requests == nil {
		return errors.New("demand: Source and Requests are required")
	}
	if o.Decide == nil {
		o.Decide = func(*corev1.Pod, []podneeds.Rejection) podneeds.Decision {
			return podneeds.Decision{Request: true, Reason: podneeds.ReasonNewNodeHelps}
		}
	}
	if o.Describe == nil {
		o.Describe = podneeds.ProfileOfPod
	}
	if o.Answer == nil {
		o.Answer = func(*corev1.Pod) *Answer { return nil }
	}
	if o.Written == nil {
		o.Written = func(*fleetv1alpha1.CapacityRequest) {}
	}
	if o.Amend == nil {
		o.Amend = func(*corev1.Pod, *fleetv1alpha1.CapacityRequest) {}
	}
	if o.Hindered == nil {
		o.Hindered = func(*corev1.Pod) {}
	}
	if o.Pending == nil {
		o.Pending = func(*corev1.Pod) bool { return true }
	}
	if o.Tracer == nil {
		o.Tracer = noop.Tracer{}
	}
	if o.Clock == nil {
		o.Clock = clock.RealClock{}
	}
	setDefault(&o.QPS, 200)
	setDefault(&o.Burst, 400)
	setDefault(&o.Workers, 16)
	setDefault(&o.Timeout, 10*time.Second)
	setDefault(&o.RewritePeriod, 10*time.Minute)
	setDefault(&o.BackoffBase, 200*time.Millisecond)
	setDefault(&o.BackoffMax, time.Minute)
	setDefault(&o.DrainTimeout, 5*time.Second)
	return nil
}

// setDefault assigns the default value to the field, unless the field is already set.
func setDefault[T comparable](field *T, defaultValue T) {
	var zero T
	if *field == zero {
		*field = defaultValue
	}
}
