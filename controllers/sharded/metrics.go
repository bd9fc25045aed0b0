package sharded

import (
	"github.com/prometheus/client_golang/prometheus"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/drover-sh/drover/internal/sharding"
)

// These are the metrics of the caches. The metrics of the member itself are in package membership.
var (
	blockedReads = newCounterVec("blocked_reads_total", "Reads that had to wait for a cache to become complete.")
	liveReads    = newCounterVec("live_reads_total", "Reads that the API server answered: of what is not owned, of what the cache does not show, "+
		"lists outside of a reconcile, and checks for transfers.", "reason")
	lists      = newCounterVec("lists_total", "Lists that were started for a handoff or after a watch was lost.", "resource")
	unfiltered = newGaugeVec("unfiltered", "1 while the API server sends what was not selected; of groups with selector ShardRange.")
	watched    = newGaugeVec("watched_virtual_nodes", "Shards that the member's watches select. Others than its own are dropped.")
)

func newGaugeVec(name, help string) *prometheus.GaugeVec {
	return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "drover_sharded_" + name, Help: help}, []string{"group", "member", "resource"})
}

func newCounterVec(name, help string, extraLabels ...string) *prometheus.CounterVec {
	labels := append([]string{"group", "member"}, extraLabels...)
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "drover_sharded_" + name, Help: help}, labels)
}

func init() { ctrlmetrics.Registry.MustRegister(blockedReads, liveReads, lists, unfiltered, watched) }

// metrics gives access to the time series of one member.
type metrics struct {
	group, member string
	blockedReads  prometheus.Counter
}

func newMetrics(group, member string) *metrics {
	return &metrics{group: group, member: member, blockedReads: blockedReads.WithLabelValues(group, member)}
}

func (m *metrics) liveReads(reason string) prometheus.Counter {
	return liveReads.WithLabelValues(m.group, m.member, reason)
}

func (m *metrics) lists(r sharding.Resource) prometheus.Counter {
	return lists.WithLabelValues(m.group, m.member, string(r))
}

func (m *metrics) unfiltered(r sharding.Resource) prometheus.Gauge {
	return unfiltered.WithLabelValues(m.group, m.member, string(r))
}

func (m *metrics) watched(r sharding.Resource) prometheus.Gauge {
	return watched.WithLabelValues(m.group, m.member, string(r))
}
