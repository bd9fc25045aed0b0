package fleetclient

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"k8s.io/utils/clock"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/manager/operator"
)

// States of a MachineObservation.
const (
	Registered = "Registered"
	Ready      = "Ready"
	Draining   = "Draining"
	Drained    = "Drained"
	Kept       = "Kept"
	Gone       = "Gone"
)

// Reporter sends the latest observation of each machine to the autoscaler until it is acknowledged. A new observation replaces the previous
// one.
type Reporter struct {
	clusterID string
	client    fleetpb.CapacityFeedClient
	clock     clock.Clock
	outage    Outage
	timeout   time.Duration
	metrics   *operator.Metrics
	// OnAcknowledged is called with the ids of the machines whose observation the autoscaler acknowledged.
	OnAcknowledged func(ids ...string)

	mu           sync.Mutex
	observations map[reportKey]Observation
	wake         chan struct{} // has a token if there is something to send
}

// reportKey identifies an observation. A machine has two: its state, and that its node cannot be drained (Kept).
type reportKey struct {
	machine string
	kept    bool
}

// Observation is the latest one of a machine.
type Observation struct {
	*fleetpb.MachineObservation
	Acknowledged time.Time // zero: not yet
}

// maxReports bounds the observations in one message.
const maxReports = 256

func keyOf(o *fleetpb.MachineObservation) reportKey {
	return reportKey{machine: o.GetId(), kept: o.GetState() == Kept}
}

// Report replaces the machine's observation and sends it. It returns false if nothing changed.
func (r *Reporter) Report(o *fleetpb.MachineObservation) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := keyOf(o)
	if proto.Equal(r.observations[key].MachineObservation, o) {
		return false
	}
	if r.observations == nil {
		r.observations = map[reportKey]Observation{}
	}
	r.observations[key] = Observation{MachineObservation: o}
	operator.Signal(r.wake)
	return true
}

// Latest returns the last observed state of the machine; empty if there is none.
func (r *Reporter) Latest(machine string) Observation {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.observations[reportKey{machine: machine}]
}

// Repeat sends the latest state of a machine again.
func (r *Reporter) Repeat(machine string) {
	r.repeat(func(key reportKey) bool { return key == reportKey{machine: machine} })
}

func (r *Reporter) repeat(selects func(reportKey) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, known := range r.observations {
		if selects(key) {
			// A copy, so that the response to a send in flight does not acknowledge it.
			r.observations[key] = Observation{MachineObservation: proto.CloneOf(known.MachineObservation)}
		}
	}
	operator.Signal(r.wake)
}

// Forget drops the state of a machine without a report.
func (r *Reporter) Forget(machine string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.observations, reportKey{machine: machine})
}

// ForgetKept drops the observations Kept of machines that are no candidates any more.
func (r *Reporter) ForgetKept(isCandidate func(machine string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.observations, func(key reportKey, _ Observation) bool { return key.kept && !isCandidate(key.machine) })
}

// Start implements manager.Runnable.
func (r *Reporter) Start(ctx context.Context) error {
	for ctx.Err() == nil {
		batch := r.unacknowledged()
		if len(batch) == 0 {
			select {
			case <-ctx.Done():
			case <-r.wake:
			}
			continue
		}
		if err := r.send(ctx, batch); err == nil {
			r.metrics.Reports.WithLabelValues(operator.Success).Inc()
			r.outage.Succeeded()
		} else if ctx.Err() == nil {
			r.metrics.Reports.WithLabelValues(operator.Error).Inc()
			operator.Sleep(ctx, r.clock, r.outage.Failed(err, "reports are sent when it is back"))
		}
	}
	return nil
}

// unacknowledged returns the reports that the autoscaler has not confirmed, sorted by machine. A refused drain is reported last.
func (r *Reporter) unacknowledged() (batch []*fleetpb.MachineObservation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, known := range r.observations {
		if known.Acknowledged.IsZero() {
			batch = append(batch, known.MachineObservation)
		}
	}
	slices.SortFunc(batch, func(a, b *fleetpb.MachineObservation) int {
		return cmp.Or(cmp.Compare(a.GetId(), b.GetId()), podneeds.CompareBools(keyOf(a).kept, keyOf(b).kept))
	})
	return batch[:min(len(batch), maxReports)]
}

func (r *Reporter) send(ctx context.Context, batch []*fleetpb.MachineObservation) error {
	limited, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	answer, err := r.client.ReportMachines(limited, &fleetpb.MachineReport{ClusterId: r.clusterID, Machines: batch})
	switch rejected := status.Code(err) == codes.InvalidArgument; {
	case rejected && len(batch) > 1: // an invalid observation must not block the others
		for i := range batch {
			if err := r.send(ctx, batch[i:i+1]); err != nil {
				return err
			}
		}
		return nil
	case rejected:
		r.outage.Log.Error(err, "The autoscaler rejected a report; it is dropped", "machine", batch[0].GetId(), "state", batch[0].GetState())
	case !answer.GetAcknowledged():
		return fmt.Errorf("reporting %d machines: %w", len(batch), cmp.Or(err, ErrNotAcknowledged))
	}
	r.markAcknowledged(batch)
	return nil
}

// markAcknowledged marks the observations of a batch as acknowledged, except those that were replaced since.
func (r *Reporter) markAcknowledged(batch []*fleetpb.MachineObservation) {
	r.mu.Lock()
	var ids []string
	for _, o := range batch {
		key := keyOf(o)
		if r.observations[key].MachineObservation != o {
			continue
		}
		ids = append(ids, o.GetId())
		r.observations[key] = Observation{MachineObservation: o, Acknowledged: r.clock.Now()}
		if o.GetState() == Gone {
			delete(r.observations, key)
		}
	}
	r.mu.Unlock()
	r.OnAcknowledged(ids...)
}
