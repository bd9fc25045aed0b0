package runner

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/certexpiry"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/plan/lowerbound"
)

// Metrics of the autoscaler; all names begin with drover_autoscaler_.
type Metrics struct {
	RollUps, Reports, events, lists, calls *prometheus.CounterVec
	storeErrors                            prometheus.Counter
	passes, Launches                       prometheus.Histogram
	Certificates                           *certexpiry.Collector
}

func newMetrics(registry prometheus.Registerer, env *env, hub *Hub) *Metrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: "drover", Subsystem: "autoscaler", Name: name, Help: help}, labels)
	}
	m := &Metrics{
		RollUps: counter("rollups_total", "Demand reports by result: stored, unchanged, gap, late, refused, invalid, unavailable.", "result"),
		Reports: counter("machine_reports_total", "Machine reports by result: stored, invalid, unavailable.", "result"),
		events:  counter("provider_events_total", "Provider events by type.", "type"),
		lists:   counter("provider_surveys_total", "Listings of the provider's machines by result: ok, error.", "result"),
		calls:   counter("provider_calls_total", "Provider calls by verb and result: accepted, refused.", "verb", "result"),
		storeErrors: prometheus.NewCounter(prometheus.CounterOpts{Namespace: "drover", Subsystem: "autoscaler",
			Name: "store_errors_total", Help: "Failed writes to the state store."}),
		passes: prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: "drover", Subsystem: "autoscaler",
			Name: "pass_duration_seconds", Help: "Time of one planning pass over all clusters.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 4, 9)}),
		Launches: prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: "drover", Subsystem: "autoscaler",
			Name: "launch_duration_seconds", Help: "Time from the request of a machine until its Node was Ready.",
			Buckets: prometheus.ExponentialBuckets(1, 2, 12)}),
		Certificates: certexpiry.New("drover_autoscaler"),
	}
	registry.MustRegister(m.Certificates)
	registry.MustRegister(m.RollUps, m.Reports, m.events, m.lists, m.calls, m.storeErrors, m.passes, m.Launches, gauges{env: env, hub: hub})
	return m
}

// gauges is a collector that reads the engine when it is scraped. It keeps nothing, so a cluster that has moved to another replica has no series.
type gauges struct {
	env *env
	hub *Hub
}

// maxStockSeries is up to how many pools all have a series of offering_available.
const maxStockSeries = 500

// gaugeSet has the gauges of one scrape.
type gaugeSet struct {
	machines, pods, held, silent, halted, reclaims, available, feeds   *prometheus.GaugeVec
	overdue, overdueFor, closed, repairsHeld, drainsStopped, unmatched *prometheus.GaugeVec
	cost, bound, reserved, unused, slowed, unreachable                 *prometheus.GaugeVec
	failedTerminations, foreign, ignored, kept                         *prometheus.GaugeVec
	all                                                                []*prometheus.GaugeVec
}

func newGaugeSet() (v gaugeSet) {
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		v.all = append(v.all, prometheus.NewGaugeVec(prometheus.GaugeOpts{Namespace: "drover", Subsystem: "autoscaler", Name: name, Help: help}, labels))
		return v.all[len(v.all)-1]
	}
	v.machines = gauge("machines", "Machines by cluster and state.", "cluster", "state")
	v.pods = gauge("pods", "Demand in pods by cluster and result: Met, InFlight, Short.", "cluster", "verdict")
	v.held = gauge("cluster_held", "1 while only interrupted machines are removed from the cluster.", "cluster")
	v.silent = gauge("cluster_silent", "1 while the cluster's demand reports have stopped.", "cluster")
	v.unreachable = gauge("cluster_unreachable", "1 while the provider cannot reach the cluster's API server: nothing is launched or removed.", "cluster")
	v.halted = gauge("cluster_state_corrupt", "1 while the cluster's stored state cannot be read: nothing is launched, ended or acknowledged.", "cluster")
	v.reclaims = gauge("reclaims_wanted", "Machines that the cluster is asked to drain, chosen or not.", "cluster")
	v.overdue = gauge("overdue_machines", "Machines that have to be replaced, and are still in service.", "cluster")
	v.overdueFor = gauge("longest_overdue_seconds", "The longest time for which a machine in service has been due for replacement.", "cluster")
	v.closed = gauge("closed_machines", "Machines that get no new pods, so that they can be replaced or removed.", "cluster")
	v.repairsHeld = gauge("cluster_repairs_held", "1 while more Nodes are not Ready than may be replaced at a time, and until they are repaired.", "cluster")
	v.kept = gauge("kept_node", "1 for each node that is NotReady, Outdated or Empty, and stays for the local volume of a claim. "+
		"Without a claim, an annotation forbids its repair.", "cluster", "node", "claim", "state")
	v.drainsStopped = gauge("cluster_drains_stopped",
		"1 while consolidations and node replacements wait, as the replacement pods of several workloads have failed.", "cluster")
	v.unmatched = gauge("unmatched_nodes", "Ready Nodes with the provider's label that match no machine.", "cluster")
	v.unused = gauge("unused_nodes", "Nodes of the last day that were launched for pods, and got none.", "cluster")
	v.slowed = gauge("slowed_launches", "Needs and machines for whose pods nothing is launched for now, as too many nodes were unused.", "cluster")
	v.failedTerminations = gauge("failed_terminations", "Machines that the provider fails to terminate.", "cluster")
	v.foreign = gauge("foreign_machines", "Listed machines that are left alone: the provider has not launched them, and they have no Node.", "cluster")
	v.cost = gauge("cost_per_hour", "The price of the cluster's machines, those on their way included.", "cluster")
	v.bound = gauge("cost_bound_per_hour", "The least that the cluster's pods could cost, if nodes and pods could be divided.", "cluster")
	v.available = gauge("offering_available", "Machines of an offering that can still be launched, by domain.", "offering", "domain")
	v.reserved = gauge("reserved_machines", "Machines that dispatchers have reserved for the cluster, and that it has not launched yet.", "cluster", "offering", "domain")
	v.ignored = gauge("file_ignored", "1 while a changed file is invalid, and the last valid one is used. The file is configuration or offerings.", "file")
	v.feeds = gauge("feed_subscribers", "Open status streams.")
	return v
}

// Describe implements prometheus.Collector.
func (gauges) Describe(ch chan<- *prometheus.Desc) {
	for _, gauge := range newGaugeSet().all {
		gauge.Describe(ch)
	}
}

// Collect implements prometheus.Collector.
func (g gauges) Collect(ch chan<- prometheus.Metric) {
	v := newGaugeSet()
	one := map[bool]float64{true: 1}
	var offerings []capacity.Offering
	states := map[string]engine.Status{}
	g.env.Read(func(now time.Time, e *engine.Engine) {
		offerings = e.Stock()
		for _, file := range engine.Files {
			v.ignored.WithLabelValues(string(file)).Set(one[e.Ignores(file)])
		}
		for _, id := range e.Clusters() {
			s := e.Status(id)
			for _, state := range machine.States {
				v.machines.WithLabelValues(id, string(state)).Set(float64(s.Machines[state]))
			}
			for _, verdict := range []plan.VerdictState{plan.VerdictMet, plan.VerdictInFlight, plan.VerdictShort} {
				v.pods.WithLabelValues(id, string(verdict)).Set(float64(s.Pods[verdict]))
			}
			v.held.WithLabelValues(id).Set(one[s.Held])
			v.silent.WithLabelValues(id).Set(one[s.Silent])
			v.unreachable.WithLabelValues(id).Set(one[s.Unreachable])
			v.halted.WithLabelValues(id).Set(one[s.Halted])
			v.reclaims.WithLabelValues(id).Set(float64(s.Reclaims))
			v.overdue.WithLabelValues(id).Set(float64(s.Overdue))
			v.overdueFor.WithLabelValues(id).Set(now.Sub(cmp.Or(s.OverdueSince, now)).Seconds())
			v.closed.WithLabelValues(id).Set(float64(s.Closed))
			v.repairsHeld.WithLabelValues(id).Set(one[s.RepairsHeld])
			for _, node := range s.KeptNodes {
				v.kept.WithLabelValues(id, node.Name, node.Claim, string(node.State)).Set(1)
			}
			v.drainsStopped.WithLabelValues(id).Set(one[s.DrainsStopped])
			v.unmatched.WithLabelValues(id).Set(float64(s.UnmatchedNodes))
			v.unused.WithLabelValues(id).Set(float64(s.UnusedNodes))
			v.slowed.WithLabelValues(id).Set(float64(s.Slowed))
			v.failedTerminations.WithLabelValues(id).Set(float64(s.FailedTerminations))
			v.foreign.WithLabelValues(id).Set(float64(s.ForeignMachines))
			v.cost.WithLabelValues(id).Set(s.CostPerHour)
			e.Dispatch().Reserved(id, func(offering, domain string, n int32) {
				v.reserved.WithLabelValues(id, offering, domain).Set(float64(n))
			})
			states[id] = s
		}
		for _, o := range e.StockForMetrics(maxStockSeries) {
			for _, d := range o.Domains {
				v.available.WithLabelValues(o.Name, d.Name).Set(float64(d.Available))
			}
		}
	})
	// prices are by the offerings that a cluster may not use.
	prices := map[string]lowerbound.Prices{}
	for id, s := range states { // a linear program for each cluster, so not while the engine is locked
		key := strings.Join(s.Barred, " ")
		offerings := offerings
		if s.OwnOfferings != nil {
			key = id + "/"
			offerings = s.OwnOfferings
		}
		if _, known := prices[key]; !known {
			prices[key] = lowerbound.NewPrices(slices.DeleteFunc(slices.Clone(offerings), func(o capacity.Offering) bool { return slices.Contains(s.Barred, o.Name) }))
		}
		v.bound.WithLabelValues(id).Set(prices[key].PerHour(s.Needs))
	}
	v.feeds.WithLabelValues().Set(float64(g.hub.Subscribers()))
	for _, gauge := range v.all {
		gauge.Collect(ch)
	}
}

// outcome returns the value of the label "result" for an error.
func outcome(err error, success, failure string) string {
	if err != nil {
		return failure
	}
	return success
}
