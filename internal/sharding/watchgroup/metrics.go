package watchgroup

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/base/certexpiry"
)

// Outcomes of an admission review, as a label of the metric.
const (
	outcomeLabelled = "labelled" // it is created with its labels
	outcomeLate     = "late"     // it takes part, but has no name yet: the backfill labels it
	outcomeStripped = "stripped" // it does not take part, and its labels are removed
	outcomeNone     = "none"     // it does not take part
	outcomeError    = "error"
)

// Metrics are the coordinator's, the webhook's and the backfill's. Their names begin with drover_watchgroup_.
type Metrics struct {
	Writes      *prometheus.CounterVec   // namespace, group, operation
	Revocations *prometheus.CounterVec   // namespace, group
	Admissions  *prometheus.CounterVec   // outcome
	Late        *prometheus.HistogramVec // resource

	certificates *certexpiry.Collector

	mu     sync.Mutex
	groups map[types.NamespacedName]lbv1alpha1.WatchGroupStatus
	now    func() time.Time
}

var groupLabels = []string{"namespace", "group"}

// gauges are computed from the group's status when they are scraped, so that ages grow without an event.
var gauges = []struct {
	desc  *prometheus.Desc
	value func(*lbv1alpha1.WatchGroupStatus, time.Time) float64
}{
	{desc: gauge("members", "Members that hold their Lease."), value: number(func(s *lbv1alpha1.WatchGroupStatus) int32 { return s.Members })},
	{desc: gauge("epoch", "The last change of any slice."), value: number(func(s *lbv1alpha1.WatchGroupStatus) int64 { return s.Epoch })},
	{desc: gauge("owned_virtual_nodes", "Shards that have an owner."),
		value: number(func(s *lbv1alpha1.WatchGroupStatus) int32 { return s.Owned })},
	{desc: gauge("moving_virtual_nodes", "Shards that are moving to another member."),
		value: number(func(s *lbv1alpha1.WatchGroupStatus) int32 { return s.Moving })},
	{desc: gauge("unowned_virtual_nodes", "Shards that have no owner."),
		value: number(func(s *lbv1alpha1.WatchGroupStatus) int32 { return s.Unowned })},
	{desc: gauge("unowned_objects", "Objects whose shards have no owner."),
		value: number(func(s *lbv1alpha1.WatchGroupStatus) int32 { return s.UnownedObjects })},
	{desc: gauge("unowned_seconds", "For how long some shard has had no owner; 0 if all have one, and before the first member."),
		value: func(s *lbv1alpha1.WatchGroupStatus, now time.Time) float64 {
			c := meta.FindStatusCondition(s.Conditions, lbv1alpha1.ConditionUnowned)
			if c == nil || c.Status != metav1.ConditionTrue || c.Reason == lbv1alpha1.ReasonWaitingForFirstMember {
				return 0
			}
			return now.Sub(c.LastTransitionTime.Time).Seconds()
		}},
	{desc: gauge("unlabelled_objects", "Objects that take part and have no label: no member reconciles them."),
		value: number(func(s *lbv1alpha1.WatchGroupStatus) int32 { return s.UnlabelledObjects })},
	{desc: gauge("oldest_unlabelled_seconds", "Age of the oldest object that takes part and has no label; 0 if there is none."),
		value: func(s *lbv1alpha1.WatchGroupStatus, now time.Time) float64 {
			if s.OldestUnlabelled == nil {
				return 0
			}
			return now.Sub(s.OldestUnlabelled.Time).Seconds()
		}},
	{desc: gauge("accepted", "1 if the group is accepted, 0 if its spec is refused."), value: number(func(s *lbv1alpha1.WatchGroupStatus) int32 {
		if meta.IsStatusConditionTrue(s.Conditions, lbv1alpha1.ConditionAccepted) {
			return 1
		}
		return 0
	})},
}

func number[T int32 | int64](value func(*lbv1alpha1.WatchGroupStatus) T) func(*lbv1alpha1.WatchGroupStatus, time.Time) float64 {
	return func(s *lbv1alpha1.WatchGroupStatus, _ time.Time) float64 { return float64(value(s)) }
}

func gauge(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("drover_watchgroup_"+name, help, groupLabels, nil)
}

// NewMetrics registers the metrics with reg.
func NewMetrics(reg prometheus.Registerer) (*Metrics, error) {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "drover_watchgroup_" + name, Help: help}, labels)
	}
	m := &Metrics{
		Writes: counter("slice_writes_total", "Writes of slices that the API server accepted.",
			"namespace", "group", "operation"),
		Revocations: counter("revocations_total", "Sessions that ended and were removed from their Leases.", groupLabels...),
		Admissions:  counter("admissions_total", "New objects that the webhook handled, by outcome.", "outcome"),
		Late: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "drover_watchgroup_label_delay_seconds",
			Help:    "Age of objects when the backfill labelled them.",
			Buckets: []float64{.05, .1, .5, 1, 5, 30, 300, 3600},
		}, []string{"resource"}),
		groups:       make(map[types.NamespacedName]lbv1alpha1.WatchGroupStatus),
		now:          time.Now,
		certificates: certexpiry.New("drover_watchgroup"),
	}
	for _, c := range []prometheus.Collector{m.Writes, m.Revocations, m.Admissions, m.Late, m.certificates, m} {
		if err := reg.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, g := range gauges {
		ch <- g.desc
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	for key, status := range m.groups {
		for _, g := range gauges {
			ch <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, g.value(&status, now), key.Namespace, key.Name)
		}
	}
}

func (m *Metrics) record(g *lbv1alpha1.WatchGroup) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.groups[types.NamespacedName{Namespace: g.Namespace, Name: g.Name}] = *g.Status.DeepCopy()
}

func (m *Metrics) forget(key types.NamespacedName) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.groups, key)
	labels := prometheus.Labels{"namespace": key.Namespace, "group": key.Name}
	m.Writes.DeletePartialMatch(labels)
	m.Revocations.DeletePartialMatch(labels)
}
