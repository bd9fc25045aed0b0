package quota

import (
	"cmp"
	"context"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/shares"
)

// input is the state of the cluster for one pass.
type input struct {
	shares.Input
	fleet shares.Fleet
	// cached has the objects of the owners that may be written.
	cached map[*shares.QuotaOwner]client.Object
}

// listOwners returns the ClusterQueues and then the Cohorts, each sorted by name. They must not be changed.
func listOwners(ctx context.Context, reader client.Reader) (objects []client.Object, err error) {
	var (
		queues  kueue.ClusterQueueList
		cohorts kueue.CohortList
	)
	if err := booking.List(ctx, reader, []client.ObjectList{&queues, &cohorts}); err != nil {
		return nil, err
	}
	for i := range queues.Items {
		objects = append(objects, &queues.Items[i])
	}
	for i := range cohorts.Items {
		objects = append(objects, &cohorts.Items[i])
	}
	slices.SortFunc(objects, func(a, b client.Object) int {
		return cmp.Or(cmp.Compare(kindOf(a), kindOf(b)), cmp.Compare(a.GetName(), b.GetName()))
	})
	return objects, nil
}

func (f *follower) read(ctx context.Context, objects []client.Object) (*input, error) {
	var (
		flavorList kueue.ResourceFlavorList
		local      kueue.LocalQueueList
		all        kueue.WorkloadList
		priorities schedulingv1.PriorityClassList
	)
	if err := booking.List(ctx, f.client, []client.ObjectList{&flavorList, &local, &all, &priorities}); err != nil {
		return nil, err
	}
	reader := booking.ClusterReader{Namespace: f.namespace, FixedNodes: f.fixedNodes}
	if slices.ContainsFunc(flavorList.Items, func(f kueue.ResourceFlavor) bool { return f.Annotations[shares.AnnotationDeviceClasses] != "" }) {
		reader.Devices = f.devices // they are costly to read
	}
	cluster, err := reader.Read(ctx, f.client)
	if err != nil {
		return nil, err
	}
	configs, own, err := f.readChecks(ctx)
	if err != nil {
		return nil, err
	}
	in := &input{
		Input: shares.Input{
			Flavors: map[string]*kueue.ResourceFlavor{}, LocalQueues: map[types.NamespacedName]kueue.ClusterQueueReference{}, OwnChecks: own,
		},
		fleet:  shares.Fleet{Cluster: cluster, Priority: math.MinInt32, Classes: map[string]shares.DeviceClasses{}},
		cached: map[*shares.QuotaOwner]client.Object{},
	}
	for i := range flavorList.Items {
		flavor := &flavorList.Items[i]
		in.Flavors[flavor.Name] = flavor
		in.fleet.Classes[flavor.Name], err = shares.DeviceClassesOf(flavor, cluster.DeviceClasses())
		f.reportInvalid(flavor, err)
	}
	for i := range local.Items {
		in.LocalQueues[client.ObjectKeyFromObject(&local.Items[i])] = local.Items[i].Spec.ClusterQueue
	}
	in.Priorities = podsets.PrioritiesOf(priorities.Items)
	for i := range all.Items {
		if wl := &all.Items[i]; !apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadFinished) {
			in.addWorkload(wl)
		}
	}
	for _, object := range objects {
		f.reportInvalid(object, in.addOwner(object, configs))
	}
	in.fleet.StaleAfter = cmp.Or(in.fleet.StaleAfter, fleetv1alpha1.DefaultCheckStaleAfter)
	return in, nil
}

func (f *follower) reportInvalid(object client.Object, err error) {
	if err != nil {
		f.recorder.Eventf(object, nil, corev1.EventTypeWarning, "InvalidAnnotation", "FollowStock", "%.1000s", err.Error())
	}
}

func (in *input) addWorkload(wl *kueue.Workload) {
	in.Workloads = append(in.Workloads, wl)
	for i := range wl.Spec.PodSets {
		if priority, preempts := in.Priorities.Of(&wl.Spec.PodSets[i].Template.Spec); preempts {
			in.fleet.Priority = max(in.fleet.Priority, priority)
		}
	}
}

// addOwner adds a ClusterQueue or a Cohort, also if it returns an error. One whose record cannot be read is left as it is.
func (in *input) addOwner(object client.Object, configs map[kueue.AdmissionCheckReference]fleetv1alpha1.CapacityCheckConfigSpec) error {
	owner := &shares.QuotaOwner{Object: object}
	in.Owners = append(in.Owners, owner)
	var own []fleetv1alpha1.CapacityCheckConfigSpec
	if cq, is := object.(*kueue.ClusterQueue); is && cq.Spec.AdmissionChecksStrategy != nil {
		for _, rule := range cq.Spec.AdmissionChecksStrategy.AdmissionChecks {
			if config, forCapacity := configs[rule.Name]; forCapacity {
				own = append(own, config)
			}
		}
	}
	if !shares.Concerned(object) {
		return nil
	}
	written, err := shares.Written(object)
	if err != nil {
		return err
	}
	owner.Object = written
	in.cached[owner] = object
	owner.Follows, err = shares.Follows(object)
	if !owner.Follows {
		return err
	}
	for _, config := range own {
		in.fleet.StaleAfter = min(cmp.Or(in.fleet.StaleAfter, math.MaxInt64), config.StaleAfter.Duration)
	}
	return nil
}

// readChecks returns the configurations of the checks for capacity. One that makes ProvisioningRequests has the defaults.
func (f *follower) readChecks(ctx context.Context) (
	configs map[kueue.AdmissionCheckReference]fleetv1alpha1.CapacityCheckConfigSpec, own map[kueue.AdmissionCheckReference]bool, err error,
) {
	var all kueue.AdmissionCheckList
	if err := booking.List(ctx, f.client, []client.ObjectList{&all}); err != nil {
		return nil, nil, err
	}
	own = map[kueue.AdmissionCheckReference]bool{}
	configs = map[kueue.AdmissionCheckReference]fleetv1alpha1.CapacityCheckConfigSpec{}
	for i := range all.Items {
		switch object := &all.Items[i]; object.Spec.ControllerName {
		case kueue.ProvisioningRequestControllerName:
			configs[kueue.AdmissionCheckReference(object.Name)] = fleetv1alpha1.CapacityCheckConfigSpec{}.WithDefaults()
		case checks.ControllerName:
			check, err := checks.Read(ctx, f.client, object)
			if err != nil {
				return nil, nil, err
			}
			configs[kueue.AdmissionCheckReference(object.Name)] = check.Config
			own[kueue.AdmissionCheckReference(object.Name)] = true
		}
	}
	return configs, own, nil
}
