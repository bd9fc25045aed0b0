//go:build ignore

package main

import (
	"context"

	"github.com/aws/aws-sdk-go-v2/aws"
	awscache "github.com/aws/karpenter-provider-aws/pkg/cache"
	"github.com/aws/karpenter-provider-aws/pkg/cel"
	awscontrollers "github.com/aws/karpenter-provider-aws/pkg/controllers"
	"github.com/aws/karpenter-provider-aws/pkg/controllers/interruption"
	"github.com/aws/karpenter-provider-aws/pkg/providers/amifamily"
	"github.com/aws/karpenter-provider-aws/pkg/providers/instancestatus"
	"github.com/aws/karpenter-provider-aws/pkg/providers/instancetype"
	"github.com/aws/karpenter-provider-aws/pkg/providers/sqs"
	"github.com/awslabs/operatorpkg/controller"
	"github.com/samber/lo"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/controllers"
	"sigs.k8s.io/karpenter/pkg/controllers/node/health"
	clusterstate "sigs.k8s.io/karpenter/pkg/controllers/state"
	"sigs.k8s.io/karpenter/pkg/events"
	"sigs.k8s.io/karpenter/pkg/state/prediction"
)

// This file replaces version.go for Karpenter 1.15: see hack/karpenter.sh. It imports packages that the version in go.mod lacks, and
// `go mod tidy` reads the files of all tags but "ignore".

var expressions = lo.Must(cel.NewEnvironment())

func (p *providers) newResolver() amifamily.Resolver {
	limits := func(name string) (amifamily.ENILimits, bool) { return p.types.ENILimits(name) } // p.types is set later
	return amifamily.NewDefaultResolver(region, limits, expressions)
}

func (p *providers) newTypes(c *cloud, kube client.Client) *instancetype.DefaultProvider {
	return instancetype.NewDefaultProvider(newCache(awscache.DefaultTTL), p.offeringCache, newCache(awscache.DiscoveredCapacityCacheTTL), c, p.subnets,
		p.prices, p.reservations, p.placements, p.unavailable, instancetype.NewDefaultResolver(region, expressions), noShifts, kube, expressions)
}

func (p *providers) newControllers(ctx context.Context, m manager.Manager, c *cloud, recorder events.Recorder, provider, plain cloudprovider.CloudProvider,
	notices sqs.Provider) []controller.Controller {
	kube := m.GetClient()
	repairs := lo.Must(health.NewRepairPolicyMatcher(ctx, withoutTolerations{provider}))
	cluster := clusterstate.NewCluster(realClock, kube, provider, clusterstate.WithRepairPolicyMatcher(repairs))
	all := controllers.NewControllers(ctx, m, realClock, kube, recorder, provider, plain, cluster, p.store, prediction.NewStore())
	all = append(all, awscontrollers.NewControllers(ctx, m, aws.Config{Region: region}, realClock, c, kube, recorder, p.unavailable, p.parameterCache,
		newCache(awscache.ValidationTTL), newCache(awscache.RecreationTTL), provider, p.subnets, p.groups, p.profiles, p.instances, p.prices, p.images,
		p.templates, p.versions, p.types, p.reservations, p.placements, p.resolver, noShifts, instancestatus.NewDefaultProvider(c, realClock), caBundle,
		expressions)...)
	return append(all, interruption.NewController(kube, realClock, provider, recorder, notices, nil, p.unavailable))
}

// withoutTolerations lets Karpenter repair at once after a fault of the kernel. It counts from the creation of the Node at the earliest,
// so a test cannot date the fault back.
type withoutTolerations struct{ cloudprovider.CloudProvider }

func (p withoutTolerations) RepairPolicies() []cloudprovider.RepairPolicy {
	policies := p.CloudProvider.RepairPolicies()
	for i := range policies {
		if policies[i].ConditionType == "KernelReady" {
			policies[i].TolerationDuration = 0
		}
	}
	return policies
}
