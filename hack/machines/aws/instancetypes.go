package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	awsv1 "github.com/aws/karpenter-provider-aws/pkg/apis/v1"
	"github.com/aws/karpenter-provider-aws/pkg/controllers/metrics"
	"github.com/aws/karpenter-provider-aws/pkg/controllers/nodeclass"
	"github.com/aws/karpenter-provider-aws/pkg/providers/amifamily"
	"github.com/prometheus/common/expfmt"
	"github.com/samber/lo"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	registry "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/scheduling"
	"sigs.k8s.io/yaml"
)

// printInstanceTypes prints the node class with its status, Karpenter's metrics, and its instance types: see Catalogue in internal/harness/machines.
func printInstanceTypes(ctx context.Context, c *cloud) error {
	kube := fake.NewFakeClient()
	p, err := newProviders(ctx, c, kube, nil, nil)
	if err != nil {
		return err
	}
	if err := p.reload(ctx); err != nil {
		return err
	}
	class, err := resolveClass(ctx, p, os.Stdin)
	if err != nil {
		return fmt.Errorf("EC2NodeClass on standard input: %w", err)
	}
	var nodePool v1.NodePool
	nodePool.Name = class.Name
	nodePool.Spec.Template.Spec.NodeClassRef = &v1.NodeClassReference{Name: class.Name}
	if err := kube.Create(ctx, class.DeepCopy()); err != nil {
		return err
	}
	if err := kube.Create(ctx, &nodePool); err != nil {
		return err
	}
	types, err := p.cloudProvider.GetInstanceTypes(ctx, &nodePool)
	if err != nil {
		return err
	}
	if _, err := metrics.NewController(kube, p.cloudProvider).Reconcile(ctx); err != nil {
		return err
	}
	families, err := registry.Registry.Gather()
	if err != nil {
		return err
	}
	var text strings.Builder
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&text, f); err != nil {
			return err
		}
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]any{"nodeClass": class, "metrics": text.String(), "aliases": v1.NormalizedLabels,
		"instanceTypes": lo.Map(types, func(t *cloudprovider.InstanceType, _ int) any { return describe(t, class) })})
}

// resolveClass reads a node class, and sets its status.
func resolveClass(ctx context.Context, p *providers, in io.Reader) (*awsv1.EC2NodeClass, error) {
	data, err := io.ReadAll(in)
	if err != nil {
		return nil, err
	}
	class := &awsv1.EC2NodeClass{}
	if err := yaml.UnmarshalStrict(data, class); err != nil {
		return nil, err
	}
	for _, r := range []reconcile.TypedReconciler[*awsv1.EC2NodeClass]{nodeclass.NewAMIReconciler(realClock, p.images),
		nodeclass.NewSubnetReconciler(realClock, p.subnets), nodeclass.NewCapacityReservationReconciler(realClock, p.reservations)} {
		if _, err := r.Reconcile(ctx, class); err != nil {
			return nil, err
		}
	}
	return class, nil
}

func describe(t *cloudprovider.InstanceType, class *awsv1.EC2NodeClass) any {
	values := func(all scheduling.Requirements) map[string][]string {
		return lo.MapValues(all, func(r *scheduling.Requirement, _ string) []string { return r.Values() })
	}
	return map[string]any{"name": t.Name, "requirements": values(t.Requirements), "capacity": t.Capacity, "allocatable": t.Allocatable(),
		"hasImage": len(amifamily.MapToInstanceTypes([]*cloudprovider.InstanceType{t}, class.Status.AMIs)) > 0,
		"offerings": lo.Map(t.Offerings, func(o *cloudprovider.Offering, _ int) any {
			return map[string]any{"requirements": values(o.Requirements), "price": o.Price, "available": o.Available}
		})}
}
