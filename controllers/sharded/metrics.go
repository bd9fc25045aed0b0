package sharded

import (
	"github.com/prometheus/client_golang/prometheus"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
)

// The metrics of the caches. Package membership has those of the member.
var (
	blockedReads = counter("blocked_reads_total", "Reads that had to wait for a cache to become complete.")
	liveReads    = counter("live_reads_total", "Reads that the API server answered: of what is not owned, of what the cache does not show, "+
		"lists outside of a reconcile, and checks for transfers.", "reason")
	lists      = counter("lists_total", "Lists that were started for a handoff or after a watch was lost.", "resource")
	unfiltered = gauge("unfiltered", "1 while the API server sends what was not selected; of groups with selector ShardRange.")
	watched    = gauge("watched_virtual_nodes", "Virtual Nodes that the member's watches select. Others than its own are dropped.")
)

func gauge(name, help string) *prometheus.GaugeVec {
	return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "drover_sharded_" + name, Help: help}, []string{"group", "member", "resource"})
}

func counter(name, help string, more ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "drover_sharded_" + name, Help: help},
		append([]string{"group", "member"}, more...))
}

func init() { ctrlmetrics.Registry.MustRegister(blockedReads, liveReads, lists, unfiltered, watched) }

// metrics are those of one member.
type metrics struct {
	blockedReads        prometheus.Counter
	liveReads, lists    func(label string) prometheus.Counter
	unfiltered, watched func(resource string) prometheus.Gauge
}

func newMetrics(group, member string) *metrics {
	counters := func(vec *prometheus.CounterVec) func(string) prometheus.Counter {
		return func(label string) prometheus.Counter { return vec.WithLabelValues(group, member, label) }
	}
	gauges := func(vec *prometheus.GaugeVec) func(string) prometheus.Gauge {
		return func(label string) prometheus.Gauge { return vec.WithLabelValues(group, member, label) }
	}
	return &metrics{
		blockedReads: blockedReads.WithLabelValues(group, member),
		liveReads:    counters(liveReads), lists: counters(lists), unfiltered: gauges(unfiltered), watched: gauges(watched),
	}
}
