package admission

import (
	"context"

	schedulingv1 "k8s.io/api/scheduling/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/pass"
)

// readFullSnapshot reads all the input for a pass. requests is nil if the cluster does not serve ProvisioningRequests.
func (c *Controller) readFullSnapshot(ctx context.Context) (snapshot *pass.Snapshot, requests booking.Class, err error) {
	cluster, err := c.cluster.Read(ctx, c.client)
	if err != nil {
		return nil, nil, err
	}
	snapshot, err = c.readCheckSnapshot(ctx, cluster)
	if err != nil {
		return nil, nil, err
	}
	if c.class != nil {
		requests, err = c.class.Begin(ctx, cluster)
		snapshot.Class = requests
	}
	return snapshot, requests, err
}

// readCheckSnapshot reads only the input that the admission check itself needs, without the ProvisioningRequests.
func (c *Controller) readCheckSnapshot(ctx context.Context, cluster *booking.Cluster) (*pass.Snapshot, error) {
	var (
		admissionChecks kueue.AdmissionCheckList
		flavors         kueue.ResourceFlavorList
		topologies      kueue.TopologyList
		queues          kueue.ClusterQueueList
		priorityClasses schedulingv1.PriorityClassList
	)
	if err := booking.List(ctx, c.client, []client.ObjectList{&admissionChecks, &flavors, &topologies, &priorityClasses}); err != nil {
		return nil, err
	}
	snapshot := &pass.Snapshot{
		Cluster:         cluster,
		Now:             c.clock.Now(),
		Random:          c.random,
		Flavors:         flavors.Items,
		Topologies:      topologies.Items,
		PriorityClasses: priorityClasses.Items,
		References:      booking.ReferencesOf(c.client),
	}
	snapshot.Fence = c.fence.Read(ctx, snapshot.Now)
	if err := c.addChecks(ctx, snapshot, admissionChecks.Items); err != nil {
		return nil, err
	}
	c.triggers.setChecks(snapshot)
	err := booking.List(ctx, c.client, []client.ObjectList{&queues})
	if err != nil {
		return nil, err
	}
	snapshot.Queues = queues.Items
	snapshot.Workloads, err = c.workloads.All(ctx)
	if err != nil {
		return nil, err
	}
	snapshot.Stages = c.stages.Read(ctx, c.apiReader, snapshot.Workloads, snapshot.Now)
	return snapshot, nil
}

// addChecks adds this controller's AdmissionChecks to the snapshot, with their configurations. It also records the names of the
// AdmissionChecks that Kueue's ProvisioningRequest controller handles.
func (c *Controller) addChecks(ctx context.Context, snapshot *pass.Snapshot, admissionChecks []kueue.AdmissionCheck) error {
	for i := range admissionChecks {
		admissionCheck := &admissionChecks[i]
		switch admissionCheck.Spec.ControllerName {
		case kueue.ProvisioningRequestControllerName:
			snapshot.ClassChecks = append(snapshot.ClassChecks, admissionCheck.Name)
		case checks.ControllerName:
			check, err := checks.Read(ctx, c.client, admissionCheck)
			if err != nil {
				return err
			}
			if snapshot.FixedNodes {
				check.LimitToFixedNodes()
			}
			snapshot.Checks = append(snapshot.Checks, check)
		}
	}
	return nil
}
