package karpenter

import (
	"io"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

// FromMetrics returns the offerings in the metrics of Karpenter's leader, which only its AWS provider has. They have the labels and allocatable
// resources that Karpenter computes, and the highest price of their zones.
func FromMetrics(metrics io.Reader, selection Selection) (out []configv1alpha1.Offering, err error) {
	market, err := ec2.ReadMetrics(metrics)
	if err != nil {
		return nil, err
	}
	all, notes := ec2.DefaultOfferings(market)
	if class := selection.NodeClass; class != nil {
		if all, notes, err = ec2.Offerings(ec2.Assume(class, market.Zones()), market, ec2.DefaultSettings()); err != nil {
			return nil, err
		}
	}
	if selection.Note != nil {
		for _, note := range notes {
			selection.Note(note)
		}
	}
	// A type that is available nowhere does not suit the node class, for example its image.
	available := map[string]bool{}
	for _, o := range all {
		available[o.InstanceType] = available[o.InstanceType] || slices.ContainsFunc(o.Domains, func(d capacity.Domain) bool { return d.Available > 0 })
	}
	for _, o := range all {
		// The file lasts longer than a shortage, so it keeps the zones that are unavailable at the moment.
		o.Domains = slices.DeleteFunc(o.Domains, func(d capacity.Domain) bool {
			return d.Cost == 0 || (d.Available == 0 && !o.Prepaid && !market.Sells(o.InstanceType, d.Name)) ||
				!selection.has(o.InstanceType, o.Labels[labelCapacityType], d.Name)
		})
		if len(o.Domains) > 0 && available[o.InstanceType] {
			out = append(out, forFile(&o))
		}
	}
	return checked(out, len(available))
}

func forFile(o *provider.Offering) configv1alpha1.Offering {
	out := configv1alpha1.Offering{Name: o.Name, InstanceType: o.InstanceType, Labels: o.Labels, Allocatable: o.Allocatable.Strings(),
		Atomic: true, StockUnknown: true, Availability: o.Availability, ProvisioningTime: &metav1.Duration{Duration: o.ProvisioningTime}}
	for _, d := range o.Domains {
		out.Cost = max(out.Cost, d.Cost)
		out.Domains = append(out.Domains, configv1alpha1.OfferingDomain{Name: d.Name, Labels: maps.Clone(d.Labels), Stock: unknownStock})
	}
	return out
}
