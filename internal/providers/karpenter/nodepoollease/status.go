package nodepoollease

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

var fallbackMetric = prometheus.NewDesc("drover_nodepool_fallback",
	"For each NodePool that is taken over: 1 while Karpenter launches its nodes, otherwise 0.", []string{"nodepool"}, nil)

// Status is the metric of the NodePools that are taken over. Both programs have it, as either one may be away. It is safe for concurrent use.
type Status struct {
	mu     sync.Mutex
	byName map[string]float64
}

// Set replaces all NodePools.
func (s *Status) Set(pools []*unstructured.Unstructured) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byName = map[string]float64{}
	for _, pool := range pools {
		switch {
		case Blocked(pool):
			s.byName[pool.GetName()] = 0
		case Taken(pool):
			s.byName[pool.GetName()] = 1
		}
	}
}

// AnyTaken reports whether a NodePool is taken over, also if it has fallen back.
func (s *Status) AnyTaken() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.byName) > 0
}

// Describe implements prometheus.Collector.
func (s *Status) Describe(out chan<- *prometheus.Desc) { out <- fallbackMetric }

// Collect implements prometheus.Collector.
func (s *Status) Collect(out chan<- prometheus.Metric) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, value := range s.byName {
		out <- prometheus.MustNewConstMetric(fallbackMetric, prometheus.GaugeValue, value, name)
	}
}
