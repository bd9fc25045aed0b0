package sharded

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
)

// A Turn identifies one uninterrupted period in which a member owns a Virtual Node. A later turn has a higher number.
//
// Deprecated: Use sharding.Epoch.
type Turn = sharding.Epoch

// Refused reports whether the error of a write means that the API server did not carry out the write.
//
// Deprecated: Use errors.Is with ErrFenced and ErrNotOwned, and k8s.io/apimachinery/pkg/api/errors for other errors.
func Refused(err error) bool { return isDefiniteFailure(err) }

// RegisterMetrics registers the metrics of sharded controllers with r. The registry of controller-runtime has them already.
// It is safe to call RegisterMetrics more than once.
//
// Deprecated: Use controller-runtime's registry, which has all these metrics, or membership.RegisterMetrics for the metrics of a member.
func RegisterMetrics(r prometheus.Registerer) error {
	for _, c := range []prometheus.Collector{blockedReads, liveReads, lists, unfiltered, watched} {
		if err := r.Register(c); err != nil && !errors.As(err, &prometheus.AlreadyRegisteredError{}) {
			return err
		}
	}
	return membership.RegisterMetrics(r)
}
