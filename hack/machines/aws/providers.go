package main

import (
	"context"
	"errors"
	"net"
	"time"

	awscache "github.com/aws/karpenter-provider-aws/pkg/cache"
	awscloud "github.com/aws/karpenter-provider-aws/pkg/cloudprovider"
	"github.com/aws/karpenter-provider-aws/pkg/fake"
	"github.com/aws/karpenter-provider-aws/pkg/providers/amifamily"
	"github.com/aws/karpenter-provider-aws/pkg/providers/arczonalshift"
	"github.com/aws/karpenter-provider-aws/pkg/providers/capacityreservation"
	"github.com/aws/karpenter-provider-aws/pkg/providers/instance"
	"github.com/aws/karpenter-provider-aws/pkg/providers/instanceprofile"
	"github.com/aws/karpenter-provider-aws/pkg/providers/instancetype"
	"github.com/aws/karpenter-provider-aws/pkg/providers/launchtemplate"
	"github.com/aws/karpenter-provider-aws/pkg/providers/placementgroup"
	"github.com/aws/karpenter-provider-aws/pkg/providers/pricing"
	"github.com/aws/karpenter-provider-aws/pkg/providers/securitygroup"
	"github.com/aws/karpenter-provider-aws/pkg/providers/ssm"
	"github.com/aws/karpenter-provider-aws/pkg/providers/subnet"
	"github.com/aws/karpenter-provider-aws/pkg/providers/version"
	"github.com/patrickmn/go-cache"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/karpenter/pkg/controllers/nodeoverlay"
	"sigs.k8s.io/karpenter/pkg/events"
)

var (
	realClock = clock.RealClock{}
	caBundle  = new("")
	noShifts  = arczonalshift.NewNoopProvider()
)

// providers are the parts of the AWS provider, connected to the fakes.
type providers struct {
	cloudProvider *awscloud.CloudProvider
	store         *nodeoverlay.InstanceTypeStore
	unavailable   *awscache.UnavailableOfferings
	subnets       *subnet.DefaultProvider
	groups        *securitygroup.DefaultProvider
	profiles      *instanceprofile.DefaultProvider
	prices        *pricing.DefaultProvider
	versions      *version.DefaultProvider
	images        *amifamily.DefaultProvider
	resolver      amifamily.Resolver
	placements    placementgroup.Provider
	templates     *launchtemplate.DefaultProvider
	reservations  capacityreservation.Provider
	types         *instancetype.DefaultProvider
	instances     *instance.DefaultProvider

	// These caches hide changes of the settings.
	parameterCache, imageCache, reservationCache, offeringCache *cache.Cache
}

func newCache(ttl time.Duration) *cache.Cache { return cache.New(ttl, awscache.DefaultCleanupInterval) }

func newProviders(ctx context.Context, c *cloud, kube client.Client, recorder events.Recorder, elected <-chan struct{}) (*providers, error) {
	short := func() *cache.Cache { return newCache(awscache.DefaultTTL) }
	eks := fake.NewEKSAPI()
	p := &providers{
		store: nodeoverlay.NewInstanceTypeStore(), unavailable: awscache.NewUnavailableOfferings(),
		parameterCache: short(), imageCache: short(), reservationCache: short(), offeringCache: short(),
		subnets:    subnet.NewDefaultProvider(c, short(), newCache(awscache.AvailableIPAddressTTL)),
		groups:     securitygroup.NewDefaultProvider(c, short()),
		profiles:   instanceprofile.NewDefaultProvider(fake.NewIAMAPI(), short(), short(), newCache(awscache.ProtectedProfilesTTL), region),
		prices:     pricing.NewDefaultProvider(c, c, region, false),
		versions:   version.NewDefaultProvider(nil, eks),
		placements: placementgroup.NewProvider(c, short(), newCache(awscache.PlacementGroupAvailabilityTTL)),
	}
	p.images = amifamily.NewDefaultProvider(realClock, p.versions, ssm.NewDefaultProvider(c, p.parameterCache), c, p.imageCache)
	p.resolver = p.newResolver()
	p.templates = launchtemplate.NewDefaultProvider(ctx, short(), c, eks, p.resolver, p.groups, p.subnets, p.placements, caBundle, elected,
		net.IPv4(10, 100, 0, 10), "https://127.0.0.1")
	p.reservations = capacityreservation.NewProvider(c, realClock, p.reservationCache, newCache(awscache.CapacityReservationAvailabilityTTL))
	p.types = p.newTypes(c, kube)
	p.instances = instance.NewDefaultProvider(ctx, region, recorder, c, p.unavailable, p.subnets, p.templates, p.reservations, p.placements, noShifts,
		newCache(cache.NoExpiration))
	p.cloudProvider = awscloud.New(p.types, p.instances, recorder, kube, p.images, p.groups, p.reservations, p.placements, p.store, caBundle)
	return p, errors.Join(p.versions.UpdateVersion(ctx), p.types.UpdateInstanceTypes(ctx), p.types.UpdateInstanceTypeOfferings(ctx))
}

// reload makes the providers see the current settings. On their own, they read prices every twelve hours.
func (p *providers) reload(ctx context.Context) error {
	err := errors.Join(p.prices.UpdateOnDemandPricing(ctx), p.prices.UpdateSpotPricing(ctx))
	for _, c := range []*cache.Cache{p.parameterCache, p.imageCache, p.reservationCache, p.offeringCache} {
		c.Flush()
	}
	return err
}
