package bindings

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/drover-sh/drover/internal/bindings/ledger"
)

// source says how a binding has come to the ledger.
type source string

const (
	sourceOwn     source = "own"
	sourceWebhook source = "webhook"
)

var (
	checksTotal = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "drover_bindings_checks_total",
		Help: "Bindings of this scheduler (own) and of others (webhook), by result: admitted, refused, held for a preemptor, or unchecked.",
	}, []string{"source", "result"})
	// It is a vector, so that a standby has no series.
	webhookReachable = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "drover_bindings_webhook_reachable",
		Help: "1 if the leader has registered its webhook, and its last probe through the API server has arrived there. Otherwise 0.",
	}, nil)
)

// RegisterMetrics registers the package's metrics.
func RegisterMetrics(registry prometheus.Registerer) error {
	return errors.Join(registry.Register(checksTotal), registry.Register(webhookReachable))
}

func count(from source, refusal *ledger.Refusal, err error) {
	result := "refused"
	switch {
	case err != nil:
		result = "unchecked"
	case refusal == nil:
		result = "admitted"
	case refusal.Held:
		result = "held"
	}
	checksTotal.WithLabelValues(string(from), result).Inc()
}
