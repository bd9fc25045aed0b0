package nodepool

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unique"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

// Offerings returns what the NodePool can launch. types are the offerings of its node class, and are not modified.
func (p *Pool) Offerings(types []provider.Offering) (out []provider.Offering) {
	if p.Static {
		return nil
	}
	for _, t := range types {
		if o, allowed := p.offering(t); allowed {
			out = append(out, o)
		}
	}
	return out
}

// CompactOfferings is like Offerings, but needs a fraction of the memory. The result shares its Labels with types: see package nodelabels.
func (p *Pool) CompactOfferings(types []provider.Offering) []provider.Offering {
	if p.Static {
		return nil
	}
	var compactor nodelabels.Compactor
	var lastChoices []capacity.Requirement
	out := make([]provider.Offering, 0, len(types))
	for _, t := range types {
		o, allowed := p.offering(t)
		if !allowed {
			continue
		}
		compactor.Compact(&o.Offering, t.Labels)
		if reflect.DeepEqual(o.Choices, lastChoices) {
			o.Choices = lastChoices
		}
		lastChoices = o.Choices
		out = append(out, o)
	}
	return out
}

func (p *Pool) offering(o provider.Offering) (_ provider.Offering, allowed bool) {
	capacityType := cmp.Or(o.Labels[LabelCapacityType], "on-demand")
	labels := map[string]string{LabelNodePool: p.Name, LabelCapacityType: capacityType, ClassLabel(p.Class): p.Class.Name,
		"karpenter.sh/registered": "true", "karpenter.sh/initialized": "true", fleetv1alpha1.LabelProvisioned: "true"}
	for key, value := range o.Labels {
		labels[key] = cmp.Or(labels[key], value)
	}
	var open []capacity.Requirement // on labels whose value is chosen at the launch
	o.Domains = slices.Clone(o.Domains)
	for _, r := range p.requirements {
		_, described := labels[r.Key]
		switch {
		case slices.ContainsFunc(o.Domains, func(d capacity.Domain) bool { return d.Labels[r.Key] != "" }):
			o.Domains = slices.DeleteFunc(o.Domains, func(d capacity.Domain) bool { return !r.Matches(d.Labels) })
		case !described && !WellKnown(r.Key, p.Class), slices.ContainsFunc(o.Choices, func(c capacity.Requirement) bool { return c.Key == r.Key }):
			open = append(open, r)
		case !r.Matches(labels):
			return o, false
		}
	}
	o.Choices = slices.Concat(o.Choices, open)
	defaults, ok := nodelabels.For(labels, o.Choices, open)
	if !ok || len(o.Domains) == 0 {
		return o, false
	}
	maps.Copy(labels, defaults)
	o.Choices = withoutFixed(o.Choices)

	o.Name = Name(p.Name, o.Name)
	o.Labels = labels
	o.Taints = p.taints
	o.Weight = p.weight
	o.Specialization = ec2.Specialization(&o)
	o.NodeGroup = &p.group
	o.Template = "" // Karpenter reports drift for each NodeClaim
	o.Spot = capacityType == "spot"
	o.Prepaid = o.Prepaid || capacityType == "reserved"
	o.StockUnknown = true
	o.Atomic = true
	if o.Spot || (len(p.minValues) > 0 && !o.Prepaid) {
		o.Interchangeable = unique.Make(p.Name + "/" + capacityType).Value() // thousands of offerings share it
		o.MinValues = p.minValues
		o.SkipsSoldOut = p.Class.Group == ec2.Group // on other clouds, the stock is a limit in the user's file
	}
	o.NeedsCheaperTypes = o.Spot
	highest := 0.0
	for _, d := range o.Domains {
		highest = max(highest, cmp.Or(d.Cost, o.Cost))
	}
	o.Cost = highest
	return o, true
}

// withoutFixed leaves out the labels that can have only one value, or none.
func withoutFixed(all []capacity.Requirement) (out []capacity.Requirement) {
	for _, r := range all {
		if !slices.ContainsFunc(all, func(c capacity.Requirement) bool {
			return c.Key == r.Key && (c.Operator == capacity.OperatorDoesNotExist || (c.Operator == capacity.OperatorIn && len(c.Values) == 1))
		}) {
			out = append(out, r)
		}
	}
	return out
}

// Unmet explains why the NodePool has no offerings among types. It names the first requirement that leaves none.
func (p *Pool) Unmet(types []provider.Offering) string {
	if p.Static {
		return staticNote
	}
	partial := *p
	for i, r := range p.requirements {
		partial.requirements = p.requirements[:i+1]
		if len(types) > 0 && len(partial.Offerings(types)) == 0 {
			return fmt.Sprintf("spec.template.spec.requirements: %s: no instance type in the known zones meets this requirement and those before it", r)
		}
	}
	return fmt.Sprintf("spec.template.spec.nodeClassRef: no instance type is known for %s %s", p.Class.Kind, p.Class.Name)
}

var notInNames = regexp.MustCompile(`[^a-z0-9-]+`)

// Name returns the name of a NodePool's offering. It is a DNS label: a name that has to be changed for that gets a hash, and keeps the ID of a
// reservation at its end.
func Name(pool, offering string) string {
	name := pool + "-" + offering
	if len(name) <= 63 && !notInNames.MatchString(name) {
		return name
	}
	valid := notInNames.ReplaceAllString(strings.ToLower(name), "-")
	end := fmt.Sprintf("-%.5x", sha256.Sum256([]byte(name)))
	if id := ReservationOf(offering); id != "" {
		end += "-" + id
	}
	return valid[:min(len(valid), 63-len(end))] + end
}

// reservationDigits is the length of EC2's IDs, after their prefix.
const reservationDigits = 17

// ReservationOf returns the ID of a reservation with which the name of an offering ends; empty if there is none.
func ReservationOf(offering string) string {
	const prefix = "-cr-"
	at := strings.LastIndex(offering, prefix)
	if at < 0 {
		return ""
	}
	if digits := offering[at+len(prefix):]; len(digits) > reservationDigits || strings.Trim(digits, "0123456789abcdef") != "" {
		return ""
	}
	return offering[at+1:]
}
