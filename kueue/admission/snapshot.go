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

// snapshot reads the input of a pass, except for the class and the other holders.
func (p *Pass) snapshot(ctx context.Context, in *booking.Cluster) (s *pass.Snapshot, err error) {
	var (
		all        kueue.AdmissionCheckList
		flavorList kueue.ResourceFlavorList
		queues     kueue.ClusterQueueList
		priorities schedulingv1.PriorityClassList
	)
	if err := booking.List(ctx, p.client, []client.ObjectList{&all, &flavorList, &queues, &priorities}); err != nil {
		return nil, err
	}
	s = &pass.Snapshot{
		Cluster: in, Now: p.clock.Now(), Random: p.random,
		Flavors: flavorList.Items, Queues: queues.Items, PriorityClasses: priorities.Items, References: booking.ReferencesOf(p.client),
	}
	for i := range all.Items {
		switch object := &all.Items[i]; object.Spec.ControllerName {
		case kueue.ProvisioningRequestControllerName:
			s.ClassChecks = append(s.ClassChecks, object.Name)
		case ControllerName:
			check, err := checks.Read(ctx, p.client, object)
			if err != nil {
				return nil, err
			}
			s.Checks = append(s.Checks, check)
		}
	}
	if s.Workloads, err = p.workloads.All(ctx); err != nil {
		return nil, err
	}
	s.Stages = p.stages.Read(ctx, p.live, s.Workloads, s.Now)
	return s, nil
}

// read returns the whole input of a pass. The class is nil if it does not run.
func (p *Pass) read(ctx context.Context) (s *pass.Snapshot, class booking.Class, err error) {
	in, err := booking.ReadCluster(ctx, p.client, p.namespace, p.devices, p.claims)
	if err != nil {
		return nil, nil, err
	}
	if s, err = p.snapshot(ctx, in); err != nil {
		return nil, nil, err
	}
	if s.Held, err = booking.HeldExcept(ctx, p.claims, in, claimant, booking.ClassHolder); err != nil {
		return nil, nil, err
	}
	if readClass := booking.ControllersOf(p.claims).ReadClass; readClass != nil {
		class, err = readClass(ctx, in)
		s.Class = class
	}
	return s, class, err
}
