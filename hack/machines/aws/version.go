package main

import (
	"context"

	"github.com/aws/aws-sdk-go-v2/aws"
	awscache "github.com/aws/karpenter-provider-aws/pkg/cache"
	awscontrollers "github.com/aws/karpenter-provider-aws/pkg/controllers"
	"github.com/aws/karpenter-provider-aws/pkg/controllers/interruption"
	"github.com/aws/karpenter-provider-aws/pkg/providers/amifamily"
	"github.com/aws/karpenter-provider-aws/pkg/providers/instancestatus"
	"github.com/aws/karpenter-provider-aws/pkg/providers/instancetype"
	"github.com/aws/karpenter-provider-aws/pkg/providers/sqs"
	"github.com/awslabs/operatorpkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/controllers"
	clusterstate "sigs.k8s.io/karpenter/pkg/controllers/state"
	"sigs.k8s.io/karpenter/pkg/events"
)

// This file calls the constructors that differ between versions of Karpenter, for the version in go.mod.

func (p *providers) newResolver() amifamily.Resolver {
	return amifamily.NewDefaultResolver(region)
}

func (p *providers) newTypes(c *cloud, kube client.Client) *instancetype.DefaultProvider {
	return instancetype.NewDefaultProvider(newCache(awscache.DefaultTTL), p.offeringCache, newCache(awscache.DiscoveredCapacityCacheTTL), c, p.subnets,
		p.prices, p.reservations, p.placements, p.unavailable, instancetype.NewDefaultResolver(region), noShifts, kube)
}

func (p *providers) newControllers(ctx context.Context, m manager.Manager, c *cloud, recorder events.Recorder, provider, plain cloudprovider.CloudProvider,
	notices sqs.Provider) []controller.Controller {
	kube := m.GetClient()
	all := controllers.NewControllers(ctx, m, realClock, kube, recorder, provider, plain, clusterstate.NewCluster(realClock, kube, provider), p.store)
	all = append(all, awscontrollers.NewControllers(ctx, m, aws.Config{Region: region}, realClock, c, kube, recorder, p.unavailable, p.parameterCache,
		newCache(awscache.ValidationTTL), newCache(awscache.RecreationTTL), provider, p.subnets, p.groups, p.profiles, p.instances, p.prices, p.images,
		p.templates, p.versions, p.types, p.reservations, p.placements, p.resolver, noShifts, instancestatus.NewDefaultProvider(c, realClock), caBundle)...)
	return append(all, interruption.NewController(kube, realClock, provider, recorder, notices, nil, p.unavailable, p.reservations))
}
