package admission

import (
	"github.com/prometheus/client_golang/prometheus"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/ledger"
)

// metrics are the metrics of the check. Their names begin with drover_kueue_.
type metrics struct {
	// Decisions counts the states that the check has written to workloads. Its labels are "check", "state" and "reason".
	Decisions *prometheus.CounterVec
	// Wait measures the seconds from a workload's quota reservation until its check is Ready. Its label is "check".
	Wait *prometheus.HistogramVec
	// Reserved is the number of nodes that are reserved for workloads, but are not being launched yet. Its label is "offering".
	Reserved *prometheus.GaugeVec
	// Reservations is the number of workloads that have a reservation.
	Reservations prometheus.Gauge
	// Waiting is the number of workloads that hold quota and wait for the check. Its label is "check".
	Waiting *prometheus.GaugeVec
}

// newMetrics creates the metrics, and registers them with reg.
func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	m := &metrics{
		Decisions: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "drover_kueue_decisions_total",
			Help: "States written to the admission check of a workload, by check, state and reason.",
		}, []string{"check", "state", "reason"}),
		Wait: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "drover_kueue_wait_seconds",
			Help:    "Time from the reservation of quota until the check was Ready.",
			Buckets: prometheus.ExponentialBuckets(0.1, 3, 11), // from 0.1 seconds to about 100 minutes
		}, []string{"check"}),
		Reserved: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "drover_kueue_promised_nodes",
			Help: "Nodes reserved for workloads that are not on their way yet, by offering.",
		}, []string{"offering"}),
		Reservations: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "drover_kueue_promises",
			Help: "Workloads that hold reserved capacity.",
		}),
		Waiting: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "drover_kueue_waiting_workloads",
			Help: "Workloads that hold quota and wait for the check.",
		}, []string{"check"}),
	}
	for _, c := range []prometheus.Collector{m.Decisions, m.Wait, m.Reserved, m.Reservations, m.Waiting} {
		if err := reg.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// updateGauges updates the gauges after a pass. waitingPerCheck maps the name of each check to its number of waiting workloads. Offerings that
// have an AvailableCapacity but no reserved nodes are reported as zero.
func (m *metrics) updateGauges(reservations *ledger.Ledger, offerings []fleetv1alpha1.AvailableCapacity, waitingPerCheck map[string]int) {
	m.Reservations.Set(float64(len(reservations.Keys())))
	m.Reserved.Reset()
	for i := range offerings {
		m.Reserved.WithLabelValues(offerings[i].Name).Set(0)
	}
	for name, n := range reservations.Totals() {
		m.Reserved.WithLabelValues(name).Set(float64(n))
	}
	m.Waiting.Reset()
	for check, n := range waitingPerCheck {
		m.Waiting.WithLabelValues(check).Set(float64(n))
	}
}
