package kubectl

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/kueue/backlog"
)

// WaitingWorkloads counts the workloads that wait in a LocalQueue of Kueue.
type WaitingWorkloads struct {
	// Queue is NAMESPACE/NAME.
	Queue string `json:"queue"`
	// Workloads is the sum of the next three, which are the states of the command queue.
	Workloads int `json:"workloads"`
	Queued    int `json:"queued"`
	AtCheck   int `json:"atCheck"`
	BackOff   int `json:"backOff"`
	// Longest is the job that has waited longest, and Since is when its wait began.
	Longest string    `json:"longest"`
	Since   time.Time `json:"since"`
}

// waitingCount is the result of a list of all Workloads.
type waitingCount struct {
	now     time.Time
	tallies map[string]*backlog.Tally
	longest map[string]string
	// err is nil also if the cluster has no Kueue, and then installed is false.
	err       error
	installed bool
}

// countWaiting counts the waiting workloads. A broken Kueue must not hide the rest of the status, so the error is a part of the result.
func countWaiting(now time.Time, forEach func(visit func(*kueue.Workload)) error) *waitingCount {
	count := &waitingCount{now: now, tallies: map[string]*backlog.Tally{}, longest: map[string]string{}}
	if err := forEach(count.add); !isAbsent(err) {
		count.installed = true
		count.err = err
	}
	return count
}

func readWaiting(ctx context.Context, server client.Reader, now time.Time) *waitingCount {
	return countWaiting(now, func(visit func(*kueue.Workload)) error {
		return forEachWorkload(ctx, server, metav1.NamespaceAll, visit)
	})
}

// refreshed counts again in a cache, which has no pages. It keeps a count that has failed, as the cache would wait for ever for the kind.
func (c *waitingCount) refreshed(ctx context.Context, cache client.Reader, now time.Time) *waitingCount {
	if c == nil || !c.installed || c.err != nil {
		return c
	}
	return countWaiting(now, func(visit func(*kueue.Workload)) error {
		var list kueue.WorkloadList
		err := cache.List(ctx, &list, client.UnsafeDisableDeepCopy)
		for i := range list.Items {
			visit(&list.Items[i])
		}
		return err
	})
}

func (c *waitingCount) add(workload *kueue.Workload) {
	queue := workload.Namespace + "/" + string(workload.Spec.QueueName)
	tally := cmp.Or(c.tallies[queue], &backlog.Tally{})
	before := tally.Since
	if !tally.Add(workload, c.now) {
		return
	}
	c.tallies[queue] = tally
	job := jobOf(workload)
	isTie := backlog.WaitsSince(workload).Equal(before) // a cache lists in any order
	if !tally.Since.Equal(before) || c.longest[queue] == "" || (isTie && job < c.longest[queue]) {
		c.longest[queue] = job
	}
}

// addTo adds the queues to a status, those with the most workloads first.
func (c *waitingCount) addTo(out *Status) {
	if c == nil {
		return
	}
	if c.err != nil {
		out.WaitingError = c.err.Error()
		return
	}
	for _, queue := range slices.Sorted(maps.Keys(c.tallies)) {
		by := c.tallies[queue].ByState
		row := WaitingWorkloads{Queue: queue, Queued: by[backlog.Queued], AtCheck: by[backlog.AtCheck], BackOff: by[backlog.BackOff],
			Longest: c.longest[queue], Since: c.tallies[queue].Since.UTC()}
		row.Workloads = row.Queued + row.AtCheck + row.BackOff
		out.Waiting = append(out.Waiting, row)
	}
	slices.SortStableFunc(out.Waiting, func(a, b WaitingWorkloads) int { return cmp.Compare(b.Workloads, a.Workloads) })
}

func (s *Status) printWaiting(out terminal.Printer) {
	if s.WaitingError != "" {
		out.Printf("The waiting workloads of Kueue are unknown: %s\n\n", s.WaitingError)
	}
	if len(s.Waiting) == 0 {
		return
	}
	rows := []terminal.Text{"QUEUE\tWAITING\tQUEUED\tAT CHECK\tBACK-OFF\tLONGEST WAIT"}
	for _, w := range s.Waiting {
		rows = append(rows, terminal.Sprintf("%s\t%d\t%d\t%d\t%d\t%s (%s)", w.Queue, w.Workloads, w.Queued, w.AtCheck, w.BackOff,
			humanDuration(s.now.Sub(w.Since)), w.Longest))
	}
	table(out, "Workloads that wait in Kueue (kubectl drover queue -A lists them):", shorten(rows, 2*maxRows))
}

// annotationStandalone is "true" on the manager's pods if the chart has kueue.standalone.
const annotationStandalone = "drover.sh/kueue-standalone"

// standaloneText says why nothing is launched with kueue.standalone.
const standaloneText = "Drover runs only its controllers for Kueue in this cluster, and launches no nodes"

// isStandalone reports whether the manager runs without an autoscaler. Any user can annotate a pod, so offerings prove the opposite.
func (o *objects) isStandalone() bool {
	if len(all[*fleetv1alpha1.AvailableCapacity](o)) > 0 {
		return false
	}
	want[*corev1.Pod](o, selection{app: managerName})
	for _, pod := range o.found[reflect.TypeFor[*corev1.Pod]()] {
		if pod.GetAnnotations()[annotationStandalone] == "true" && pod.GetLabels()[labelApp] == managerName {
			return true
		}
	}
	return false
}
