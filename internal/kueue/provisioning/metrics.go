package provisioning

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/drover-sh/drover/internal/kueue/booking"
)

var (
	conditionsSet = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "drover_kueue_provisioning_conditions_total",
		Help: "Conditions of ProvisioningRequests that became true, by type and reason.",
	}, []string{"condition", "reason"})
	waitSeconds = prometheus.NewHistogram(prometheus.HistogramOpts{
		Name:    "drover_kueue_provisioning_wait_seconds",
		Help:    "Time from the creation of a ProvisioningRequest to Provisioned.",
		Buckets: prometheus.ExponentialBuckets(1, 2, 14),
	})
	activeBookings = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "drover_kueue_provisioning_active_bookings",
		Help: "ProvisioningRequests that wait for capacity or hold it.",
	})
	ownedPods = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "drover_kueue_provisioning_held_pods",
		Help: "CapacityRequests that were written in advance, and that no pod has taken over.",
	})
)

// RegisterMetrics registers the package's metrics. It may be called repeatedly.
func RegisterMetrics(reg prometheus.Registerer) error {
	for _, c := range []prometheus.Collector{conditionsSet, waitSeconds, activeBookings, ownedPods, booking.Transfers} {
		var again prometheus.AlreadyRegisteredError
		if err := reg.Register(c); err != nil && !errors.As(err, &again) {
			return err
		}
	}
	return nil
}
