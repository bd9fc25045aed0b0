// Package backlogmetrics has the gauges of the workloads that wait in Kueue. Package backlog decides which these are.
package backlogmetrics

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/backlog"
	"github.com/drover-sh/drover/internal/kueue/booking"
)

// +kubebuilder:rbac:groups=kueue.x-k8s.io,resources=clusterqueues;localqueues;workloads,verbs=list;watch

// collectTimeout limits the wait of a scrape for the cache.
const collectTimeout = 2 * time.Second

var (
	backlogWorkloads = prometheus.NewDesc("drover_kueue_backlog_workloads",
		"Workloads that wait, by ClusterQueue and state: Queued for quota, AtCheck, or in a BackOff. A queue that does not exist has no name.",
		[]string{"cluster_queue", "state"}, nil)
	longestWait = prometheus.NewDesc("drover_kueue_longest_wait_seconds",
		"The longest wait in a ClusterQueue, since the workload was created or last lost its admission. It includes back-offs.",
		[]string{"cluster_queue"}, nil)
)

// Collector counts the waiting workloads of all queues at each scrape. The admission check could not do that, as workloads of queues
// without it cause no pass.
type Collector struct {
	Cache client.Reader
	Clock clock.PassiveClock
	// Enabled is true while this replica runs the check. Other replicas report nothing, so that no workload counts twice.
	Enabled atomic.Bool
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(descriptions chan<- *prometheus.Desc) {
	descriptions <- backlogWorkloads
	descriptions <- longestWait
}

// Collect implements prometheus.Collector. It logs an error, as an invalid metric would fail the whole scrape.
func (c *Collector) Collect(metrics chan<- prometheus.Metric) {
	if !c.Enabled.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), collectTimeout)
	defer cancel()
	now := c.Clock.Now()
	tallies, err := c.count(ctx, now)
	if err != nil {
		ctrl.Log.WithName("kueue-backlog").Error(err, "Cannot count the waiting workloads")
		return
	}
	for queue, tally := range tallies {
		for _, state := range backlog.WaitingStates() {
			metrics <- prometheus.MustNewConstMetric(backlogWorkloads, prometheus.GaugeValue, float64(tally.ByState[state]), queue, string(state))
		}
		var wait time.Duration
		if !tally.Since.IsZero() {
			wait = max(now.Sub(tally.Since), 0)
		}
		metrics <- prometheus.MustNewConstMetric(longestWait, prometheus.GaugeValue, wait.Seconds(), queue)
	}
}

// count returns a tally for each ClusterQueue. Workloads whose queue does not exist count under the empty name, so that a user's names
// create no series.
func (c *Collector) count(ctx context.Context, now time.Time) (map[string]*backlog.Tally, error) {
	var (
		clusterQueues kueue.ClusterQueueList
		localQueues   kueue.LocalQueueList
		all           kueue.WorkloadList
	)
	if err := booking.List(ctx, c.Cache, []client.ObjectList{&clusterQueues, &localQueues, &all}); err != nil {
		return nil, err
	}
	tallies := map[string]*backlog.Tally{}
	for i := range clusterQueues.Items {
		tallies[clusterQueues.Items[i].Name] = &backlog.Tally{}
	}
	ofLocalQueue := map[client.ObjectKey]*backlog.Tally{}
	for i := range localQueues.Items {
		local := &localQueues.Items[i]
		ofLocalQueue[client.ObjectKeyFromObject(local)] = tallies[string(local.Spec.ClusterQueue)]
	}
	withoutQueue := &backlog.Tally{}
	for i := range all.Items {
		wl := &all.Items[i]
		if tally := ofLocalQueue[client.ObjectKey{Namespace: wl.Namespace, Name: string(wl.Spec.QueueName)}]; tally != nil {
			tally.Add(wl, now)
		} else if withoutQueue.Add(wl, now) {
			tallies[""] = withoutQueue
		}
	}
	return tallies, nil
}
