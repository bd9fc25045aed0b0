package demand

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// These are the possible results of processing a pod. They are the values of the label "result" in the metric drover_demand_writes_total.
const (
	// ResultCreated means that the Writer created the request.
	ResultCreated = "created"
	// ResultExisted means that the request already existed, and needed no update.
	ResultExisted = "existed"
	// ResultUpdated means that the Writer updated the request, because the pod's needs had changed.
	ResultUpdated = "updated"
	// ResultConflict means that a request with this name already exists, but belongs to a different pod.
	ResultConflict = "conflict"
	// ResultGone means that the pod is no longer pending, or that its namespace is being deleted.
	ResultGone = "gone"
	// ResultRefused means that no new node could help the pod.
	ResultRefused = "refused"
	// ResultSilent means that the pod is not waiting for a node at the moment, so it gets neither a request nor an event.
	ResultSilent = "silent"
	// ResultInvalid means that the API server rejected the request as invalid.
	ResultInvalid = "invalid"
	// ResultRetried means that the write failed and will be retried.
	ResultRetried = "retried"
)

var (
	writesTotal = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "drover_demand_writes_total",
		Help: "Pods handled by the writer of CapacityRequests, by result.",
	}, []string{"source", "result"})
	queueDepth = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "drover_demand_queue_depth",
		Help: "Pods that wait for the writer of CapacityRequests.",
	}, []string{"source"})
	trackedPods = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "drover_demand_tracked_pods",
		Help: "Pending pods that the writer of CapacityRequests remembers.",
	}, []string{"source"})
	writeLatency = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "drover_demand_write_latency_seconds",
		Help:    "Time from the scheduling failure to the CapacityRequest.",
		Buckets: prometheus.ExponentialBuckets(0.005, 2, 15),
	}, []string{"source"})
	unhelpablePodsTotal = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "drover_demand_unhelpable_pods_total",
		Help: "Pods that would fit on no new node, by reason, each counted once per reason.",
	}, []string{"source", "reason"})
)

// RegisterMetrics registers the package's metrics with reg. It is safe to call it more than once.
func RegisterMetrics(reg prometheus.Registerer) error {
	for _, collector := range []prometheus.Collector{writesTotal, queueDepth, trackedPods, writeLatency, unhelpablePodsTotal} {
		var alreadyRegistered prometheus.AlreadyRegisteredError
		if err := reg.Register(collector); err != nil && !errors.As(err, &alreadyRegistered) {
			return err
		}
	}
	return nil
}
