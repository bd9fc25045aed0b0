package schedulers

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// gcCycle is the start of a cycle of Go's garbage collector.
//
// In a large cluster, one collection can cost more than all pods of a round, and a round has only a few collections, or none. So each
// round starts with a new cycle, and pays for its share of the collection that is still to come when it ends.
type gcCycle struct {
	// cost is the CPU time of one collection.
	cost time.Duration
	// room is the number of bytes that the process can allocate until the next collection.
	room float64
}

// debt returns the share of a collection for the garbage that is there when only roomLeft bytes remain.
func (c gcCycle) debt(roomLeft float64) time.Duration {
	share := min(max(1-roomLeft/c.room, 0), 1)
	return time.Duration(share * float64(c.cost))
}

// startGCCycle makes the scheduler collect its garbage.
func (s *Scheduler) startGCCycle() (gcCycle, error) {
	costOf := func(path string) (time.Duration, error) {
		return s.cpuTimeOf(func() error {
			_, err := s.get(path)
			return err
		})
	}
	// The only way to start a collection also writes a profile of the heap.
	profile, err := costOf("/debug/pprof/heap")
	if err != nil {
		return gcCycle{}, err
	}
	both, err := costOf("/debug/pprof/heap?gc=1")
	if err != nil {
		return gcCycle{}, err
	}
	room, err := s.roomUntilGC()
	return gcCycle{cost: max(both-profile, 0), room: room}, err
}

func (s *Scheduler) roomUntilGC() (float64, error) {
	page, err := s.get("/metrics")
	if err != nil {
		return 0, err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(page))
	if err != nil {
		return 0, fmt.Errorf("reading the metrics: %w", err)
	}
	goal := families["go_memstats_next_gc_bytes"].GetMetric()
	heap := families["go_memstats_heap_alloc_bytes"].GetMetric()
	if len(goal) == 0 || len(heap) == 0 {
		return 0, errors.New("the metrics lack go_memstats_next_gc_bytes or go_memstats_heap_alloc_bytes")
	}
	return goal[0].GetGauge().GetValue() - heap[0].GetGauge().GetValue(), nil
}
