package rollup

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity/plan"
)

const (
	resultSuccess = "success"
	resultError   = "error"
)

// Metrics are the metrics of this package: drover_rollup_*.
type Metrics struct {
	Rows      prometheus.Gauge
	Bytes     prometheus.Gauge
	Sends     *prometheus.CounterVec // result
	CurrentAt prometheus.Gauge
	LeftOut   prometheus.Gauge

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
	Nominations   *prometheus.CounterVec // result: success, conflict, error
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
		Rows:  gauge("rows", "Rows of the last roll-up that the autoscaler took."),
		Bytes: gauge("bytes", "Size on the wire of the last roll-up that the autoscaler took."),
		Sends: counterVec("sends_total", "Roll-ups sent, by result.", "result"),
		CurrentAt: gauge("demand_timestamp_seconds",
			"The time up to which the last roll-up that the autoscaler took has the cluster's changes."),
		LeftOut:          gauge("left_out_objects", "Invalid objects, and namespaces beyond their share, in the last roll-up."),
		LastSuccess:      gauge("last_success_timestamp_seconds", "When the autoscaler last took a roll-up."),
		Acknowledgements: counterVec("acknowledgements_total", "Writes of phase Acknowledged, by result.", "result"),
		FeedConnected:    gauge("feed_connected", "1 while the autoscaler's feed is open and has delivered a state."),
		FeedStates:       counterVec("feed_states_total", "States received from the feed: applied, late or foreign.", "result"),
		FeedInvalid: counterVec("feed_invalid_total",
			"Entries of feed states that were left out because they are invalid.").WithLabelValues(),
		Reports:       counterVec("reports_total", "Machine reports sent, by result.", "result"),
		UpcomingNodes: gaugeVec("upcoming_nodes", "Machines on their way in the last feed state, by phase.", "phase"),
		NeedVerdicts:  gaugeVec("need_verdict", "Rows of the roll-up by the autoscaler's verdict.", "state"),
		Reclaims:      counterVec("reclaims_total", "Nodes under reclaim: draining, drained, withdrawn or kept.", "result"),
		Evictions:     counterVec("evictions_total", "Evictions asked for: evicted, refused, gone or error.", "result"),
		Nominations:   counterVec("nominations_total", "Writes of status.nominatedNodeName of pods: success, conflict or error.", "result"),
	}
	return m, errors.Join(errs...)
}

func (m *Metrics) sent(rows, bytes int, currentAt, now time.Time) {
	m.Rows.Set(float64(rows))
	m.Bytes.Set(float64(bytes))
	m.CurrentAt.Set(float64(currentAt.UnixNano()) / float64(time.Second))
	m.LastSuccess.Set(float64(now.UnixNano()) / float64(time.Second))
}

// showMachines sets the number of upcoming nodes.
func (m *Metrics) showMachines(s *feedState) {
	phases := map[fleetv1alpha1.UpcomingNodePhase]int{}
	for _, machine := range s.machines {
		phases[machine.phase]++
	}
	for _, phase := range []fleetv1alpha1.UpcomingNodePhase{
		fleetv1alpha1.UpcomingNodeProvisioning, fleetv1alpha1.UpcomingNodeLaunched,
		fleetv1alpha1.UpcomingNodeRegistered, fleetv1alpha1.UpcomingNodeFailed,
	} {
		m.UpcomingNodes.WithLabelValues(string(phase)).Set(float64(phases[phase]))
	}
}

// showVerdicts sets the number of verdicts. Headroom does not count, as no pod waits for it.
func (m *Metrics) showVerdicts(s *feedState, demand *demand) {
	states := map[plan.VerdictState]int{}
	demand.mu.Lock()
	for need, v := range s.verdicts {
		if !demand.rollup.IsHeadroom(need) {
			states[v.state]++
		}
	}
	demand.mu.Unlock()
	for _, state := range []plan.VerdictState{plan.VerdictMet, plan.VerdictInFlight, plan.VerdictShort} {
		m.NeedVerdicts.WithLabelValues(string(state)).Set(float64(states[state]))
	}
}
