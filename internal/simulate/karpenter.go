package simulate

import (
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/karpenter/poolset"
)

// Karpenter has the NodePools that the autoscaler has taken over. It launches only their nodes. The scenario's offerings are then the
// instance types and prices from which the NodePools choose. Without any, these are the list prices of EC2.
type Karpenter struct {
	// Zones in which the instance types are sold. A class with subnets in its status uses only their zones.
	Zones []string `json:"zones"`
	// Objects are NodePools, EC2NodeClasses and NodeOverlays.
	Objects []json.RawMessage `json:"objects"`

	// Notes are sentences about what is left out or assumed. Parse sets them, and offerings.
	Notes     []string `json:"-"`
	offerings []provider.Offering
}

// offered returns what the autoscaler can launch.
func (s *Scenario) offered() ([]provider.Offering, error) {
	if s.Karpenter != nil {
		return s.Karpenter.offerings, nil
	}
	return offeringsFrom(s.Offerings)
}

func offeringsFrom(list []configv1alpha1.Offering) (offerings []provider.Offering, _ error) {
	for i := range list {
		o, err := provider.OfferingFrom(&list[i])
		if err != nil {
			return nil, err
		}
		offerings = append(offerings, o)
	}
	return offerings, nil
}

// resolve makes the offerings of the NodePools from a valid price list, which may be empty.
func (k *Karpenter) resolve(path *field.Path, prices []configv1alpha1.Offering) field.ErrorList {
	set, errs := k.read(path)
	listed, err := offeringsFrom(prices)
	if err != nil {
		errs = append(errs, field.InternalError(field.NewPath("offerings"), err))
	}
	if len(errs) > 0 {
		return errs
	}
	zones := slices.Concat(k.Zones, set.SubnetZones())
	market := poolset.Market{EC2: ec2.OwnPrices(listed, zones), Settings: ec2.DefaultSettings(), Listed: listed}
	if len(listed) == 0 {
		var source string
		market.EC2, source = ec2.ListPrices(zones)
		set.Note("Prices: %s", source)
	}
	pools, _ := set.Offerings(market)
	for _, pool := range pools {
		k.offerings = append(k.offerings, pool.Offered...)
	}
	if len(listed) == 0 && slices.ContainsFunc(k.offerings, func(o provider.Offering) bool { return o.Spot }) {
		set.Note("Spot nodes have the price of on-demand, which is their upper bound")
	}
	k.Notes = set.Notes
	return nil
}

func (k *Karpenter) read(path *field.Path) (*poolset.Set, field.ErrorList) {
	v := &validator{}
	if len(k.Zones) == 0 {
		v.add(field.Required(path.Child("zones"), "at least one zone"))
	}
	for i, zone := range k.Zones {
		v.require(zone != "", path.Child("zones").Index(i), zone, "must not be empty")
		v.name(path.Child("zones").Index(i), zone, validation.IsValidLabelValue)
	}
	set := poolset.New()
	for i, raw := range k.Objects {
		if err := addTo(set, raw); err != nil {
			v.add(field.Invalid(path.Child("objects").Index(i), field.OmitValueType{}, err.Error()))
		}
	}
	if len(v.errs) == 0 && len(set.Pools) == 0 {
		v.add(field.Required(path.Child("objects"), "at least one NodePool"))
	}
	return set, v.errs
}

func addTo(set *poolset.Set, raw json.RawMessage) error {
	object := &unstructured.Unstructured{}
	if err := object.UnmarshalJSON(raw); err != nil {
		return err
	}
	return set.Add(object)
}

// named returns the offerings that nodes and events can name. Those of NodePools have only their names and domains.
func (s *Scenario) named() (named []configv1alpha1.Offering) {
	if s.Karpenter == nil {
		return s.Offerings
	}
	for i := range s.Karpenter.offerings {
		o := &s.Karpenter.offerings[i]
		d := configv1alpha1.Offering{Name: o.Name, StockUnknown: o.StockUnknown}
		for _, domain := range o.Domains {
			d.Domains = append(d.Domains, configv1alpha1.OfferingDomain{Name: domain.Name})
		}
		named = append(named, d)
	}
	return named
}
