package ec2

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

const omittedNote = "instance types whose accelerators or size this release does not know are not launched: "

// IsAboutUnknown reports whether a note of Offerings names the types of Unknown. It does not concern a NodePool that allows none of them.
func IsAboutUnknown(note string) bool { return strings.Contains(note, omittedNote) }

// Unknown returns what Offerings leaves out because the table lacks its accelerators. These offerings only show whether a NodePool allows
// such a type: each label that is not known is a choice. The result is empty where Offerings fails.
func Unknown(class *unstructured.Unstructured, market *Market, s Settings) []provider.Offering {
	c, err := newCatalogue(class, market, s)
	if err != nil {
		return nil
	}
	c.withUnknownAccelerators = true
	c.class.Status.AMIs = []image{{}} // images select accelerators by labels that are not known
	for _, name := range slices.Sorted(maps.Keys(market.sizes)) {
		if _, known := table()[name]; !known && acceleratedName.MatchString(name) {
			c.addType(name, []string{onDemand, spot})
		}
	}
	for i := range c.offerings {
		openHardware(&c.offerings[i])
	}
	return c.offerings
}

// hardwareValues returns the values of each label in the table.
var hardwareValues = sync.OnceValue(func() map[string]sets.Set[string] {
	values := map[string]sets.Set[string]{}
	for _, t := range table() {
		for key, value := range t.hardware {
			if values[key] == nil {
				values[key] = sets.New[string]()
			}
			values[key].Insert(value)
		}
	}
	return values
})

// openHardware lets the labels that an estimated type lacks have any value. Its accelerator is assumed to be a new model.
func openHardware(o *provider.Offering) {
	has := prefix + "instance-gpu-"
	lacks := prefix + "instance-accelerator-"
	if strings.HasPrefix(o.InstanceType, "inf") || strings.HasPrefix(o.InstanceType, "trn") {
		has, lacks = lacks, has
	}
	o.Labels = maps.Clone(o.Labels)
	o.Choices = slices.Clone(o.Choices)
	for key, values := range hardwareValues() {
		if _, known := o.Labels[key]; known || strings.HasPrefix(key, lacks) {
			continue
		}
		choice := capacity.Requirement{Key: key, Operator: capacity.OperatorExists}
		if key == has+"name" {
			choice.Operator = capacity.OperatorNotIn
			choice.Values = sets.List(values)
		}
		if strings.HasPrefix(key, has) {
			o.Labels[key] = "unknown"
		}
		o.Choices = append(o.Choices, choice)
	}
}
