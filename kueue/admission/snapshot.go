package admission

import (
	"context"

	schedulingv1 "k8s.io/api/scheduling/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/checks"
	"github.com/drover-sh/drover/kueue/internal/pass"
)

// readFullSnapshot reads all the input for a pass. The returned booking.Class is nil if the controller for Drover's ProvisioningRequest
// class is not running.
func (p *Pass) readFullSnapshot(ctx context.Context) (snapshot *pass.Snapshot, class booking.Class, err error) {
	cluster, err := booking.ReadCluster(ctx, p.client, p.namespace, p.devices, p.claims)
	if err != nil {
		return nil, nil, err
	}
	snapshot, err = p.readCheckSnapshot(ctx, cluster)
	if err != nil {
		return nil, nil, err
	}
	snapshot.Held, err = booking.HeldExcept(ctx, p.claims, cluster, holderName, booking.ClassHolder)
	if err != nil {
		return nil, nil, err
	}
	if readClass := booking.ControllersOf(p.claims).ReadClass; readClass != nil {
		class, err = readClass(ctx, cluster)
		snapshot.Class = class
	}
	return snapshot, class, err
}

// readCheckSnapshot reads only the input that the admission check itself needs. The snapshot includes neither the ProvisioningRequests nor
// the room on nodes that other controllers have promised.
func (p *Pass) readCheckSnapshot(ctx context.Context, cluster *booking.Cluster) (*pass.Snapshot, error) {
	var (
		admissionChecks kueue.AdmissionCheckList
		flavors         kueue.ResourceFlavorList
		queues          kueue.ClusterQueueList
		priorityClasses schedulingv1.PriorityClassList
	)
	if err := booking.List(ctx, p.client, []client.ObjectList{&admissionChecks, &flavors, &priorityClasses}); err != nil {
		return nil, err
	}
	snapshot := &pass.Snapshot{
		Cluster:         cluster,
		Now:             p.clock.Now(),
		Random:          p.random,
		Flavors:         flavors.Items,
		PriorityClasses: priorityClasses.Items,
		References:      booking.ReferencesOf(p.client),
	}
	snapshot.Fence = p.fence.Read(ctx, snapshot.Now)
	if err := p.addChecks(ctx, snapshot, admissionChecks.Items); err != nil {
		return nil, err
	}
	p.triggers.setChecks(snapshot)
	err := booking.List(ctx, p.client, []client.ObjectList{&queues})
	if err != nil {
		return nil, err
	}
	snapshot.Queues = queues.Items
	snapshot.Workloads, err = p.workloads.All(ctx)
	if err != nil {
		return nil, err
	}
	snapshot.Stages = p.stages.Read(ctx, p.apiReader, snapshot.Workloads, snapshot.Now)
	return snapshot, nil
}

// addChecks adds this controller's AdmissionChecks to the snapshot, with their configurations. It also records the names of the
// AdmissionChecks that Kueue's ProvisioningRequest controller handles.
func (p *Pass) addChecks(ctx context.Context, snapshot *pass.Snapshot, admissionChecks []kueue.AdmissionCheck) error {
	for i := range admissionChecks {
		admissionCheck := &admissionChecks[i]
		switch admissionCheck.Spec.ControllerName {
		case kueue.ProvisioningRequestControllerName:
			snapshot.ClassChecks = append(snapshot.ClassChecks, admissionCheck.Name)
		case ControllerName:
			check, err := checks.Read(ctx, p.client, admissionCheck)
			if err != nil {
				return err
			}
			snapshot.Checks = append(snapshot.Checks, check)
		}
	}
	return nil
}
