// Package dispatcher implements the MultiKueue dispatcher fleet.lucy.sh/dispatcher. For each workload of a MultiKueue manager it chooses one
// worker cluster and its flavors, reserves the stock in the autoscaler, and nominates the cluster. Each worker reports to the autoscaler what
// only it knows: its free room, its queues, and how its workloads get on.
//
// The package never connects to a worker cluster, never launches nodes, and never moves a workload that a worker has admitted.
//
// Start reading at SetupWithManager. The decisions are in internal/kueue/dispatch.
package dispatcher

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/dispatch"
	"github.com/drover-sh/drover/internal/kueue/expectations"
)

// +kubebuilder:rbac:groups=kueue.x-k8s.io,resources=localqueues;multikueueconfigs;multikueueclusters,verbs=list;watch

// Name is the multiKueue.dispatcherName in Kueue's configuration.
const Name = "fleet.lucy.sh/dispatcher"

const (
	// busyPeriod is the pause between two passes, or two reports, while there is work. idlePeriod is the longest time without a call.
	busyPeriod = 250 * time.Millisecond
	idlePeriod = 5 * time.Second
	// callTimeout limits a call to the autoscaler.
	callTimeout = 5 * time.Second
)

// SetupWithManager adds the dispatcher to the manager of a MultiKueue manager cluster. It runs on the leader. conn is a connection to the
// autoscaler with the dispatcher's certificate, and config has its defaults.
func SetupWithManager(mgr manager.Manager, conn grpc.ClientConnInterface, config configv1alpha1.DispatcherConfig) error {
	devices, err := booking.NewDevices(mgr)
	if err != nil {
		return err
	}
	p := &pass{
		decider: dispatch.Dispatcher{CollectAfter: config.CollectAfter.Duration, StartTimeout: config.StartTimeout.Duration, Devices: devices},
		client:  mgr.GetClient(), autoscaler: fleetpb.NewFleetDispatchClient(conn), clock: clock.RealClock{},
		writer: writer{client: mgr.GetClient(), recorder: mgr.GetEventRecorder("drover-dispatcher"), written: expectations.Written[*kueue.Workload]{},
			described: map[types.UID]time.Time{}},
	}
	return repeat(mgr, "dispatcher", p.run)
}

// SetupWorker makes the manager of a cluster report to the autoscaler while a dispatcher asks for the cluster. conn has the cluster's own
// certificate.
func SetupWorker(mgr manager.Manager, conn grpc.ClientConnInterface, clusterID string, room RoomReader) error {
	r := &reporter{client: mgr.GetClient(), autoscaler: fleetpb.NewFleetDispatchClient(conn), clock: clock.RealClock{}, cluster: clusterID, room: room}
	return repeat(mgr, "room-report", r.run)
}

// repeat runs a step again and again on the leader. Steps poll, as the autoscaler's answers come without an event. An error is logged once.
// A step that takes long gets a longer pause, so that a large cluster costs at most a fifth of a processor.
func repeat(mgr manager.Manager, name string, step func(context.Context) (computed time.Duration, err error)) error {
	log := mgr.GetLogger().WithName(name)
	return mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		for failed := ""; ; {
			computed, err := step(ctx)
			if err == nil {
				failed = ""
			} else if err.Error() != failed && ctx.Err() == nil {
				failed = err.Error()
				log.Error(err, "A step has failed, and is repeated")
			}
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(min(max(busyPeriod, 4*computed), idlePeriod)):
			}
		}
	}))
}
