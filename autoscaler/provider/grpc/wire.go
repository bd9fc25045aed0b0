package grpc

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	pb "github.com/drover-sh/drover/api/rpc/provider/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

func taintsTo(in []corev1.Taint) (out []*pb.Taint) {
	for _, t := range in {
		out = append(out, &pb.Taint{Key: t.Key, Value: t.Value, Effect: string(t.Effect)})
	}
	return out
}

func checkID(id string) error {
	if problems := validation.IsDNS1123Label(id); len(problems) > 0 {
		return fmt.Errorf("id: %q: %s", id, strings.Join(problems, ", "))
	}
	return nil
}

func machineTo(r provider.Request) *pb.Machine {
	return &pb.Machine{Id: r.ID, Cluster: r.Cluster, Offering: r.Offering, Domain: r.Domain, Labels: r.Labels,
		Allocatable: r.Allocatable.Strings(), Taints: taintsTo(r.Taints), RequestedAt: timestamppb.New(r.RequestedAt),
		Group: r.Group, Template: r.Template}
}

// requestFrom converts a machine without its invalid fields, and returns an error that names them.
func requestFrom(m *pb.Machine) (provider.Request, error) {
	taints, badTaint := wire.TaintsFromProto(m.GetTaints())
	allocatable, badAllocatable := capacity.ParseResources(m.GetAllocatable())
	if badAllocatable != nil {
		badAllocatable = fmt.Errorf("allocatable: %w", badAllocatable)
	}
	r := provider.Request{Ref: provider.Ref{ID: m.GetId(), Cluster: m.GetCluster()}, Offering: m.GetOffering(), Domain: m.GetDomain(),
		Labels: m.GetLabels(), Allocatable: allocatable, Taints: taints, Group: m.GetGroup(), Template: m.GetTemplate()}
	if m.GetRequestedAt() != nil {
		r.RequestedAt = m.GetRequestedAt().AsTime()
	}
	return r, errors.Join(checkID(m.GetId()), badTaint, badAllocatable)
}

func requestsFrom(in []*pb.Machine) (out []provider.Request, err error) {
	for i, m := range in {
		r, err := requestFrom(m)
		if err != nil {
			return nil, fmt.Errorf("machines[%d].%w", i, err)
		}
		out = append(out, r)
	}
	return out, nil
}

// instancesFrom converts the list of a cluster. It leaves out instances with another cluster or an invalid ID, and invalid
// fields of the others.
func instancesFrom(cluster string, in []*pb.Instance) (out []provider.Instance, errs error) {
	for i, m := range in {
		request, err := requestFrom(m.GetMachine())
		if request.Labels[fleetv1alpha1.LabelProvisioned] == request.ID { // Launch has added it
			delete(request.Labels, fleetv1alpha1.LabelProvisioned)
		}
		if request.Cluster != cluster {
			err = fmt.Errorf("cluster: %q: the list is that of %q", request.Cluster, cluster)
		}
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("instances[%d].machine.%w", i, err))
		}
		if request.Cluster == cluster && checkID(request.ID) == nil {
			out = append(out, provider.Instance{Request: request, Launched: m.GetLaunched(), ProviderID: m.GetProviderId(),
				NodeName: m.GetNodeName(), Interrupted: m.GetInterrupted(),
				Outdated: m.GetOutdated(), Foreign: m.GetForeign(), TerminateError: m.GetTerminateError()})
		}
	}
	return out, errs
}

func eventTo(e provider.Event) *pb.Event {
	return &pb.Event{Type: string(e.Type), Id: e.ID, Cluster: e.Cluster, ProviderId: e.ProviderID, NodeName: e.NodeName, Message: e.Message}
}

func eventFrom(e *pb.Event) (provider.Event, error) {
	event := provider.Event{Type: provider.EventType(e.GetType()), Ref: provider.Ref{ID: e.GetId(), Cluster: e.GetCluster()},
		ProviderID: e.GetProviderId(), NodeName: e.GetNodeName(), Message: e.GetMessage()}
	switch event.Type {
	case provider.InventoryChanged:
		return event, nil
	case provider.Named, provider.Launched, provider.LaunchFailed, provider.Interrupted, provider.Terminated:
		return event, checkID(event.ID)
	}
	return event, fmt.Errorf("type: %q: unknown event type", e.GetType())
}

func offeringTo(o provider.Offering) *pb.Offering {
	out := &pb.Offering{Name: o.Name, InstanceType: o.InstanceType, Labels: o.Labels, Allocatable: o.Allocatable.Strings(),
		Taints: taintsTo(o.Taints), Cost: o.Cost, Atomic: o.Atomic, Availability: o.Availability, Template: o.Template, Templates: o.Templates,
		ProvisioningTime: durationpb.New(o.ProvisioningTime), Clusters: o.Clusters, Devices: devicesTo(o.Devices), Prepaid: o.Prepaid}
	if o.KeepIdleFor != nil {
		out.KeepIdleFor = durationpb.New(*o.KeepIdleFor)
	}
	if !o.EndsAt.IsZero() {
		out.EndsAt = timestamppb.New(o.EndsAt)
	}
	// In the protocol, an unknown stock of 0 has no limit. So domains with a limit of 0 are left out, and if all have it, the stock is known.
	out.StockUnknown = o.StockUnknown && slices.ContainsFunc(o.Domains, func(d capacity.Domain) bool { return d.Available > 0 })
	for _, d := range o.Domains {
		if d.Available > 0 || !out.StockUnknown {
			out.Domains = append(out.Domains, &pb.Domain{Name: d.Name, Labels: d.Labels, Stock: d.Available})
		}
	}
	return out
}

// offeringsFrom converts offerings and validates them like those of a configuration file. Invalid ones are left out, and
// returned as an error.
func offeringsFrom(in []*pb.Offering) (out []provider.Offering, errs error) {
	var list configv1alpha1.OfferingList
	for _, o := range in {
		read := configv1alpha1.Offering{Name: o.GetName(), InstanceType: o.GetInstanceType(), Labels: o.GetLabels(), Allocatable: o.GetAllocatable(),
			Cost: o.GetCost(), Atomic: o.GetAtomic(), Availability: o.GetAvailability(), Template: o.GetTemplate(), Prepaid: o.GetPrepaid(),
			StockUnknown: o.GetStockUnknown(), Clusters: o.GetClusters(), ProvisioningTime: &metav1.Duration{Duration: o.GetProvisioningTime().AsDuration()}}
		if keep := o.GetKeepIdleFor(); keep != nil {
			read.KeepIdleFor = &metav1.Duration{Duration: keep.AsDuration()}
		}
		if end := o.GetEndsAt(); end.GetSeconds() > 0 { // an empty message must not end all machines
			read.EndsAt = &metav1.Time{Time: end.AsTime()}
		}
		for _, t := range o.GetTaints() {
			read.Taints = append(read.Taints, corev1.Taint{Key: t.GetKey(), Value: t.GetValue(), Effect: corev1.TaintEffect(t.GetEffect())})
		}
		for _, d := range o.GetDomains() {
			read.Domains = append(read.Domains, configv1alpha1.OfferingDomain{Name: d.GetName(), Labels: d.GetLabels(), Stock: d.GetStock()})
		}
		list.Offerings = append(list.Offerings, read)
	}
	list.Default()
	for i := range list.Offerings {
		if invalid := list.Offerings[i].Validate(field.NewPath("offerings").Index(i)); len(invalid) > 0 {
			errs = errors.Join(errs, invalid.ToAggregate())
			continue
		}
		pools, err := devicesFrom(in[i].GetDevices())
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("offerings[%d]: %w", i, err))
			continue
		}
		o, err := provider.OfferingFrom(&list.Offerings[i])
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("offerings[%d].allocatable: %w", i, err))
			continue
		}
		o.Templates = in[i].GetTemplates()
		o.Devices = pools
		out = append(out, o)
	}
	return out, errs
}
