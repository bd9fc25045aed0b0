package sharded

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
)

// A Turn identifies the time for which a member owns a Virtual Node without a break. A later turn has a higher number.
//
// Deprecated: Use sharding.Epoch.
type Turn = sharding.Epoch

// Refused reports whether the error of a write means that the API server did not carry it out.
//
// Deprecated: Use errors.Is with ErrFenced and ErrNotOwned, and k8s.io/apimachinery/pkg/api/errors for the rest.
func Refused(err error) bool { return refused(err) }

// RegisterMetrics registers the metrics of sharded controllers in another registry than that of controller-runtime. It may be
// called again.
//
// Deprecated: Use controller-runtime's registry, which has all of them, or membership.RegisterMetrics for those of a member.
func RegisterMetrics(r prometheus.Registerer) error {
	for _, c := range []prometheus.Collector{blockedReads, liveReads, lists, unfiltered, watched} {
		if err := r.Register(c); err != nil && !errors.As(err, &prometheus.AlreadyRegisteredError{}) {
			return err
		}
	}
	return membership.RegisterMetrics(r)
}
