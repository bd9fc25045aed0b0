package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/awslabs/operatorpkg/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	kwok "sigs.k8s.io/karpenter/kwok/apis/v1alpha1"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/scheduling"
	"sigs.k8s.io/karpenter/pkg/utils/resources"
)

// cloud is a cloudprovider.CloudProvider for the simulator's machines. A machine is paid only until Delete.
type cloud struct {
	sim   *simulator
	types []*cloudprovider.InstanceType

	mu sync.Mutex
	// machines are by provider ID.
	machines map[string]*v1.NodeClaim
}

func newCloud(sim *simulator, offerings []offering) *cloud {
	c := &cloud{sim: sim, machines: map[string]*v1.NodeClaim{}}
	for _, o := range offerings {
		t := &cloudprovider.InstanceType{Name: o.Name, Capacity: o.Allocatable, Overhead: &cloudprovider.InstanceTypeOverhead{},
			Requirements: scheduling.NewLabelRequirements(labelsOf(o.Name))}
		t.Requirements.Add(scheduling.NewRequirement(corev1.LabelTopologyZone, corev1.NodeSelectorOpIn, o.Zones...))
		for _, zone := range o.Zones {
			t.Offerings = append(t.Offerings, &cloudprovider.Offering{Available: true, Price: o.Price, Requirements: scheduling.NewLabelRequirements(
				map[string]string{v1.CapacityTypeLabelKey: v1.CapacityTypeOnDemand, corev1.LabelTopologyZone: zone})})
		}
		c.types = append(c.types, t)
	}
	return c
}

func labelsOf(instanceType string) labels.Set {
	return labels.Set{corev1.LabelInstanceTypeStable: instanceType, v1.CapacityTypeLabelKey: v1.CapacityTypeOnDemand}
}

// choice is an instance type in a zone.
type choice struct {
	*cloudprovider.InstanceType
	*cloudprovider.Offering
}

// choose returns the cheapest type that the claim allows, in the allowed zone with the fewest machines.
func (c *cloud) choose(claim *v1.NodeClaim) (choice, error) {
	required := scheduling.NewNodeSelectorRequirementsWithMinValues(claim.Spec.Requirements...)
	var allowed []choice
	for _, t := range c.types {
		if required.IsCompatible(t.Requirements, scheduling.AllowUndefinedWellKnownLabels) && resources.Fits(claim.Spec.Resources.Requests, t.Allocatable()) {
			for _, o := range t.Offerings.Compatible(required) {
				allowed = append(allowed, choice{InstanceType: t, Offering: o})
			}
		}
	}
	if len(allowed) == 0 {
		return choice{}, fmt.Errorf("NodeClaim %s allows no instance type", claim.Name)
	}
	inZone := map[string]int{}
	for _, m := range c.machines {
		inZone[m.Labels[corev1.LabelTopologyZone]]++
	}
	return slices.MinFunc(allowed, func(a, b choice) int {
		return cmp.Or(cmp.Compare(a.Price, b.Price), cmp.Compare(inZone[a.Zone()], inZone[b.Zone()]))
	}), nil
}

func (c *cloud) Create(_ context.Context, claim *v1.NodeClaim) (*v1.NodeClaim, error) {
	// The provisioner records the claim after it has created it. If the launch came first, that record would replace the newer one.
	time.Sleep(time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	chosen, err := c.choose(claim)
	if err != nil {
		return nil, err
	}
	m := claim.DeepCopy()
	m.Labels = labels.Merge(claim.Labels, labelsOf(chosen.Name))
	m.Labels[corev1.LabelTopologyZone] = chosen.Zone()
	m.Status.ProviderID = "simulated://" + claim.Name
	m.Status.Capacity = chosen.Capacity
	m.Status.Allocatable = chosen.Allocatable()
	c.machines[m.Status.ProviderID] = m
	c.sim.act(func(r *reply) {
		r.Launches = append(r.Launches, launch{Name: m.Name, Offering: chosen.Name, Zone: chosen.Zone(), Labels: m.Labels,
			Taints: []corev1.Taint{v1.UnregisteredNoExecuteTaint}})
	})
	return m.DeepCopy(), nil
}

// Delete always reports that the machine is gone, because it ends at once.
func (c *cloud) Delete(_ context.Context, claim *v1.NodeClaim) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.machines[claim.Status.ProviderID]; m != nil {
		delete(c.machines, claim.Status.ProviderID)
		c.sim.act(func(r *reply) { r.Terminations = append(r.Terminations, m.Name) })
	}
	return noMachine(claim.Status.ProviderID)
}

func (c *cloud) Get(_ context.Context, id string) (*v1.NodeClaim, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.machines[id]; m != nil {
		return m.DeepCopy(), nil
	}
	return nil, noMachine(id)
}

func noMachine(id string) error {
	return cloudprovider.NewNodeClaimNotFoundError(fmt.Errorf("there is no machine %s", id))
}

func (c *cloud) List(context.Context) ([]*v1.NodeClaim, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.machines)), nil
}

func (c *cloud) GetInstanceTypes(context.Context, *v1.NodePool) ([]*cloudprovider.InstanceType, error) {
	return slices.Clone(c.types), nil
}

func (*cloud) IsDrifted(context.Context, *v1.NodeClaim) (cloudprovider.DriftReason, error) {
	return "", nil
}

func (*cloud) RepairPolicies() []cloudprovider.RepairPolicy { return nil }

func (*cloud) Name() string { return "simulated" }

func (*cloud) GetSupportedNodeClasses() []status.Object {
	return []status.Object{&kwok.KWOKNodeClass{}}
}
