package main

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/ec2"
	ec2types "github.com/aws/aws-sdk-go-v2/service/ec2/types"
	pricingapi "github.com/aws/aws-sdk-go-v2/service/pricing"
	"github.com/aws/aws-sdk-go-v2/service/ssm"
	ssmtypes "github.com/aws/aws-sdk-go-v2/service/ssm/types"
	"github.com/aws/karpenter-provider-aws/pkg/fake"
	"github.com/aws/karpenter-provider-aws/pkg/providers/pricing"
	"github.com/samber/lo"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

const (
	clusterName = "bench"
	region      = fake.DefaultRegion
)

var (
	zones = []string{region + "a", region + "b", region + "c"}
	// discovery tags the subnets, the security group and the reservations.
	discovery  = []ec2types.Tag{{Key: new("karpenter.sh/discovery"), Value: new(clusterName)}}
	listPrices = pricing.NewDefaultProvider(nil, nil, region, true)
)

func zoneID(zone string) string { return fmt.Sprint("usw2-az", slices.Index(zones, zone)+1) }

// addNetwork replaces the zones of the fake, whose names belong to no region. The last zone has no GPUs.
func (c *cloud) addNetwork() {
	var offerings ec2.DescribeInstanceTypeOfferingsOutput
	for i, zone := range zones {
		c.Subnets.Store(zone, ec2types.Subnet{SubnetId: new(fmt.Sprint("subnet-", i+1)), AvailabilityZone: &zone, AvailabilityZoneId: new(zoneID(zone)),
			AvailableIpAddressCount: new(int32(1 << 16)), VpcId: new("vpc-1"), Tags: discovery})
		for _, t := range c.types {
			if t.GpuInfo == nil || i < len(zones)-1 {
				offerings.InstanceTypeOfferings = append(offerings.InstanceTypeOfferings, ec2types.InstanceTypeOffering{InstanceType: t.InstanceType, Location: &zone})
			}
		}
	}
	c.DescribeInstanceTypeOfferingsOutput.Set(&offerings)
	c.DescribePlacementGroupsOutput.Set(&ec2.DescribePlacementGroupsOutput{PlacementGroups: []ec2types.PlacementGroup{
		{GroupId: new("pg-1"), GroupName: new("cluster"), Strategy: ec2types.PlacementStrategyCluster, State: ec2types.PlacementGroupStateAvailable},
		{GroupId: new("pg-2"), GroupName: new("partition"), Strategy: ec2types.PlacementStrategyPartition, State: ec2types.PlacementGroupStateAvailable,
			PartitionCount: new(int32(3))}}})
	c.DescribeSecurityGroupsBehavior.Output.Set(&ec2.DescribeSecurityGroupsOutput{
		SecurityGroups: []ec2types.SecurityGroup{{GroupId: new("sg-1"), GroupName: new("nodes"), Tags: discovery}}})
}

// spotPercents are made-up spot prices in the first zone, in percent of the list price. As on AWS they differ by type, and bare metal and
// accelerators have the deepest discounts.
var spotPercents = map[string]int{
	"m5.metal": 12, "inf2.xlarge": 7, "inf2.24xlarge": 10, "trn1.2xlarge": 9, "g4ad.16xlarge": 14, "g4dn.8xlarge": 19,
	"m6idn.32xlarge": 27, "c6g.large": 33, "m5.xlarge": 44, "t4g.small": 48, "t4g.medium": 45, "t4g.xlarge": 36, "m7i-flex.large": 52, "t3.large": 58,
}

// usualSpotPercent applies to the other types.
const usualSpotPercent = 40

// price returns the price in the settings. Without one, on-demand has the list price, and spot costs one point more in each further zone.
func (s settings) price(p pool) float64 {
	list, _ := listPrices.OnDemandPrice(ec2types.InstanceType(p.Type))
	if p.CapacityType == v1.CapacityTypeSpot {
		percent := lo.ValueOr(spotPercents, p.Type, usualSpotPercent) + slices.Index(zones, p.Zone)
		return lo.ValueOr(s.Prices, p.String(), list*float64(percent)/100)
	}
	return lo.ValueOr(s.Prices, p.Type, list)
}

func (c *cloud) GetProducts(context.Context, *pricingapi.GetProductsInput, ...func(*pricingapi.Options)) (*pricingapi.GetProductsOutput, error) {
	s := c.settings()
	out := &pricingapi.GetProductsOutput{}
	for name := range c.types {
		out.PriceList = append(out.PriceList, fake.NewOnDemandPrice(name, s.price(pool{Type: name})))
	}
	return out, nil
}

func (c *cloud) DescribeSpotPriceHistory(context.Context, *ec2.DescribeSpotPriceHistoryInput, ...func(*ec2.Options)) (*ec2.DescribeSpotPriceHistoryOutput, error) {
	s := c.settings()
	out := &ec2.DescribeSpotPriceHistoryOutput{}
	for _, o := range c.DescribeInstanceTypeOfferingsOutput.Clone().InstanceTypeOfferings {
		price := s.price(pool{string(o.InstanceType), *o.Location, v1.CapacityTypeSpot})
		out.SpotPriceHistory = append(out.SpotPriceHistory,
			ec2types.SpotPrice{InstanceType: o.InstanceType, AvailabilityZone: o.Location, SpotPrice: new(fmt.Sprintf("%f", price)), Timestamp: new(time.Now())})
	}
	return out, nil
}

func (c *cloud) DescribeCapacityReservations(_ context.Context, in *ec2.DescribeCapacityReservationsInput, _ ...func(*ec2.Options)) (*ec2.DescribeCapacityReservationsOutput, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []ec2types.CapacityReservation
	s := c.settings()
	for _, r := range s.Reservations {
		kind := lo.Ternary(r.BlockEnd.IsZero(), ec2types.CapacityReservationTypeDefault, ec2types.CapacityReservationTypeCapacityBlock)
		all = append(all, ec2types.CapacityReservation{CapacityReservationId: &r.ID, InstanceType: &r.Type, AvailabilityZone: &r.Zone,
			AvailableInstanceCount: new(int32(c.state.unused(s, r))), OwnerId: new("000000000000"), Tags: discovery, State: ec2types.CapacityReservationStateActive,
			InstanceMatchCriteria: ec2types.InstanceMatchCriteriaOpen, ReservationType: kind, EndDate: lo.EmptyableToPtr(r.BlockEnd)})
	}
	return &ec2.DescribeCapacityReservationsOutput{CapacityReservations: fake.FilterDescribeCapacityReservations(all, in.CapacityReservationIds, in.Filters)}, nil
}

// armImages is the prefix of the ids of images for arm64.
const armImages = "ami-a"

// GetParameter returns the id of an image. Unlike that of the provider's fake, it is the same in all replicas.
func (c *cloud) GetParameter(_ context.Context, in *ssm.GetParameterInput, _ ...func(*ssm.Options)) (*ssm.GetParameterOutput, error) {
	prefix := "ami-0"
	arch := v1.ArchitectureAmd64
	if strings.Contains(*in.Name, v1.ArchitectureArm64) {
		prefix = armImages
		arch = v1.ArchitectureArm64
	}
	id := fmt.Sprintf("%s%08x%08x", prefix, crc32.ChecksumIEEE([]byte(*in.Name)), c.settings().Images[arch])
	return &ssm.GetParameterOutput{Parameter: &ssmtypes.Parameter{Name: in.Name, Value: &id}}, nil
}

// DescribeImages finds an image for every id.
func (c *cloud) DescribeImages(_ context.Context, in *ec2.DescribeImagesInput, _ ...func(*ec2.Options)) (*ec2.DescribeImagesOutput, error) {
	out := &ec2.DescribeImagesOutput{}
	ids, _ := lo.Find(in.Filters, func(f ec2types.Filter) bool { return *f.Name == "image-id" })
	for _, id := range ids.Values {
		out.Images = append(out.Images, ec2types.Image{ImageId: &id, Name: &id, CreationDate: new("2026-01-01T00:00:00Z"), State: ec2types.ImageStateAvailable,
			Architecture: lo.Ternary(strings.HasPrefix(id, armImages), ec2types.ArchitectureValuesArm64, ec2types.ArchitectureValuesX8664)})
	}
	return out, nil
}
