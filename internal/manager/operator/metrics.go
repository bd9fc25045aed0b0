package operator

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/certexpiry"
)

// Values of the label result.
const (
	Success = "success"
	Error   = "error"
)

// Metrics are the metrics drover_rollup_*.
type Metrics struct {
	Rows      prometheus.Gauge
	Bytes     prometheus.Gauge
	Sends     *prometheus.CounterVec // result
	CurrentAt prometheus.Gauge
	LeftOut   prometheus.Gauge

	// ExceededLimits counts the fields of the last roll-up that were shortened or left out.
	ExceededLimits prometheus.Gauge

	// LastSuccess is when the autoscaler last took a roll-up. Unlike CurrentAt, it also grows while the cache is stale.
	LastSuccess prometheus.Gauge

	Acknowledgements *prometheus.CounterVec // result

	FeedConnected prometheus.Gauge
	FeedStates    *prometheus.CounterVec // result: applied, late, foreign
	FeedInvalid   prometheus.Counter
	Reports       *prometheus.CounterVec // result

	UpcomingNodes *prometheus.GaugeVec   // phase
	NeedVerdicts  *prometheus.GaugeVec   // state
	Reclaims      *prometheus.CounterVec // result: draining, drained, withdrawn, kept
	Evictions     *prometheus.CounterVec // result: evicted, refused, gone, error
	EvictedPods   *prometheus.CounterVec // cause
	Nominations   *prometheus.CounterVec // result: success, conflict, error

	PodsWithoutRequest *prometheus.GaugeVec // treatment

	DeletionCostWrites    *prometheus.CounterVec // change: set, update, remove; result: success, conflict, error
	DeletionCostsDeferred prometheus.Gauge

	// Certificates has the expiry of the certificates that the manager uses.
	Certificates *certexpiry.Collector
}

// NewMetrics registers the metrics with reg.
func NewMetrics(reg prometheus.Registerer) (*Metrics, error) {
	var errs []error
	gaugeVec := func(name, help string, labels ...string) *prometheus.GaugeVec {
		v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "drover_rollup_" + name, Help: help}, labels)
		errs = append(errs, reg.Register(v))
		return v
	}
	gauge := func(name, help string) prometheus.Gauge { return gaugeVec(name, help).WithLabelValues() }
	counterVec := func(name, help string, labels ...string) *prometheus.CounterVec {
		v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "drover_rollup_" + name, Help: help}, labels)
		errs = append(errs, reg.Register(v))
		return v
	}
	m := &Metrics{
		Rows:  gauge("rows", "Rows of the last demand report that the autoscaler took."),
		Bytes: gauge("bytes", "Size of the last demand report that the autoscaler took, as it was sent, before compression."),
		Sends: counterVec("sends_total", "Demand reports sent, by result.", "result"),
		CurrentAt: gauge("demand_timestamp_seconds",
			"The time up to which the last demand report that the autoscaler took has the cluster's changes."),
		LeftOut:          gauge("left_out_objects", "Invalid objects, and namespaces beyond their share, in the last demand report."),
		ExceededLimits:   gauge("exceeded_limits", "Fields of the last demand report that were shortened or left out because of their size. The log names them."),
		LastSuccess:      gauge("last_success_timestamp_seconds", "When the autoscaler last took a demand report."),
		Acknowledgements: counterVec("acknowledgements_total", "Writes of phase Acknowledged, by result.", "result"),
		FeedConnected:    gauge("feed_connected", "1 while the autoscaler's status stream is open and has delivered a state."),
		FeedStates:       counterVec("feed_states_total", "States received from the status stream: applied, late or foreign.", "result"),
		FeedInvalid: counterVec("feed_invalid_total",
			"Entries of the status stream that were left out because they are invalid.").WithLabelValues(),
		Reports:       counterVec("reports_total", "Machine reports sent, by result.", "result"),
		UpcomingNodes: gaugeVec("upcoming_nodes", "Machines on their way in the last state of the status stream, by phase.", "phase"),
		NeedVerdicts:  gaugeVec("need_verdict", "Rows of the demand report by the autoscaler's result.", "state"),
		Reclaims:      counterVec("reclaims_total", "Nodes that are being removed: draining, drained, withdrawn or kept.", "result"),
		Evictions:     counterVec("evictions_total", "Evictions asked for: evicted, refused, gone or error.", "result"),
		EvictedPods:   counterVec("evicted_pods_total", "Pods that were evicted, by the cause of their node's removal.", "cause"),
		Nominations:   counterVec("nominations_total", "Writes of status.nominatedNodeName of pods: success, conflict or error.", "result"),
		PodsWithoutRequest: gaugeVec("pods_without_request",
			"While NodePools are taken over, pods that need a node and have no CapacityRequest: counted, over_quota or excluded.", "treatment"),
		DeletionCostWrites: counterVec("deletion_cost_writes_total",
			"Writes that set, update or remove the deletion cost of a pod: success, conflict or error.", "change", "result"),
		DeletionCostsDeferred: gauge("deletion_cost_writes_deferred", "Writes of deletion costs that wait for their budget."),
	}
	m.Certificates = certexpiry.New("drover_rollup")
	errs = append(errs, reg.Register(m.Certificates))
	// Without a series at 0, increase() would miss the first evictions of each cause.
	for _, cause := range []capacity.RemovalCause{capacity.RemovalSurplus, capacity.RemovalConsolidated, capacity.RemovalReplaced,
		capacity.RemovalRenewed, capacity.RemovalPreempted, capacity.RemovalInterrupted} {
		m.EvictedPods.WithLabelValues(string(cause))
	}
	return m, errors.Join(errs...)
}

// SetCounts sets a gauge with one label to the count of each of the label's values.
func SetCounts[K ~string](gauge *prometheus.GaugeVec, counts map[K]int, values ...K) {
	for _, value := range values {
		gauge.WithLabelValues(string(value)).Set(float64(counts[value]))
	}
}
