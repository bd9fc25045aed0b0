package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/ec2"
	ec2types "github.com/aws/aws-sdk-go-v2/service/ec2/types"
	"github.com/aws/smithy-go"
	"github.com/samber/lo"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// candidate is an override of a fleet request.
type candidate struct {
	pool
	reservation string
	template    *ec2types.RequestLaunchTemplateData
	override    *ec2types.LaunchTemplateAndOverridesResponse
}

func (c *cloud) CreateLaunchTemplate(ctx context.Context, in *ec2.CreateLaunchTemplateInput, _ ...func(*ec2.Options)) (*ec2.CreateLaunchTemplateOutput, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.templates[*in.LaunchTemplateName] = in.LaunchTemplateData
	return c.EC2API.CreateLaunchTemplate(ctx, in)
}

// CreateFleet launches as many of the instances as the settings allow.
func (c *cloud) CreateFleet(ctx context.Context, in *ec2.CreateFleetInput, _ ...func(*ec2.Options)) (*ec2.CreateFleetOutput, error) {
	if lo.FromPtr(in.DryRun) {
		return c.EC2API.CreateFleet(ctx, in)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.settings()
	all := c.candidates(in)
	out := &ec2.CreateFleetOutput{}
	overrides := lo.Map(all, func(o candidate, _ int) pool { return o.pool })
	if s.Throttled {
		refusal := &smithy.GenericAPIError{Code: "RequestLimitExceeded", Message: "too many requests"}
		c.state.Launches = append(c.state.Launches, &launch{Overrides: overrides, Error: refusal.Code})
		return nil, cmp.Or[error](c.save(), refusal)
	}
	for range *in.TargetCapacitySpecification.TotalTargetCapacity {
		l := &launch{Overrides: overrides}
		if open := lo.Filter(all, func(o candidate, _ int) bool { return c.refusal(s, o) == "" }); len(open) > 0 {
			chosen := c.choose(s, open)
			if err := c.start(ctx, s, l, chosen, in.TagSpecifications[0].Tags); err != nil {
				return nil, err
			}
			out.Instances = append(out.Instances, ec2types.CreateFleetInstance{InstanceIds: []string{l.Instance},
				InstanceType: ec2types.InstanceType(l.Type), LaunchTemplateAndOverrides: chosen.override})
		} else {
			l.Error = c.refusal(s, all[0])
			out.Errors = lo.Map(all, func(o candidate, _ int) ec2types.CreateFleetError {
				return ec2types.CreateFleetError{ErrorCode: new(c.refusal(s, o)), ErrorMessage: new("cannot launch " + o.String()), LaunchTemplateAndOverrides: o.override}
			})
		}
		c.state.Launches = append(c.state.Launches, l)
	}
	return out, c.save()
}

func (c *cloud) candidates(in *ec2.CreateFleetInput) (out []candidate) {
	for _, config := range in.LaunchTemplateConfigs {
		next := candidate{template: c.templates[*config.LaunchTemplateSpecification.LaunchTemplateName]}
		next.CapacityType = string(in.TargetCapacitySpecification.DefaultTargetCapacityType)
		if target := lo.FromPtr(next.template.CapacityReservationSpecification).CapacityReservationTarget; target != nil {
			next.CapacityType = v1.CapacityTypeReserved
			next.reservation = *target.CapacityReservationId
		}
		for _, o := range config.Overrides {
			next.Type = string(o.InstanceType)
			next.Zone = *o.AvailabilityZone
			next.override = &ec2types.LaunchTemplateAndOverridesResponse{Overrides: &ec2types.FleetLaunchTemplateOverrides{
				InstanceType: o.InstanceType, AvailabilityZone: o.AvailabilityZone, SubnetId: o.SubnetId, ImageId: o.ImageId}}
			out = append(out, next)
		}
	}
	slices.SortFunc(out, func(a, b candidate) int { return cmp.Compare(a.String(), b.String()) })
	return out
}

// refusal returns the error code with which EC2 refuses a candidate, or "".
func (c *cloud) refusal(s settings, o candidate) string {
	if o.reservation != "" {
		if slices.ContainsFunc(s.Reservations, func(r reservation) bool { return r.ID == o.reservation && c.state.unused(s, r) > 0 }) {
			return ""
		}
		return "ReservationCapacityExceeded"
	}
	if s.NoSpotRole && o.CapacityType == v1.CapacityTypeSpot {
		return "AuthFailure.ServiceLinkedRoleCreationNotPermitted"
	}
	cpus := *c.types[o.Type].VCpuInfo.DefaultVCpus
	for _, l := range c.state.running() {
		if l.CapacityType == o.CapacityType {
			cpus += *c.types[l.Type].VCpuInfo.DefaultVCpus
		}
	}
	if quota, limited := s.Quota[o.CapacityType]; limited && int(cpus) > quota {
		return lo.Ternary(o.CapacityType == v1.CapacityTypeSpot, "MaxSpotInstanceCountExceeded", "VcpuLimitExceeded")
	}
	if c.state.left(s, o.pool) <= 0 {
		return "InsufficientInstanceCapacity"
	}
	return ""
}

// left returns the number of instances that a pool still has.
func (st *state) left(s settings, p pool) int {
	return lo.ValueOr(s.Stock, p.String(), math.MaxInt) - lo.CountBy(st.running(), func(l *launch) bool { return l.pool == p })
}

func (st *state) unused(s settings, r reservation) int {
	running := st.running()
	for _, file := range s.Neighbours {
		var other state
		lo.Must0(readJSON(file, &other))
		running = append(running, other.running()...)
	}
	return max(0, r.Count-lo.CountBy(running, func(l *launch) bool { return l.Reservation == r.ID }))
}

// choose returns the cheapest candidate. For spot it imitates the strategy price-capacity-optimized, and looks only at the pools that have at
// least half the stock of the deepest one.
func (c *cloud) choose(s settings, open []candidate) candidate {
	if open[0].CapacityType == v1.CapacityTypeSpot {
		deepest := slices.Max(lo.Map(open, func(o candidate, _ int) int { return c.state.left(s, o.pool) }))
		open = lo.Filter(open, func(o candidate, _ int) bool { return c.state.left(s, o.pool) >= deepest/2 })
	}
	return slices.MinFunc(open, func(a, b candidate) int { return cmp.Compare(s.price(a.pool), s.price(b.pool)) })
}

// start creates the instance of a launch.
func (c *cloud) start(ctx context.Context, s settings, l *launch, o candidate, tags []ec2types.Tag) (err error) {
	l.pool = o.pool
	l.Reservation = o.reservation
	l.From = time.Now()
	l.Instance = fmt.Sprintf("i-%017x", len(c.state.Launches)+1)
	l.Node = l.Instance + "." + region + ".compute.internal"
	if l.Booting, err = newNode(ctx, s, l, c.types[l.Type], o.template); err != nil {
		return err
	}
	l.Description = &ec2types.Instance{InstanceId: &l.Instance, InstanceType: ec2types.InstanceType(l.Type), PrivateDnsName: &l.Node, Tags: tags,
		ImageId: o.template.ImageId, SubnetId: o.override.Overrides.SubnetId, LaunchTime: new(time.Now()),
		Placement: &ec2types.Placement{AvailabilityZone: &l.Zone, AvailabilityZoneId: new(zoneID(l.Zone))},
		State:     &ec2types.InstanceState{Name: ec2types.InstanceStateNameRunning}}
	groups := o.template.SecurityGroupIds
	for _, n := range o.template.NetworkInterfaces {
		groups = lo.Union(groups, n.Groups)
		l.Description.NetworkInterfaces = append(l.Description.NetworkInterfaces, ec2types.InstanceNetworkInterface{InterfaceType: n.InterfaceType})
	}
	l.Description.SecurityGroups = lo.Map(groups, func(id string, _ int) ec2types.GroupIdentifier { return ec2types.GroupIdentifier{GroupId: &id} })
	switch l.CapacityType {
	case v1.CapacityTypeSpot:
		l.Description.SpotInstanceRequestId = new("sir-" + l.Instance)
	case v1.CapacityTypeReserved:
		l.Description.CapacityReservationId = &l.Reservation
		l.Description.CapacityReservationSpecification = &ec2types.CapacityReservationSpecificationResponse{
			CapacityReservationPreference: o.template.CapacityReservationSpecification.CapacityReservationPreference}
	}
	c.Instances.Store(l.Instance, *l.Description)
	return nil
}
