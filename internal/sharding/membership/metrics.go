package membership

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/drover-sh/drover/internal/sharding"
)

// The metrics of all members of the process, with the labels group and member.
var (
	epochs = gauge("epoch", "Epoch of the slice that the member acts on.")
	owned  = gauge("owned_virtual_nodes", "Shards that the member owns.")
	served = gauge("served_virtual_nodes", "Shards that the member owns and whose caches are complete.")
	moving = gauge("moving_virtual_nodes", "Shards that are incoming or draining.")
	leases = gauge("lease_held", "1 while the member holds its Lease.")

	barriers = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "drover_sharded_barrier_seconds",
		Help:    "Time from the grant of shards until their caches are complete.",
		Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
	}, labels)

	fencedWrites = counter("fenced_writes_total", "Writes that were refused because the member may not write.")
	sessions     = counter("sessions_total", "Sessions that the member has started.")
)

var labels = []string{"group", "member"}

func gauge(name, help string) *prometheus.GaugeVec {
	return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "drover_sharded_" + name, Help: help}, labels)
}

func counter(name, help string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "drover_sharded_" + name, Help: help}, labels)
}

func init() {
	if err := RegisterMetrics(ctrlmetrics.Registry); err != nil {
		panic(err)
	}
}

// RegisterMetrics registers the metrics of this package, which controller-runtime's registry has
// already, in another one.
func RegisterMetrics(r prometheus.Registerer) error {
	for _, c := range []prometheus.Collector{epochs, owned, served, moving, leases, barriers, fencedWrites, sessions} {
		var again prometheus.AlreadyRegisteredError
		if err := r.Register(c); err != nil && !errors.As(err, &again) {
			return err
		}
	}
	return nil
}

// metrics are those of one member.
type metrics struct {
	epoch, owned, served, moving, leases prometheus.Gauge
	barrier                              prometheus.Observer
	fencedWrites, sessions               prometheus.Counter
}

func newMetrics(group, member string) *metrics {
	return &metrics{
		epoch:        epochs.WithLabelValues(group, member),
		owned:        owned.WithLabelValues(group, member),
		served:       served.WithLabelValues(group, member),
		moving:       moving.WithLabelValues(group, member),
		leases:       leases.WithLabelValues(group, member),
		barrier:      barriers.WithLabelValues(group, member),
		fencedWrites: fencedWrites.WithLabelValues(group, member),
		sessions:     sessions.WithLabelValues(group, member),
	}
}

func (m *metrics) observe(e *sharding.Member) {
	s := e.Slice()
	m.epoch.Set(float64(s.Epoch))
	m.owned.Set(float64(s.Owned.Len()))
	m.served.Set(float64(e.Served().Len()))
	m.moving.Set(float64(s.Moving()))
	held := 0.0
	if e.Holds(Now()) {
		held = 1
	}
	m.leases.Set(held)
}
